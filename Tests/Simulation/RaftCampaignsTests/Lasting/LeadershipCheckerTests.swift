import Raft
import Testing

@testable import RaftCampaigns

@Suite("Who may lead while faults go on")
struct LeadershipCheckerTests {
    /// A leader for some seconds, and whether it reaches all members in each of them.
    private struct Reign {
        var id: NodeID
        var seconds: Int
        var reachesAll: (Int) -> Bool = { _ in true }
    }

    private static func cut(_ id: NodeID, from others: [NodeID], _ course: LastingFault.Course) -> LastingFault {
        LastingFault(.cut(Set(others.map { NodePair(from: id, to: $0) })), course)
    }

    private let mostlyBroken = cut(1, from: [2], .recurring(.seconds(6), period: .seconds(8)))
    private let flapping = cut(1, from: [2, 3], .recurring(.seconds(3), period: .seconds(15)))
    private let slowDisk = LastingFault(.slowDisk(1, nanoseconds: 500_000_000...600_000_000), .forGood)

    private func truth(_ faults: [LastingFault], witness: NodeID? = nil) throws -> LastingTruth {
        let voters = ([1, 2, 3] as [NodeID]).map { id in
            ClusterConfiguration.Member(
                id: id, address: "node:\(id)", preference: .ordinary, zone: "zone-\(id)", isWitness: id == witness)
        }
        return LastingTruth(members: try ClusterConfiguration(voters: voters), faults: faults, near: [1, 2])
    }

    /// The invariant that these reigns violate, if any.
    private func verdict(_ fault: LastingFault, _ reigns: [Reign]) throws -> String? {
        var checker = LeadershipChecker(try truth([fault]), leader: .init(id: reigns[0].id, term: 1))
        var now = Duration.zero
        for (position, reign) in reigns.enumerated() {
            let leader = LeadershipChecker.Leader(id: reign.id, term: Term(UInt64(position + 1)))
            for tick in 0..<(reign.seconds * 10) {
                now += LeadershipChecker.interval
                do { try checker.look(leader: leader, reachesAll: reign.reachesAll(tick / 10), at: now) } catch {
                    return error.invariant
                }
            }
        }
        return nil
    }

    private func faulty(_ id: NodeID, _ seconds: Int) -> Reign { Reign(id: id, seconds: seconds) { $0 % 8 >= 6 } }

    @Test("The plan of the faults says who is sound, who can stay, and who may be deposed")
    func groundTruth() throws {
        let link = try truth([mostlyBroken])
        #expect(link.soundVoters == [3] && link.stableVoters == [3] && link.exposedVoters == [1, 2])
        let zone = try truth([flapping])
        #expect(zone.soundVoters == [] && zone.stableVoters == [2, 3] && zone.exposedVoters == [1])
        #expect(try truth([mostlyBroken], witness: 3).soundVoters == [])
        #expect(try truth([flapping, Self.cut(3, from: [2], .forGood)]).stableVoters == [])
        #expect(try truth([slowDisk]).canBeQuick(at: 2, leader: 1))
        #expect(try !truth([slowDisk], witness: 3).canBeQuick(at: 2, leader: 1))
    }

    @Test("A link that mostly fails must be left within 30 s by each leader, and one that mostly works need not")
    func wayOut() throws {
        #expect(try verdict(mostlyBroken, [faulty(1, 29), faulty(2, 29), Reign(id: 3, seconds: 100)]) == nil)
        #expect(try verdict(mostlyBroken, [faulty(1, 35)]) == "L22")
        #expect(try verdict(mostlyBroken, [faulty(1, 20), faulty(1, 20)]) == "L22")
        #expect(try verdict(mostlyBroken, [Reign(id: 1, seconds: 300) { $0 % 15 >= 5 }]) == nil)
    }

    @Test("The leadership may return after 60, 120 and 240 s, and no earlier")
    func probation() throws {
        for (fault, invariant) in [(mostlyBroken, "L22"), (flapping, "L21")] {
            func verdict(waits: [Int]) throws -> String? {
                let turns = waits.flatMap { [Reign(id: 3, seconds: $0), faulty(1, 10)] }
                return try self.verdict(fault, [faulty(1, 10)] + turns)
            }
            #expect(try verdict(waits: [60, 120, 240]) == nil)
            #expect(try verdict(waits: [55]) == invariant)
            #expect(try verdict(waits: [60, 115]) == invariant)
            #expect(try verdict(waits: [60, 120, 235]) == invariant)
        }
    }

    @Test("The leadership does not return to a link that is cut for good")
    func cutForGood() throws {
        let reigns = [faulty(1, 10), Reign(id: 3, seconds: 100), faulty(2, 1)]
        #expect(try verdict(Self.cut(1, from: [2], .forGood), reigns) == "L22")
    }

    @Test("Elections at a steady pace are too many, whoever wins them")
    func steadyElections() throws {
        #expect(try verdict(flapping, (0..<20).map { Reign(id: $0 % 2 == 0 ? 2 : 3, seconds: 15) }) == "L21")
    }

    @Test("Slow writes count if they are the most, for over 30 s")
    func slowWrites() throws {
        func passes(isQuick: (Int) -> Bool) throws -> Bool {
            var checker = LeadershipChecker(try truth([slowDisk]), leader: .init(id: 1, term: 1))
            return (0..<100).allSatisfy { (try? checker.wrote(at: 2, isQuick: isQuick($0), at: .seconds($0))) != nil }
        }
        #expect(try passes { $0 > 29 })
        #expect(try passes { $0 % 4 != 0 })
        #expect(try !passes { $0 % 4 == 0 })
    }
}
