import Foundation
import Testing

@testable import Raft

/// A state machine around any value, with a listener that is not coded.
struct Holder<Value: Codable & Sendable>: StateMachine, Codable {
    struct Command: ReplicatedCommand, Codable {}
    private enum CodingKeys: CodingKey { case value }
    var value: Value
    var listener = Locked(0)
    func apply(_ command: Command, at id: LogID) {}
}

@Suite("A Codable state that holds objects")
struct ObjectStateTests {
    private final class Account: StateMachine, Codable, @unchecked Sendable {
        // @unchecked: each test has its own.
        var total = 0
        func apply(_ command: Holder<Int>.Command, at id: LogID) { total += 1 }
    }
    private indirect enum Tree<Leaf: Codable & Sendable>: Codable, Sendable {
        case empty
        case leaf(name: String, Leaf)
        case pair(Tree, Tree)
    }
    /// The coder never sees its object.
    private struct Hidden: Codable {
        var total = Locked(0)
        init() {}
        init(from decoder: any Decoder) throws { total = Locked(try Int(from: decoder)) }
        func encode(to encoder: any Encoder) throws { try total.withLock { $0 }.encode(to: encoder) }
    }

    private func isPointInTime(_ machine: some StateMachine & Codable, change: () -> Void) throws -> Bool {
        var machine = machine
        let (before, snapshot) = (try CodedValue.state(machine), try machine.snapshot())
        change()
        var written: [UInt8] = []
        try snapshot.write { written += $0 }
        return try written == before && CodedValue.state(machine) != before
    }

    @Test("Its snapshot has no later change, wherever the object is")
    func pointInTime() throws {
        let (account, hidden) = (Account(), Hidden())
        let change = { account.total += 1 }
        #expect(try isPointInTime(account, change: change))
        #expect(try isPointInTime(Holder(value: account), change: change))
        #expect(try isPointInTime(Holder(value: ["a": [account, nil]]), change: change))
        #expect(try isPointInTime(Holder(value: Tree.pair(.empty, .leaf(name: "a", account))), change: change))
        #expect(try isPointInTime(Holder(value: hidden)) { hidden.total.withLock { $0 += 1 } })
    }

    private func snapshot(of value: some Codable & Sendable) throws {
        var machine = Holder(value: value)
        try machine.snapshot().write { _ in }
    }

    @Test("A snapshot that would split one object into two fails, and names the fields")
    func split() throws {
        struct Bank: Codable { var byName: [String: Account], byCard: [Account?] }
        let account = Account()
        let error = #expect(throws: RaftError.self) {
            try snapshot(of: Bank(byName: ["a": account], byCard: [account]))
        }
        #expect(error?.code == .snapshotFailed)
        #expect(error?.message.contains("one Account is referred to twice, in `byCard` and `byName`") == true)
        try snapshot(of: Bank(byName: ["a": account], byCard: [Account()]))
    }

    @Test("An object may be shared if it cannot change, or if decoding joins it again")
    func harmlessSharing() throws {
        final class Tag: Codable, Sendable {
            let name: String
            init(name: String) { self.name = name }
        }
        struct Joined: Codable {
            var first = Account()
            var second: Account
            init() { second = first }
            init(from decoder: any Decoder) throws {
                first = try decoder.container(keyedBy: CodingKeys.self).decode(Account.self, forKey: .first)
                second = first
            }
        }
        try snapshot(of: Array(repeating: Tag(name: "a"), count: 2))
        try snapshot(of: Joined())

        // @unchecked: nothing changes it.
        struct CopiedOnWrite: Codable, @unchecked Sendable {
            final class Storage: Codable { var text = "" }
            var storage = Storage()
        }
        try snapshot(of: Array(repeating: CopiedOnWrite(), count: 2))
    }

    @Test("A state of values is still encoded beside the commands, although it has a listener")
    func values() {
        struct Record: Codable {
            var id: UUID, date: Date?, data: Data, link: URL, price: Decimal, pause: Duration, range: Range<Int>
            var names: Set<String>
        }
        #expect(TypeShape.isIndependentCopy(Holder(value: [String: Tree<Record>]())))
        #expect(!TypeShape.isIndependentCopy(Holder(value: [String: Tree<Account>]())))
    }
}
