import Testing

@testable import Raft

@Suite("Leadership that follows the writes")
struct WriteOriginsTests {
    /// Node 1 is in zone a. Nodes 2 and 3 are in b, and 4 is in c.
    private static func configuration(
        preferredZone: String? = nil, change: (inout [ClusterConfiguration.Member]) -> Void = { _ in }
    ) throws -> ClusterConfiguration {
        var members = zip(1...4 as ClosedRange<UInt64>, ["a", "b", "b", "c"]).map {
            ClusterConfiguration.Member(id: NodeID($0), address: "node:\($0)", zone: $1)
        }
        change(&members)
        return try ClusterConfiguration(
            voterSets: [members.map(\.id)], members: members, policy: .init(preferredZone: preferredZone))
    }

    /// Returns the busiest zone at the end of each window of ten seconds, with a period of 30 seconds.
    private func zones(after windows: [[NodeID: UInt32]], total: Int = 90) throws -> [String?] {
        let configuration = try Self.configuration()
        var (origins, now, last) = (WriteOrigins(), Instant.zero, LogIndex(1))
        origins.advance(to: now, last: last, leader: 1, period: .seconds(30), configuration)
        return windows.map { writes in
            for (member, count) in writes { origins.note(count, near: member) }
            last = last.advanced(by: total)
            for _ in 0..<2 {
                now += .seconds(5)
                origins.advance(to: now, last: last, leader: 1, period: .seconds(30), configuration)
            }
            return configuration.zones.first { ZoneID($0) == origins.busiestZone }
        }
    }

    @Test("A zone is the busiest once it has had two thirds of the writes for the whole period")
    func busiest() throws {
        #expect(try zones(after: [[4: 60], [4: 60], [4: 60]]) == [nil, nil, "c"])
        #expect(try zones(after: Array(repeating: [2: 30, 3: 30], count: 3)) == [nil, nil, "b"])
    }

    @Test("Writes of no known member count for the leader's zone", arguments: [[:], [9: 90]] as [[NodeID: UInt32]])
    func own(writes: [NodeID: UInt32]) throws {
        #expect(try zones(after: [writes, writes, writes]) == [nil, nil, "a"])
    }

    @Test(
        "Smaller shares make no zone the busiest",
        arguments: [[4: 59], [2: 45, 4: 45]] as [[NodeID: UInt32]])
    func none(writes: [NodeID: UInt32]) throws {
        #expect(try zones(after: Array(repeating: writes, count: 6)).allSatisfy { $0 == nil })
    }

    @Test("Reports count for nothing while the log hardly grows")
    func idle() throws {
        #expect(try zones(after: Array(repeating: [4: .max], count: 6), total: 9).allSatisfy { $0 == nil })
    }

    @Test("The period begins again after a window with other writes", arguments: [[2: 90], [:]] as [[NodeID: UInt32]])
    func again(other: [NodeID: UInt32]) throws {
        #expect(try zones(after: [[4: 90], [4: 90], other, [4: 90], [4: 90], [4: 90]]).firstIndex(of: "c") == 5)
    }

    /// Lets node 4 forward all writes to leader 1 for twelve seconds, and returns the transfer that this begins.
    private func transfer(in configuration: ClusterConfiguration, period: Duration?) -> LeadershipTransfer? {
        typealias Leaders = LeaderRulesTests
        let desk = Desk(
            LeaderRules(), term: 3, vote: 1, log: [1, 2], configuration: configuration,
            configure: { $0.followsWritesAfter = period })
        let peers: [NodeID] = [2, 3, 4]
        desk.begin()
        desk.step(peers.map { .streamStarted($0, Leaders.stream($0)) })
        for _ in 0..<120 where desk.rules.transfer == nil {
            desk.applyAll()
            desk.step([.command("x"), .local(.wrote(1, near: 4))])
            let last = desk.state.log.last.index
            desk.step([.durable(desk.lastWrite!)])
            for peer in desk.rules.progress {
                let sequence = peer.inflight.last?.sequence ?? 0
                desk.step([Leaders.accepted(peer.peer, last, sequence: sequence)])
            }
            desk.now += .ms(100)
            desk.step(peers.map { Leaders.beats($0, round: 0) } + [.tick])
        }
        return desk.rules.transfer
    }

    @Test("A leader hands over to the busiest zone, if it is asked to follow the writes")
    func follows() throws {
        let begun = transfer(in: try Self.configuration(), period: .seconds(10))
        #expect(begun?.target == 4 && begun?.cause.criterion == .writes)
        #expect(transfer(in: try Self.configuration(), period: nil) == nil)
    }

    @Test("The operator's preferences have precedence")
    func preferences() throws {
        for configuration in [
            try Self.configuration(preferredZone: "a"), try Self.configuration { $0[0].preference = .preferred },
            try Self.configuration { $0[3].preference = .never },
        ] {
            #expect(transfer(in: configuration, period: .seconds(10)) == nil)
        }
    }
}
