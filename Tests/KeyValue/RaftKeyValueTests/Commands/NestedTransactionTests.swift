import Raft
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("Nested transactions")
struct NestedTransactionTests {
    let directory: TemporaryDirectory
    let machine: KeyValueMachine
    init() throws {
        directory = try TemporaryDirectory(isInMemory: true)
        machine = try KeyValueMachine(in: directory)
    }

    private func run(_ transaction: NestedTransaction, at revision: UInt64) throws -> KeyValueOutput {
        try machine.run(from: revision, [.transaction(KeyValueTransaction(transaction))])[0]
    }

    private func result(_ transaction: NestedTransaction, at revision: UInt64) throws -> NestedTransactionResult {
        guard case .transaction(let result) = try run(transaction, at: revision), let nested = result.nested else {
            throw RaftError(.stateMachine, "the transaction was refused")
        }
        return nested
    }

    private func reason(_ transaction: NestedTransaction, at revision: UInt64) throws -> String? {
        guard case .refused(let text) = try run(transaction, at: revision) else { return nil }
        return RefusalReason(decoding: text).code
    }

    @Test("Conditions of inner transactions look at the state before the whole transaction")
    func inner() throws {
        let inner = NestedTransaction(
            if: [.init(KeyRange(key: [1]), .created(0))], then: [.put([2], [7])], else: [.put([2], [8])])
        let whole = NestedTransaction(then: [.put([1], [1]), .transaction(inner), .read(KeyQuery(KeyRange()))])
        let first = try result(whole, at: 5)
        #expect(first.succeeded && first.revision == 5 && first.results[1].transaction?.succeeded == true)
        #expect(first.results[2].found?.entries.map(\.value) == [[1], [7]])
        let second = try result(whole, at: 6)
        #expect(second.results[1].transaction?.succeeded == false)
        #expect(try machine.dump().map(\.value) == [[1], [8]])
        #expect(try machine.changes(after: ChangePosition(revision: 5)).changes.map(\.revision) == [6, 6])
    }

    @Test("A condition on a range must hold for each of its keys; without any, numbers are 0 and values never match")
    func ranges() throws {
        try machine.run(
            from: 1, [.grant(milliseconds: 5000), .put(key: [1, 1], value: [5]), .put(key: [1, 2], value: [6])])
        _ = try result(NestedTransaction(then: [.put([2], [5], lease: 1)]), at: 4)
        let keys = KeyRange(prefix: [1])
        let cases: [(NestedTransaction.Condition, Bool)] = [
            (.init(keys, .value([4]), .greater), true), (.init(keys, .value([5])), false),
            (.init(keys, .version(1)), true), (.init(keys, .revision(2), .greater), false),
            (.init(keys, .lease(0)), true), (.init(KeyRange(), .lease(0)), false),
            (.init(KeyRange(key: [2]), .lease(1)), true), (.init(KeyRange(key: [3]), .lease(0)), true),
            (.init(KeyRange(prefix: [9]), .created(0)), true),
            (.init(KeyRange(prefix: [9]), .value([]), .notEqual), false),
        ]
        for (revision, (condition, isFulfilled)) in cases.enumerated() {
            let succeeded = try result(NestedTransaction(if: [condition]), at: UInt64(revision) + 5).succeeded
            #expect(succeeded == isFulfilled, "\(condition)")
        }
    }

