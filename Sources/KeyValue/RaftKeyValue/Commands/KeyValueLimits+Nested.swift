internal import RaftKeyValueModel

extension KeyValueLimits {
    /// Returns the reason why a nested transaction is invalid regardless of the state, or nil if it is valid.
    static func refusal(_ transaction: NestedTransaction) -> String? {
        guard transaction.isWithinLimits else {
            return
                "a list of the transaction has more than \(KeyValueTransaction.maximumCount) items, or it has more than \(NestedTransaction.maximumDepth) levels; split it"
        }
        if let reason = refusal(partsOf: transaction, isReadOnly: transaction.isReadOnly) { return reason }
        for list in [transaction.then, transaction.otherwise] where StepChanges(of: list) == nil {
            return RefusalReason.duplicateKey(.changes).encoded
        }
        return nil
    }

    private static func refusal(partsOf transaction: NestedTransaction, isReadOnly: Bool) -> String? {
        for condition in transaction.conditions {
            guard let key = condition.range.onlyKey else { continue }
            if let reason = refusal(longKey: key) { return "in a condition: \(reason)" }
        }
        for step in transaction.then + transaction.otherwise {
            let reason: String? =
                switch step.kind {
                case .put(let put): refusal(longKey: put.key).map { "in a put: \($0)" }
                case .transaction(let inner): refusal(partsOf: inner, isReadOnly: isReadOnly)
                // Members can differ in how much of the past they know, but not in what a transaction changes.
                case .read(let query):
                    query.revision == nil || isReadOnly
                        ? nil : "a transaction that changes something cannot read a past revision; read it separately"
                case .grant(let lease, let milliseconds):
                    lease == 0
                        ? "a lease cannot have the id 0; choose another one" : refusal(leaseMilliseconds: milliseconds)
                case .delete: nil
                }
            if let reason { return reason }
        }
        return nil
    }
}

extension NestedTransaction {
    /// The first version of the commands that applies this transaction as this one does.
    var requiredVersion: UInt32 {
        let releasedKeyBytes = 1000
        var isNew = conditions.contains { $0.isSigned || $0.range.onlyKey?.count ?? 0 > releasedKeyBytes }
        for step in [then, otherwise].joined() where !isNew {
            switch step.kind {
            case .put(let put): isNew = put.key.count > releasedKeyBytes
            case .transaction(let inner): isNew = inner.requiredVersion > 1
            case .delete, .read, .grant: break
            }
        }
        return isNew ? 3 : 1
    }
}

/// The keys that a list of steps can change.
private struct StepChanges {
    private var puts: [(key: [UInt8], step: Int)] = []
    private var deletes: [(range: KeyRange, step: Int)] = []

    /// Returns nil if two steps that can both be executed put the same key, or if one puts a key that the other deletes.
    init?(of steps: [NestedTransaction.Step]) {
        for (number, step) in steps.enumerated() {
            switch step.kind {
            case .put(let put): puts.append((put.key, number))
            case .delete(let range, _): deletes.append((range, number))
            case .transaction(let inner):
                // Only one of the two lists is executed, so they may have the same keys.
                for list in [inner.then, inner.otherwise] {
                    guard let changes = StepChanges(of: list) else { return nil }
                    puts += changes.puts.map { ($0.key, number) }
                    deletes += changes.deletes.map { ($0.range, number) }
                }
            case .read, .grant: break
            }
        }
        puts.sort { a, b in a.key == b.key ? a.step < b.step : a.key.lexicographicallyPrecedes(b.key) }
        for (put, next) in zip(puts, puts.dropFirst()) where put.key == next.key && put.step != next.step { return nil }
        guard !deletes.isEmpty, !puts.isEmpty else { return }
        // For each put, the position of the next one that belongs to another step.
        var others = [Int](repeating: puts.count, count: puts.count)
        for place in puts.indices.dropLast().reversed() {
            others[place] = puts[place].step == puts[place + 1].step ? others[place + 1] : place + 1
        }
        for (range, step) in deletes {
            var low = puts.partitionPoint { !$0.key.lexicographicallyPrecedes(range.from) }
            if low < puts.count, puts[low].step == step { low = others[low] }
            if low < puts.count, range.contains(puts[low].key) { return nil }
        }
    }
}
