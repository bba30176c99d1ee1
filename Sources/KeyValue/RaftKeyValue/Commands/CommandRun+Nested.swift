internal import Raft
internal import RaftKeyValueModel

/// A nested transaction of which it is decided which lists are executed.
struct ChosenTransaction {
    let succeeded: Bool
    /// The steps to execute, with the choice for each inner transaction.
    private(set) var steps: [(step: NestedTransaction.Step, inner: ChosenTransaction?)] = []

    /// Evaluates all conditions before any step is executed, as etcd does.
    init(_ transaction: NestedTransaction, _ reader: ValueReader) throws {
        succeeded = try transaction.conditions.allSatisfy { try $0.holds(reader) }
        for step in succeeded ? transaction.then : transaction.otherwise {
            if case .transaction(let inner) = step.kind {
                steps.append((step, try ChosenTransaction(inner, reader)))
            } else {
                steps.append((step, nil))
            }
        }
    }

    /// Returns the reason why the transaction cannot be executed in the current state, or nil if it can.
    func refusal(_ reader: ValueReader) throws -> String? {
        let leases = LeaseReader(transaction: reader.transaction)
        var granted: Set<UInt64> = []
        var reason: String?
        try forEachStep { step in
            guard reason == nil else { return }
            switch step.kind {
            case .put(let put):
                if put.value == nil || put.lease == .current, try reader.get(put.key, { _ in true }) == nil {
                    reason = RefusalReason.keyAbsent.encoded
                }
                if case .id(let lease) = put.lease, lease != 0, !granted.contains(lease),
                    try leases.time(lease) == nil
                {
                    reason = KeyValueLimits.refusal(lease: lease)
                }
            case .grant(let lease, _):
                if try !granted.insert(lease).inserted || leases.time(lease) != nil {
                    reason = RefusalReason.leaseExists(lease).encoded
                }
            case .delete, .read, .transaction: break
            }
        }
        return reason
    }

    /// Calls `body` with each step, including those of inner transactions, in order.
    func forEachStep(_ body: (NestedTransaction.Step) throws -> Void) rethrows {
        for (step, inner) in steps {
            if let inner { try inner.forEachStep(body) } else { try body(step) }
        }
    }
}

extension CommandRun {
    mutating func apply(_ transaction: NestedTransaction) throws -> KeyValueOutput {
        if let lease = transaction.renewedLease, try writer.leaseTime(lease) != nil {
            changes.leases.append((lease, false, logID))
            try writer.setIdleTime(of: lease, milliseconds: 0)
        }
        let chosen = try ChosenTransaction(transaction, writer.reader)
        if let reason = try chosen.refusal(writer.reader) { return .refused(reason) }
        return try revertible(mayBeRefused: true) { run in TransactionResult(try run.perform(chosen)) }
    }

    private mutating func perform(_ chosen: ChosenTransaction) throws -> NestedTransactionResult {
        var result = NestedTransactionResult(succeeded: chosen.succeeded, revision: revision, results: [])
        for (step, inner) in chosen.steps {
            result.results.append(
                try inner.map { .init(transaction: try perform($0)) } ?? perform(step))
        }
        return result
    }

    private mutating func perform(_ step: NestedTransaction.Step) throws -> NestedTransactionResult.StepResult {
        switch step.kind {
        case .put(let put):
            let kept =
                put.value == nil || put.lease == .current ? try writer.reader.get(put.key) { $0.entry(put.key) } : nil
            let lease: UInt64? =
                switch put.lease {
                case .id(let id): id == 0 ? nil : id
                case .current: kept?.lease
                }
            let operation = KeyValueTransaction.Operation.put(
                key: put.key, value: put.value ?? kept?.value ?? [], returnsPrevious: put.returnsPrevious, lease: lease)
            guard case .put(let previous?) = try perform(operation) else { return .init() }
            return .init(previous: [previous])
        case .delete(let range, let returnsPrevious):
            guard case .deleted(let count, let previous) = try perform(.delete(range, returnsPrevious: returnsPrevious))
            else { return .init() }
            return .init(previous: previous, deletedCount: count)
        case .read(let query):
            let found = try query.run(writer.reader, at: revision, maximumBytes: KeyValueLimits.maximumRangeBytes)
            for entry in found.entries { try count(entry) }
            return .init(found: found)
        case .grant(let lease, let milliseconds):
            try grant(lease, milliseconds: milliseconds)
            return .init()
        case .transaction: return .init()
        }
    }
}

extension NestedTransaction.Condition {
    /// Whether the condition holds for each key of its range.
    fileprivate func holds(_ reader: ValueReader) throws -> Bool {
        if let key = range.onlyKey { return try reader.get(key) { holds($0) } ?? holds(nil) }
        var all: Bool?
        try reader.forEach(in: range) { _, stored in
            let isFulfilled = holds(stored)
            all = isFulfilled
            return isFulfilled
        }
        return all ?? holds(nil)
    }

    /// - Parameter stored: the key's stored value; nil if the key is absent.
    private func holds(_ stored: StoredValue?) -> Bool {
        let number: UInt64
        let expected: UInt64
        switch property {
        case .value(let value): return stored.map { relation.holds($0.value, value) } ?? false
        case .revision(let revision): (number, expected) = (stored?.revision ?? 0, revision)
        case .created(let revision): (number, expected) = (stored?.created ?? 0, revision)
        case .version(let version): (number, expected) = (stored?.version ?? 0, version)
        case .lease(let lease):
            let sign: UInt64 = isSigned ? 1 << 63 : 0
            (number, expected) = ((stored?.lease ?? 0) ^ sign, lease ^ sign)
        }
        return relation.holds(number, expected)
    }
}

extension KeyValueTransaction.Comparison.Relation {
    /// Compares values by their bytes.
    func holds(_ found: UnsafeRawBufferPointer, _ value: [UInt8]) -> Bool {
        if found.elementsEqual(value) { return self == .equal }
        if self == .notEqual { return true }
        return self == (found.lexicographicallyPrecedes(value) ? .less : .greater)
    }

    func holds(_ found: UInt64, _ number: UInt64) -> Bool {
        switch self {
        case .equal: found == number
        case .notEqual: found != number
        case .less: found < number
        case .greater: found > number
        }
    }
}

extension NestedTransaction {
    /// Executes a transaction that only reads.
    ///
    /// - Parameters:
    ///   - maximumBytes: the maximum size of the result. A transaction with a larger one is refused.
    ///   - read: answers a query.
    func read(
        _ reader: ValueReader, at revision: UInt64, maximumBytes: Int = KeyValueLimits.maximumResultBytes,
        _ read: (KeyQuery) throws -> KeyQueryResult
    ) throws -> KeyValueOutput {
        var resultBytes = 0
        func perform(_ chosen: ChosenTransaction) throws -> NestedTransactionResult {
            var result = NestedTransactionResult(succeeded: chosen.succeeded, revision: revision, results: [])
            for (step, inner) in chosen.steps {
                if let inner {
                    result.results.append(.init(transaction: try perform(inner)))
                } else if case .read(let query) = step.kind {
                    let found = try read(query)
                    resultBytes += found.entries.reduce(0) { $0 + $1.resultBytes }
                    guard resultBytes <= maximumBytes else {
                        throw CommandRun.Refusal(reason: KeyValueLimits.resultRefusal)
                    }
                    result.results.append(.init(found: found))
                }
            }
            return result
        }
        do { return .transaction(TransactionResult(try perform(try ChosenTransaction(self, reader)))) } catch let
            refusal as CommandRun.Refusal
        { return .refused(refusal.reason) }
    }
}
