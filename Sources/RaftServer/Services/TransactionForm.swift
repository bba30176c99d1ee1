internal import Raft
internal import RaftKeyValue
internal import RaftKeyValueModel

/// The form in which a transaction is executed. A command has the oldest form that can express it, so that members of all
/// versions can apply it if possible.
struct TransactionForm {
    private(set) var command: KeyValueTransaction
    /// Converts the result to the form of the request.
    let answer: @Sendable (TransactionResult) -> TransactionResult

    /// - Parameter revision: a revision that the state had reached before the request.
    init(_ request: KeyValueTransaction, after revision: UInt64, on node: RaftNode<KeyValueMachine>) {
        if !request.isReadOnly, let nested = request.nested, let plain = nested.plain {
            command = plain
            answer = { TransactionResult(NestedTransactionResult($0, of: nested, after: revision)) }
        } else if request.hasLongKeys {
            let nested = NestedTransaction(request)
            command = KeyValueTransaction(nested)
            answer = { result in result.nested.map { TransactionResult($0, of: nested) } ?? result }
        } else {
            command = request
            answer = { $0 }
        }
        command.isUnbounded =
            command.mayExceedBounds && node.withStatus { $0.applicationVersion } >= KeyValueCommand.versionOfUnbounded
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
