import TestSupport
import Testing

@testable import Raft
@testable import RaftSimulation

@Suite("Checking witnesses and copies in several zones", .heavy)
struct SafetyCheckerWitnessesTests {
    /// Nodes 1 and 2 have data and are in different zones. Node 3 is a witness.
    private static func members(copies: Int = 1) throws -> ClusterConfiguration {
        try ClusterConfiguration(
            voterSets: [[1, 2, 3]],
            members: [
                .init(id: 1, address: "a:1", zone: "a"), .init(id: 2, address: "a:2", zone: "b"),
                .init(id: 3, address: "a:3", zone: "c", isWitness: true),
            ], policy: .init(durableZones: copies))
    }

    /// Entry 1 is committed on all nodes. It holds these members.
    ///
    /// - Parameter zones: Where the nodes really are.
    private static func checker(_ members: ClusterConfiguration, zones: [String] = ["a", "b", "c"]) -> SafetyChecker {
        let checker = SafetyChecker(
            voters: [1, 2, 3], limits: Configuration(id: 1), tally: MarkTally(seed: 1, isArmed: false))
        checker.witnesses = [3]
        for (id, zone) in zip([1, 2, 3] as [NodeID], zones) {
            checker.ownLimits[id] = Configuration(id: id)
            checker.ownLimits[id]?.zone = zone
        }
        for node in [NodeID(3), 1, 2] { write(.configuration, members.encoded, at: 1, checker, on: node) }
        checker.committed = [(LogID(term: 1, index: 1), checker.mirrors[1]!.prefix(at: 1)!)]
        checker.committedBy = [1]
        checker.committedMembers = LogID(term: 1, index: 1)
        return checker
    }

    private static func write(
        _ kind: EntryKind, _ payload: [UInt8], at index: LogIndex, term: Term = 1, _ checker: SafetyChecker,
        on node: NodeID
    ) {
        var builder = EntryBatch.Builder(first: index, term: term)
        builder.append(kind, payload)
        checker.wrote([.append(builder.finish()!)], on: node)
    }

    @Test("The blank entry of a witness counts as a copy of the real one")
    func blank() throws {
        let checker = Self.checker(try Self.members())
        Self.write(.command, [7], at: 2, checker, on: 1)
        Self.write(.blank, [], at: 2, checker, on: 3)
        #expect(checker.violation == nil)
        #expect(checker.mirrors[3]!.prefix(at: 1) == checker.mirrors[1]!.prefix(at: 1))
        #expect(checker.mirrors[3]!.prefix(at: 2) == checker.mirrors[1]!.prefix(at: 2))
    }

    @Test("A witness must store no command")
    func command() throws {
        let checker = Self.checker(try Self.members())
        Self.write(.command, [7], at: 2, checker, on: 1)
        Self.write(.command, [7], at: 2, checker, on: 3)
        #expect(checker.violation?.invariant == "I35")
    }

    @Test("A witness must not be told of an entry before a node with data has it on disk")
    func early() throws {
        let checker = Self.checker(try Self.members())
        Self.write(.blank, [], at: 2, checker, on: 3)
        #expect(checker.violation?.invariant == "I35")
    }

    @Test("An entry must follow the same entry on a witness as on other nodes")
    func predecessor() throws {
        let checker = Self.checker(try Self.members())
        Self.write(.command, [7], at: 2, term: 2, checker, on: 1)
        Self.write(.command, [8], at: 3, term: 4, checker, on: 1)
        Self.write(.command, [9], at: 2, term: 3, checker, on: 2)
        Self.write(.blank, [], at: 2, term: 3, checker, on: 3)
        #expect(checker.violation == nil)
        Self.write(.blank, [], at: 3, term: 4, checker, on: 3)
        #expect(checker.violation?.invariant == "I3")
    }

    @Test("A witness that knows more than the other nodes elects none of them")
    func election() throws {
        let checker = Self.checker(try Self.members())
        #expect(checker.canElect([2, 3]))
        Self.write(.command, [7], at: 2, checker, on: 1)
        Self.write(.blank, [], at: 2, checker, on: 3)
        #expect(checker.canElect([1, 3]) && checker.canElect([1, 2]))
        #expect(!checker.canElect([2, 3]))
    }

    @Test("A cluster that asks for copies in two zones cannot commit in one")
    func service() throws {
        let checker = Self.checker(try Self.members(copies: 2))
        #expect(checker.canElect([1, 3]) && !checker.canServe([1, 3]))
        #expect(checker.canServe([1, 2]))
    }

    @Test("An entry with too few copies in other zones must not be committed")
    func zones() throws {
        var status = NodeStatus(notStarted: 1, cluster: "c")
        status.role = .leader
        status.configuration = try Self.members(copies: 2)
        let checker = Self.checker(try Self.members(copies: 2))
        checker.checkZones(of: 2, heldBy: [1, 2], by: status)
        #expect(checker.violation == nil)
        checker.checkZones(of: 2, heldBy: [1, 3], by: status)
        #expect(checker.violation?.invariant == "I37")
    }

    private static func leader(copies: Int = 1) throws -> NodeStatus {
        var status = NodeStatus(notStarted: 1, cluster: "c")
        (status.role, status.currentTerm, status.configuration) = (.leader, 1, try members(copies: copies))
        return status
    }

    @Test("Copies count for the zones in which they really are, unless an operator has named another one")
    func trueZones() throws {
        for isNamed in [true, false] {
            let checker = Self.checker(try Self.members(copies: 2), zones: ["a", "a", "c"])
            if isNamed { checker.asked(.zone(2, "b")) }
            checker.checkZones(of: 2, heldBy: [1, 2], by: try Self.leader(copies: 2))
            #expect(checker.violation?.invariant == (isNamed ? nil : "I37"))
        }
    }

    @Test("A witness must not stand in before a voter with data has been silent for an election timeout")
    func standIn() throws {
        for (time, invariant) in [(100_000_000, "I36"), (1_000_000_000, nil)] as [(Int64, String?)] {
            let (checker, status) = (Self.checker(try Self.members()), try Self.leader())
            // A run begins at one second. Before that, every node counts as paused.
            checker.watchTime { 1_000_000_000 }
            checker.watchAnswers(to: status, pausedUntil: 0)
            checker.watchTime { 1_000_000_000 + time }
            checker.checkDataCopies(of: 2, heldBy: [1, 3], by: status)
            #expect(checker.violation?.invariant == invariant)
        }
    }

    @Test("A leader must not report that a voter may fail while a committed entry is on one disk")
    func report() throws {
        for tolerance in [0, 1] {
            let checker = Self.checker(try Self.members())
            Self.write(.command, [7], at: 2, checker, on: 1)
            checker.committed.append((LogID(term: 1, index: 2), checker.mirrors[1]!.prefix(at: 2)!))
            var status = try Self.leader()
            (status.commitIndex, status.failureTolerance) = (2, tolerance)
            checker.checkReport(status)
            #expect(checker.violation?.invariant == (tolerance == 0 ? nil : "I39"))
        }
    }
}
