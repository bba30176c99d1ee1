internal import Raft

// The encoding of a nested transaction and its result, in the same places as the others: KeyValueTransaction+Coding.swift.
//
//   transaction  u8 form (2) · body
//   body         u32 count, conditions · u32 count, steps (then) · u32 count, steps (else)
//   condition    range · u8 relation · u8 property (1 value, 2 revision, 3 created, 4 version, 5 lease, 6 signed lease) · bytes or u64
//   step         u8 kind: 1 put: u8 flags · bytes key · bytes value, without flag 2 · u64 lease, without flag 4
//                           flags: 1 returns previous, 2 keeps the value, 4 keeps the lease
//                         2 delete: u8 returns previous · range
//                         3 read: query
//                         4 transaction: body
//                         5 grant: u64 lease · u64 milliseconds
//   result       u8 form (3) · its body
//   its body     u8 succeeded · u64 revision · u32 count, results of steps
//   step result  u8 flags: 1 has a query's result, 2 has a transaction's · u64 deleted · entries (previous)
//                · query's result · transaction's body
//
// The meaning of a released form, and of the numbers in it, must never change, because existing logs contain them.

extension NestedTransaction {
    static let form: UInt8 = 2

    func encodeBody(into bytes: inout [UInt8]) {
        bytes.put(UInt32(conditions.count))
        for condition in conditions { condition.encode(into: &bytes) }
        for list in [then, otherwise] {
            bytes.put(UInt32(list.count))
            for step in list { step.encode(into: &bytes) }
        }
    }

    /// - Parameter depth: how many levels of transactions may follow, this one included.
    init(_ rest: inout ByteReader, depth: Int = maximumDepth) throws(RaftError) {
        guard depth > 0 else {
            throw RaftError(.corrupt, "a transaction has more than \(Self.maximumDepth) levels of inner transactions")
        }
        self.init()
        for _ in 0..<(try rest.takeCount()) { conditions.append(try Condition(&rest)) }
        for _ in 0..<(try rest.takeCount()) { then.append(try Step(&rest, depth)) }
        for _ in 0..<(try rest.takeCount()) { otherwise.append(try Step(&rest, depth)) }
    }
}

extension NestedTransaction.Condition {
    fileprivate func encode(into bytes: inout [UInt8]) {
        range.encode(into: &bytes)
        bytes.append(relation.rawValue)
        switch property {
        case .value(let value):
            bytes.append(1)
            bytes.put(counted: value)
        case .revision(let number):
            bytes.append(2)
            bytes.put(number)
        case .created(let number):
            bytes.append(3)
            bytes.put(number)
        case .version(let number):
            bytes.append(4)
            bytes.put(number)
        case .lease(let number):
            bytes.append(isSigned ? 6 : 5)
            bytes.put(number)
        }
    }

    fileprivate init(_ rest: inout ByteReader) throws(RaftError) {
        let range = try KeyRange(&rest)
        let code = try rest.take(UInt8.self)
        guard let relation = KeyValueTransaction.Comparison.Relation(rawValue: code) else {
            throw RaftError(.corrupt, "transaction: a condition has the unknown relation \(code)")
        }
        let property: Property
        let kind = try rest.take(UInt8.self)
        switch kind {
        case 1: property = .value(try rest.takeCounted())
        case 2: property = .revision(try rest.take(UInt64.self))
        case 3: property = .created(try rest.take(UInt64.self))
        case 4: property = .version(try rest.take(UInt64.self))
        case 5, 6: property = .lease(try rest.take(UInt64.self))
        default: throw RaftError(.corrupt, "transaction: a condition has the unknown property \(kind)")
        }
        self.init(range, property, relation)
        isSigned = kind == 6
    }
}

extension NestedTransaction.Step {
    fileprivate func encode(into bytes: inout [UInt8]) {
        switch kind {
        case .put(let put):
            bytes += [
                1, (put.returnsPrevious ? 1 : 0) | (put.value == nil ? 2 : 0) | (put.lease == .current ? 4 : 0),
            ]
            bytes.put(counted: put.key)
            if let value = put.value { bytes.put(counted: value) }
            if case .id(let lease) = put.lease { bytes.put(lease) }
        case .delete(let range, let returnsPrevious):
            bytes += [2, returnsPrevious ? 1 : 0]
            range.encode(into: &bytes)
        case .read(let query):
            bytes.append(3)
            query.encode(into: &bytes)
        case .transaction(let inner):
            bytes.append(4)
            inner.encodeBody(into: &bytes)
        case .grant(let lease, let milliseconds):
            bytes.append(5)
            bytes.put(lease)
            bytes.put(milliseconds)
        }
    }

    fileprivate init(_ rest: inout ByteReader, _ depth: Int) throws(RaftError) {
        switch try rest.take(UInt8.self) {
        case 1:
            let flags = try rest.take(UInt8.self)
            guard flags < 8 else { throw RaftError(.corrupt, "transaction: a put has the unknown flags \(flags)") }
            let key = try rest.takeCounted()
            let value = flags & 2 == 0 ? try rest.takeCounted() : nil
            let lease = flags & 4 == 0 ? Lease.id(try rest.take(UInt64.self)) : .current
            self.init(.put(Put(key: key, value: value, lease: lease, returnsPrevious: flags & 1 != 0)))
        case 2:
            let returnsPrevious = try rest.takeFlag()
            self.init(.delete(try KeyRange(&rest), returnsPrevious: returnsPrevious))
        case 3: self.init(.read(try KeyQuery(&rest)))
        case 4: self.init(.transaction(try NestedTransaction(&rest, depth: depth - 1)))
        case 5:
            let lease = try rest.take(UInt64.self)
            self.init(.grant(lease: lease, milliseconds: try rest.take(UInt64.self)))
        case let kind: throw RaftError(.corrupt, "transaction: a step has the unknown kind \(kind)")
        }
    }
}

extension NestedTransactionResult {
    static let form: UInt8 = 3

    func encodeBody(into bytes: inout [UInt8]) {
        bytes.append(succeeded ? 1 : 0)
        bytes.put(revision)
        bytes.put(UInt32(results.count))
        for result in results {
            bytes.append((result.found == nil ? 0 : 1) | (result.transaction == nil ? 0 : 2))
            bytes.put(result.deletedCount)
            bytes.put(entries: result.previous)
            result.found?.encode(into: &bytes)
            result.transaction?.encodeBody(into: &bytes)
        }
    }

    /// - Parameter depth: how many levels of transactions may follow, this one included.
    init(_ rest: inout ByteReader, depth: Int = NestedTransaction.maximumDepth) throws(RaftError) {
        guard depth > 0 else { throw RaftError(.corrupt, "the result of a transaction has too many levels") }
        let succeeded = try rest.takeFlag()
        self.init(succeeded: succeeded, revision: try rest.take(UInt64.self), results: [])
        for _ in 0..<(try rest.takeCount()) {
            let flags = try rest.take(UInt8.self)
            guard flags < 4 else { throw RaftError(.corrupt, "the result of a step has the unknown flags \(flags)") }
            let deletedCount = try rest.take(UInt64.self)
            var result = StepResult(previous: try rest.takeEntries(), deletedCount: deletedCount)
            if flags & 1 != 0 { result.found = try KeyQueryResult(&rest) }
            if flags & 2 != 0 { result.transaction = try NestedTransactionResult(&rest, depth: depth - 1) }
            results.append(result)
        }
    }
}
