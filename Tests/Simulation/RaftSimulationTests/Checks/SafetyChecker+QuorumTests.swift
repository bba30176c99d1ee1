import TestSupport
import Testing

@testable import Raft
@testable import RaftSimulation

@Suite("Checking quorums and membership changes", .heavy)
struct SafetyCheckerQuorumTests {
    private static func members(_ sets: [[NodeID]]) throws -> ClusterConfiguration {
        try ClusterConfiguration(
            voterSets: sets, members: (1...5).map { .init(id: NodeID(UInt64($0)), address: "a:\($0)") })
    }

    /// Entry 1 is committed and makes 1, 2 and 3 voters. `later` are the configurations after it, on the given nodes.
    private static func checker(_ later: [(sets: [[NodeID]], on: [NodeID])] = []) throws -> SafetyChecker {
        let checker = SafetyChecker(
            voters: [1, 2, 3], spares: [4, 5], limits: Configuration(id: 1), tally: MarkTally(seed: 1, isArmed: false))
        checker.watchElections()
        func write(_ sets: [[NodeID]], at index: LogIndex, on nodes: [NodeID]) throws {
            var builder = EntryBatch.Builder(first: index, term: 1)
            builder.append(.configuration, try members(sets).encoded)
            let batch = builder.finish()!
            for node in nodes { checker.wrote([.append(batch)], on: node) }
        }
        try write([[1, 2, 3]], at: 1, on: [1, 2, 3, 4, 5])
        checker.committed = [(LogID(term: 1, index: 1), checker.mirrors[1]!.prefix(at: 1)!)]
        checker.committedMembers = LogID(term: 1, index: 1)
        for change in later { try write(change.sets, at: 2, on: change.on) }
        return checker
    }

    @Test("Only a majority of the committed voters must be able to elect a leader")
    func majority() throws {
        let checker = try Self.checker()
        #expect(checker.canElect([1, 2]) && checker.canElect([1, 3, 4]))
        #expect(!checker.canElect([1]) && !checker.canElect([1, 4, 5]))
    }

    @Test("The newest configuration in the longest log also needs its majority")
    func laterMembers() throws {
        let checker = try Self.checker([([[1, 2, 3], [3, 4, 5]], on: [1])])
        #expect(!checker.canElect([1, 2]))
        #expect(checker.canElect([2, 3]))
        #expect(checker.canElect([1, 2, 4, 5]))
    }

    private static func leader(_ sets: [[NodeID]], at index: LogIndex) throws -> NodeStatus {
        var status = NodeStatus(notStarted: 1, cluster: "c")
        status.role = .leader
        status.currentTerm = 1
        status.configuration = try members(sets)
        status.configurationID = LogID(term: 1, index: index)
        return status
    }

    @Test("A leader that begins a change must have heard a majority of the old and of the new voters")
    func unheard() throws {
        func violation(hearing heard: [NodeID], _ next: [[NodeID]]) throws -> Violation? {
            let checker = try Self.checker()
            var now: Int64 = 1
            checker.watchTime { now }
            let before = try Self.leader([[1, 2, 3]], at: 1)
            _ = checker.elections?.look(at: before, now: now, isWriting: false, pausedUntil: 0)
            checker.before[1] = .init(before)
            now = 60_000_000_000
            for node in heard { checker.heard(node, at: 1) }
            checker.checkChange(try Self.leader(next, at: 2))
            return checker.violation
        }
        #expect(try violation(hearing: [2], [[1, 2, 3], [1, 2]]) == nil)
        #expect(try violation(hearing: [2], [[1, 2, 3], [1, 3]])?.invariant == "I31")
        #expect(try violation(hearing: [2], [[1, 2, 3], [1, 2, 3, 4]])?.invariant == "I31")
        #expect(try violation(hearing: [2, 4], [[1, 2, 3], [1, 2, 3, 4]]) == nil)
        // A change that affects no vote needs no answers.
        #expect(try violation(hearing: [], [[1, 2, 3]]) == nil)
    }

    @Test("A change that is reported as done must be committed")
    func done() throws {
        let checker = try Self.checker()
        checker.checkDone(.membership(.add(5, address: "a:5")), since: 1, by: 1)
        checker.checkDone(.membership(.demote(4)), since: 1, by: 1)
        #expect(checker.violation == nil)
        checker.checkDone(.membership(.remove(4)), since: 1, by: 1)
        #expect(checker.violation?.invariant == "I34")
    }
}
