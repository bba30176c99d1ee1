package import RaftKeyValueModel

/// The limits of the key-value state.
///
/// All but the size of a value must be the same on every replica, because each replica refuses a command that
/// exceeds them. So they are not configurable.
public enum KeyValueLimits {
    /// The maximum size of a key in bytes in all commands but nested transactions. It is LMDB's limit.
    public static let maximumKeyBytes = KeyValueTransaction.maximumKeyBytes
    /// The maximum size of a key in bytes in nested transactions. A server turns every other request for a longer key
    /// into one. Keys above 1000 bytes need version 3 of the commands.
    public static let maximumLongKeyBytes = 8192
    /// A server's default for the maximum size of a value, in bytes (1.5 MiB, as in etcd). Only the server checks it;
    /// replicas apply every committed command.
    package static let defaultMaximumValueBytes = 1_572_864
    /// The maximum number of keys in one read of a range.
    public static let maximumRangeCount = 10_000
    /// The approximate maximum size of the keys and values in one read of a range.
    public static let maximumRangeBytes = 1 << 20
    /// The maximum size of a transaction's result, which must fit into one message. Each entry counts as its key, its
    /// value and 40 bytes. A transaction with a larger result is refused.
    public static let maximumResultBytes = 15 << 18
    /// The maximum number of keys that one transaction deletes. A server lifts this limit once every member has version
    /// 3 of the commands.
    public static let maximumDeletedCount = 100_000
    /// The maximum size of the keys and values that a transaction replaces or deletes, if it may have to be reverted.
    /// A server lifts it like ``maximumDeletedCount``.
    public static let maximumReplacedBytes = 64 << 20

    /// The valid times of a lease in milliseconds: from one second to one year.
    public static let leaseMilliseconds = UInt64(1000)...31_536_000_000

    static let resultRefusal =
        "the result of the transaction would have more than \(maximumResultBytes) bytes, and nothing was done; read less, or in parts"
    static let deletionRefusal =
        "the transaction would remove more than \(maximumDeletedCount) keys, and nothing was done; remove them in parts"
    static let replacedRefusal =
        "the transaction would replace more than \(maximumReplacedBytes) bytes, and nothing was done; make it smaller"

    /// Returns the reason why a key is invalid, or nil if it is valid.
    package static func refusal(key: [UInt8]) -> String? { refusal(key: key, maximumBytes: maximumKeyBytes) }

    /// Returns the reason why a key is invalid, although it may be a long one; nil if it is valid.
    package static func refusal(longKey key: [UInt8]) -> String? {
        refusal(key: key, maximumBytes: maximumLongKeyBytes)
    }

    private static func refusal(key: [UInt8], maximumBytes: Int) -> String? {
        if key.isEmpty { return "the key is empty; a key has 1 to \(maximumBytes) bytes" }
        if key.count > maximumBytes {
            return "the key has \(key.count) bytes, the limit is \(maximumBytes); shorten it, or store a hash of it"
        }
        return nil
    }

    /// Returns the reason why a transaction is invalid regardless of the state, or nil if it is valid.
    package static func refusal(_ transaction: KeyValueTransaction) -> String? {
        if let nested = transaction.nested { return refusal(nested) }
        for comparison in transaction.comparisons {
            if let reason = refusal(key: comparison.key) { return "in a comparison: \(reason)" }
        }
        return refusal(transaction.then) ?? refusal(transaction.otherwise)
    }

    /// Returns the reason why the time of a lease is invalid, or nil if it is valid.
    package static func refusal(leaseMilliseconds milliseconds: UInt64) -> String? {
        leaseMilliseconds.contains(milliseconds)
            ? nil
            : "a lease of \(milliseconds) ms; it lives from \(leaseMilliseconds.lowerBound) ms to \(leaseMilliseconds.upperBound) ms"
    }

    package static func refusal(lease: UInt64) -> String {
        RefusalReason.noLease(lease).encoded
    }

    static func refusal(_ command: StoreCommand) -> String? {
        switch command {
        case .put(let key, _), .delete(let key), .compareAndSwap(let key, _, _): refusal(key: key)
        case .transaction(let transaction): refusal(transaction)
        case .compact, .revoke, .setQuota, .request, .changeAccess, .raiseRevision, .checkpointLeases, .refuse: nil
        case .grant(let milliseconds, _): refusal(leaseMilliseconds: milliseconds)
        }
    }

    /// Checks one list of operations: its keys must be valid, and no key may be changed by two operations.
    private static func refusal(_ operations: [KeyValueTransaction.Operation]) -> String? {
        var keys: [[UInt8]] = []
        for case .put(let key, _, _, _) in operations {
            if let reason = refusal(key: key) { return "in a put: \(reason)" }
            keys.append(key)
        }
        guard !keys.isEmpty else { return nil }
        keys.sort { $0.lexicographicallyPrecedes($1) }
        for (key, next) in zip(keys, keys.dropFirst()) where key == next {
            return RefusalReason.duplicateKey(.puts).encoded
        }
        for case .delete(let range, _) in operations {
            let low = keys.partitionPoint { !$0.lexicographicallyPrecedes(range.from) }
            if low < keys.count, range.contains(keys[low]) {
                return RefusalReason.duplicateKey(.putAndDelete).encoded
            }
        }
        return nil
    }
}
