internal import RaftKeyValue
internal import RaftKeyValueModel

extension TransactionForm {
    /// Also lifts the bounds on what the transaction changes.
    init(proposing request: KeyValueTransaction, after revision: UInt64) {
        self.init(request, after: revision)
        command.isUnbounded = command.mayExceedBounds
    }
}

extension KeyValueTransaction {
    /// Whether the transaction could delete or replace more than a bounded one may.
    fileprivate var mayExceedBounds: Bool {
        guard !isReadOnly else { return false }
        // Conservative for nested transactions, which are rare.
        guard nested == nil else { return true }
        // No value is larger than a command.
        let safeCount = KeyValueLimits.maximumReplacedBytes / ServerConfiguration.maximumCommandBytes - 1
        func deletesRange(_ operation: Operation) -> Bool {
            if case .delete(let range, _) = operation { range.onlyKey == nil } else { false }
        }
        return max(then.count, otherwise.count) > safeCount || then.contains(where: deletesRange)
            || otherwise.contains(where: deletesRange)
    }
}
