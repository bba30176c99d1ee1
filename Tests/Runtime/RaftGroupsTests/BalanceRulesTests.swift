import Raft
import Testing

@testable import RaftGroups

@Suite("Where leaders go")
struct BalanceRulesTests {
    /// Hosts 1 and 2 are 10 ms apart.
    private func beats(thirdAt milliseconds: Int, leaderCounts: [Int] = [4, 4, 4]) -> [NodeID: HostBeat] {
        let near = Duration.milliseconds(10)
        let far = Duration.milliseconds(milliseconds)
        let times: [[NodeID: Duration]] = [[2: near, 3: far], [1: near, 3: far], [1: far, 2: far]]
        var beats: [NodeID: HostBeat] = [:]
        for at in times.indices {
            var beat = HostBeat(address: "", zone: nil)
            beat.roundTrips = times[at]
            beat.leaderCount = leaderCounts[at]
            beats[NodeID(UInt64(at + 1))] = beat
        }
        return beats
    }

    private func successor(of id: NodeID, _ beats: [NodeID: HostBeat], unwell: [NodeID] = []) -> NodeID? {
        var links = LinkHistory()
        links.note(HostLinks(beats), now: .zero, patience: .zero)
        var hosts = beats.sorted { $0.key < $1.key }.map { BalanceRules.Host($0.key, $0.value, leaderZones: []) }
        let own = hosts.remove(at: Int(id.rawValue) - 1)
        var rules = BalanceRules(own: own, others: hosts, links: links, balances: true)
        return rules.successor(among: hosts.map(\.id), unwell: unwell, onProbation: [], voters: [1, 2, 3])
    }

    @Test("A host between near and far neither gets a group nor gives one up")
    func margins() {
        #expect(successor(of: 1, beats(thirdAt: 16, leaderCounts: [6, 6, 0])) == 3)
        #expect(successor(of: 1, beats(thirdAt: 17, leaderCounts: [6, 6, 0])) == nil)
        #expect(successor(of: 3, beats(thirdAt: 23)) == nil)
        #expect(successor(of: 3, beats(thirdAt: 24)) == 1)
    }

    @Test("A near host that would pass the leadership on again does not get it")
    func unwell() {
        #expect(successor(of: 3, beats(thirdAt: 60), unwell: [1]) == 2)
        #expect(successor(of: 3, beats(thirdAt: 60), unwell: [1, 2]) == nil)
    }

    @Test("Each time that a link breaks again, it stays on probation for twice as long")
    func probation() {
        var (links, now) = (LinkHistory(), Instant.zero)
        let sound = beats(thirdAt: 60)
        var broken = sound
        broken[1]?.unreachable = [2]
        for expected in [60, 120, 240] {
            links.note(HostLinks(broken), now: now, patience: .zero)
            let end = now + .seconds(expected)
            repeat {
                now += .seconds(1)
                links.note(HostLinks(sound), now: now, patience: .zero)
            } while !links.healed.isEmpty
            #expect(now == end)
        }
    }

    /// The successor of host 2 after these links of host 3 or 1 have healed. Host 1 leads nothing.
    private func successorAfterHealing(
        _ broken: [NodeID: [NodeID]], leaderZones: Set<String> = [], doubted: NodeID? = nil
    ) -> NodeID? {
        var sound = beats(thirdAt: 10, leaderCounts: [0, 6, 6])
        sound[1]?.zone = "home"
        var (links, faulty) = (LinkHistory(), sound)
        for (host, unreachable) in broken { faulty[host]?.unreachable = unreachable }
        for beats in [faulty, sound] { links.note(HostLinks(beats), now: .zero, patience: .zero) }
        var hosts = sound.sorted { $0.key < $1.key }.map { BalanceRules.Host($0, $1, leaderZones: leaderZones) }
        for at in hosts.indices { hosts[at].isDoubted = hosts[at].id == doubted }
        let own = hosts.remove(at: 1)
        var rules = BalanceRules(own: own, others: hosts, links: links, balances: true)
        return rules.successor(among: [1, 3], unwell: [], onProbation: [], voters: [1, 2, 3])
    }

    @Test("A probation holds back the balancing towards the suspect only, and not the return to the zones for leaders")
    func suspects() {
        #expect(successorAfterHealing([1: [3]]) == nil)
        #expect(successorAfterHealing([:], doubted: 1) == nil)
        #expect(successorAfterHealing([3: [1, 2]]) == 1)
        #expect(successorAfterHealing([1: [3]], leaderZones: ["home"], doubted: 1) == 1)
    }

    @Test("A longer round trip counts once it has lasted for a whole period")
    func longerRoute() {
        var shortest = ShortestRoundTrip()
        shortest.note(.milliseconds(1))
        #expect(shortest.value == nil)
        for _ in 1..<3000 { shortest.note(.milliseconds(50)) }
        #expect(shortest.value == .milliseconds(1))
        shortest.note(.milliseconds(50))
        #expect(shortest.value == .milliseconds(50))
    }
}
