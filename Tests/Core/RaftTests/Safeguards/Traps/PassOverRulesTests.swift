import Testing

@testable import Raft

@Suite("The decision to pass over an entry")
struct PassOverRulesTests {
    private struct Log {
        static let entry = LogID(term: 1, index: 10)
        var rules: PassOverRules
        private var last = LogIndex(9)

        init(_ members: ClusterConfiguration, sequence: UInt64 = 1) {
            rules = PassOverRules(Self.entry, in: members)
            command(sequence)
        }

        mutating func add(_ kind: EntryKind, _ payload: [UInt8]) {
            last = last.next
            rules.read(Entry(id: LogID(term: 1, index: last), kind: kind, payload: payload[...]))
        }

        mutating func command(_ sequence: UInt64) {
            var bytes: [UInt8] = []
            SessionRequest(session: SessionID(3), sequence: sequence, lowestUnanswered: 1).encode(into: &bytes)
            add(.sessionCommand, bytes)
        }

        mutating func testify(_ ids: UInt64..., incarnation: UInt64 = 7, entry: LogID = entry, held: [LogIndex] = []) {
            for id in ids {
                let testimony = TrapNote.Testimony(
                    number: id * 100 + incarnation, entry: entry, member: NodeID(id),
                    incarnation: Incarnation(rawValue: incarnation), timer: "",
                    heldEntries: held.map { LogID(term: 1, index: $0) })
                add(.blank, TrapNote.testimony(testimony).encoded)
            }
        }
    }

    private func members(_ voters: [UInt64], learner: UInt64? = nil) throws -> ClusterConfiguration {
        let all = (voters + (learner.map { [$0] } ?? [])).map {
            ClusterConfiguration.Member(id: NodeID($0), address: "a:\($0)", incarnation: Incarnation(rawValue: 7))
        }
        return try ClusterConfiguration(voterSets: [voters.map { NodeID($0) }], members: all)
    }

    @Test("It needs every voter and learner, each with its own incarnation and about this entry")
    func everybody() throws {
        var log = try Log(members([1, 2, 3], learner: 4))
        log.testify(1, 2, 3)
        log.testify(4, incarnation: 8)
        log.testify(4, entry: LogID(term: 2, index: 10))
        #expect(!log.rules.isDecided && log.rules.missing == [4])
        log.testify(4)
        #expect(log.rules.isDecided)
    }

    @Test("Members that were added or removed since the entry are needed, too")
    func changes() throws {
        var log = try Log(members([1, 2, 3]))
        log.add(.configuration, try members([1, 2, 4]).encoded)
        log.testify(1, 2)
        #expect(log.rules.missing == [3, 4])
    }

    @Test("A withdrawal cancels a testimony before or after it, but no decision", arguments: [0, 1, 2])
    func withdrawal(position: Int) throws {
        var log = try Log(members([1, 2]))
        for step in 0...2 {
            if step == position { log.add(.blank, TrapNote.withdrawal(number: 107).encoded) }
            if step < 2 { log.testify(UInt64(step + 1)) }
        }
        #expect(log.rules.isDecided == (position == 2))
    }

    @Test("The held entries that any member names are passed over too, with their retries")
    func heldEntries() throws {
        var log = try Log(members([1, 2]), sequence: 5)
        for sequence: UInt64 in [6, 7, 6] { log.command(sequence) }
        log.testify(1, held: [9, 11])
        log.testify(2)
        #expect(log.rules.passed.map(\.index).sorted() == [10, 11, 13])
    }

    @Test("Retries before the decision are passed over with the entry, and nothing else")
    func retries() throws {
        var log = try Log(members([1]), sequence: 5)
        log.command(6)
        log.command(5)
        log.testify(1)
        log.command(5)
        #expect(log.rules.passed.map(\.index).sorted() == [10, 12])
    }
}
