import Raft
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("Large changes", .heavy)
struct LargeChangeTests {
    let directory: TemporaryDirectory
    let machine: KeyValueMachine
    private let value = [UInt8](repeating: 7, count: 1 << 20)

    init() throws {
        directory = try TemporaryDirectory()
        machine = try KeyValueMachine(in: directory)
    }

    private func unbounded(_ operations: KeyValueTransaction.Operation...) -> KeyValueCommand {
        var transaction = KeyValueTransaction(then: operations)
        transaction.isUnbounded = true
        return .transaction(transaction)
    }

    private func deletion(at revision: UInt64, count: Int) -> KeyValueOutput {
        .transaction(
            TransactionResult(
                succeeded: true, revision: revision, results: [.deleted(count: UInt64(count), previous: [])]))
    }

    @Test("Only an unbounded transaction deletes more than 64 MiB, and the history has all that it replaced")
    func manyBytes() throws {
        try machine.run(from: 1, (0..<66).map { .put(key: [$0], value: value) })
        let bounded = KeyValueCommand.transaction(KeyValueTransaction(then: [.delete(KeyRange())]))
        #expect(try machine.run(from: 67, [bounded]) == [.refused(KeyValueLimits.replacedRefusal)])
        let heard = Locked<[Int]>([])
        machine.observer = { event in
            guard case .appliedWithoutPrevious(let changes, _) = event else { return }
            heard.withLock { $0.append((try? KeyChange.all(decoding: changes[...]))?.count ?? 0) }
        }
        #expect(try machine.run(from: 68, [unbounded(.delete(KeyRange()))]) == [deletion(at: 68, count: 66)])
        #expect(try machine.dump().isEmpty)
        #expect(heard.withLock { $0 } == [66])
        let page = try machine.changes(
            after: ChangePosition(revision: 66), in: KeyRange(), maximumBytes: .max, includesPrevious: true)
        #expect(page.changes.map(\.previous?.revision) == Array(1...66))
        try machine.verify()
    }

    @Test("An unbounded transaction deletes more than 100,000 keys, and none beside its range")
    func manyKeys() throws {
        let count = KeyValueLimits.maximumDeletedCount + 1
        let keys = (0..<count).map { withUnsafeBytes(of: UInt32($0).bigEndian, Array.init) }
        try machine.run(from: 1, (keys + [[1]]).map { .put(key: $0, value: []) })
        let revision = UInt64(count + 2)
        #expect(
            try machine.run(from: revision, [unbounded(.delete(KeyRange(upTo: [1])))])
                == [deletion(at: revision, count: count)])
        #expect(try machine.dump().map(\.key) == [[1]])
    }

    @Test("A transaction that is refused after a large deletion changes nothing, and its batch is applied once")
    func lateRefusal() throws {
        try machine.run(from: 1, (1...16).map { .put(key: [$0], value: value) })
        let tooMuch = unbounded(.delete(KeyRange(upTo: [12])), .delete(KeyRange(from: [12]), returnsPrevious: true))
        let outputs = try machine.run(from: 17, [.put(key: [0], value: []), tooMuch, .put(key: [0], value: [1])])
        #expect(
            outputs == [
                .done(revision: 17, previous: nil), .refused(KeyValueLimits.resultRefusal),
                .done(revision: 19, previous: 17),
            ])
        #expect(try machine.dump().map(\.revision) == [19] + Array(1...16))
        #expect(try machine.changes(after: ChangePosition(revision: 16)).changes.map(\.revision) == [17, 19])
        try machine.verify()
    }

    @Test("Changes that are too many for memory are all in the history, and the observer is sent there")
    func manyChanges() throws {
        let heard = Locked<[UInt64]>([])
        machine.observer = { if case .replaced(let through) = $0 { heard.withLock { $0.append(through) } } }
        try machine.run(from: 1, (0..<40).map { .put(key: [$0], value: value) })
        #expect(heard.withLock { $0 } == [40])
        for revision in UInt64(1)...40 {
            let page = try machine.changes(after: ChangePosition(before: revision), maximumBytes: 1)
            #expect(page.changes.map(\.revision) == [revision])
        }
    }

    @Test("An unbounded transaction needs version 3, and keeps its mark in the log")
    func version() throws {
        var nested = KeyValueTransaction(NestedTransaction(then: [.delete(KeyRange())]))
        nested.isUnbounded = true
        for command in [unbounded(.delete(KeyRange())), .transaction(nested)] {
            #expect(command.requiredVersion == 3)
            var bytes: [UInt8] = []
            command.encode(into: &bytes)
            #expect(try KeyValueCommand(decoding: bytes[...]) == command)
        }
    }
}