    @Test("A put can keep the value or the lease of an existing key")
    func kept() throws {
        _ = try result(
            NestedTransaction(then: [.grant(lease: 77, milliseconds: 5000), .put([1], [1], lease: 77)]), at: 1)
        _ = try result(NestedTransaction(then: [.put([1], [2], keepsLease: true)]), at: 2)
        #expect(
            try machine.get([1]) == KeyValue(key: [1], value: [2], revision: 2, created: 1, version: 2, lease: 77))
        let touched = try result(NestedTransaction(then: [.put([1], nil, returnsPrevious: true)]), at: 3)
        #expect(touched.results[0].previous.map(\.revision) == [2])
        #expect(try machine.get([1]) == KeyValue(key: [1], value: [2], revision: 3, created: 1, version: 3))
        for step in [.put([2], nil), .put([2], [1], keepsLease: true)] as [NestedTransaction.Step] {
            #expect(
                try reason(
                    NestedTransaction(then: [.put([3], [1]), step]), at: machine.lastApplied!.index.rawValue + 1)
                    == "keyAbsent")
        }
        #expect(try machine.dump().count == 1)
    }

    @Test("A chosen lease id must be free, and a later lease whose revision is that id gets another one")
    func leases() throws {
        let grant = NestedTransaction(then: [.grant(lease: 5, milliseconds: 5000)])
        _ = try result(grant, at: 1)
        #expect(try reason(grant, at: 2) == "leaseExists")
        #expect(try reason(NestedTransaction(then: [.put([1], [1], lease: 6)]), at: 3) == "noLease")
        try machine.run(from: 4, [.put("a", "1")])
        guard case .granted(let other) = try machine.run(from: 5, [.grant(milliseconds: 6000)])[0] else {
            throw Unexpected("the lease was not granted")
        }
        #expect(other != 5 && other > 0)
        #expect(try machine.leaseMilliseconds(5) == 5000 && machine.leaseMilliseconds(other) == 6000)
        let restored = try KeyValueMachine(in: directory, "restored")
        try restored.restore(from: machine, through: 5)
        #expect(try restored.leases() == machine.leases())
        #expect(restored.stateDigest == machine.stateDigest)
    }

    @Test("No key may be changed by two steps that can both be executed")
    func overlaps() throws {
        func inner(_ then: [NestedTransaction.Step], _ otherwise: [NestedTransaction.Step] = [])
            -> NestedTransaction.Step
        {
            .transaction(NestedTransaction(then: then, else: otherwise))
        }
        let put = NestedTransaction.Step.put([5], [1])
        let delete = NestedTransaction.Step.delete(KeyRange(prefix: [5]))
        let cases: [([NestedTransaction.Step], Bool)] = [
            ([put, put], false), ([put, delete], false), ([put, inner([put])], false),
            ([delete, inner([], [put])], false),
            ([inner([put]), inner([delete])], false), ([inner([inner([put, delete])])], false),
            ([inner([put], [put])], true), ([inner([put], [delete])], true), ([delete, delete], true),
            ([inner([put], [delete]), .put([4], [1]), .delete(KeyRange(key: [6]))], true),
        ]
        for (revision, (steps, isAllowed)) in cases.enumerated() {
            for transaction in [NestedTransaction(then: steps), NestedTransaction(else: steps)] {
                let found = try reason(transaction, at: UInt64(2 * revision) + (transaction.then.isEmpty ? 2 : 1))
                #expect(found == (isAllowed ? nil : "duplicateKey"), "\(steps)")
            }
        }
    }

    @Test("A transaction that fails midway leaves no change, lease or history behind")
    func reverted() throws {
        let large = [UInt8](repeating: 1, count: 3 << 20)
        try machine.run(from: 1, [.put(key: [8], value: large), .put(key: [9], value: large), .put("a", "1")])
        let (before, digest) = (try machine.dump(), machine.stateDigest)
        let transaction = NestedTransaction(then: [
            .grant(lease: 7, milliseconds: 5000), .put([97], [2], lease: 7), .delete(KeyRange(key: [1])),
            .put([UInt8](repeating: 5, count: 700), [1], lease: 7), .read(KeyQuery(KeyRange(key: [8]))),
            .read(KeyQuery(KeyRange(key: [9]))),
        ])
        #expect(try run(transaction, at: 4) == .refused(KeyValueLimits.resultRefusal))
        #expect(try machine.dump() == before && machine.leases().isEmpty)
        #expect(machine.stateDigest == digest)
        #expect(try machine.changes(after: ChangePosition(revision: 3)).changes.isEmpty)
    }

    @Test("Past revisions can be read only by a transaction that changes nothing")
    func past() throws {
        try machine.run(from: 1, [.put("a", "1"), .put("a", "2")])
        let read = NestedTransaction(then: [.read(KeyQuery(KeyRange(), revision: 1)), .read(KeyQuery(KeyRange()))])
        guard case .transaction(let result) = try machine.read(KeyValueTransaction(read)) else {
            throw Unexpected("the read returned no transaction result")
        }
        #expect(result.nested?.results.map { $0.found?.entries.map(\.value) } == [[[49]], [[50]]])
        var write = read
        write.then.append(.put([1], [1]))
        guard case .refused(let reason) = try run(write, at: 3) else {
            Issue.record("not refused")
            return
        }
        #expect(reason.contains("past revision"))
    }

    @Test("Every plain transaction does the same as a nested one, and the other way around")
    func plain() throws {
        let other = try KeyValueMachine(in: directory, "other")
        var source = CommandSource(seed: 11)
        for revision in 10..<600 as Range<UInt64> {
            let command = source.next(revision)
            let expected = try machine.run(from: revision, [command])[0]
            guard case .transaction(let plain) = command else {
                try other.run(from: revision, [command])
                continue
            }
            let nested = NestedTransaction(plain)
            #expect(nested.plain == plain)
            let output = try other.run(from: revision, [.transaction(KeyValueTransaction(nested))])[0]
            switch (expected, output) {
            case (.refused, .refused): break
            case (.transaction(let result), .transaction(let found)):
                #expect(found.nested.map { TransactionResult($0, of: nested) } == result)
                #expect(NestedTransactionResult(result, of: nested, after: revision) == found.nested)
            default: Issue.record("\(output) instead of \(expected)")
            }
            #expect(machine.stateDigest == other.stateDigest)
        }
    }
}
