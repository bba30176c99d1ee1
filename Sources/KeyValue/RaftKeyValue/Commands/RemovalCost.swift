internal import RaftKeyValueModel

// A removal frees space only after a compaction. Until then it takes more, because the history gets a copy of each value.

extension StateReader {
    /// For the pages of the index that any command changes, and for the metadata of a key in the history.
    private static var overhead: (command: Int, key: Int) { (32 << 10, 200) }

    /// The bytes that a command which only removes would write, as an upper estimate.
    ///
    /// - Returns: nil if the command adds anything, or would write more than `limit`.
    package func cost(ofRemoval command: StoreCommand, upTo limit: Int) throws -> Int? {
        var cost = Self.overhead.command
        func count(_ range: KeyRange) throws -> Bool {
            _ = try values.forEach(in: range) { key, stored in
                cost += key.count * 3 + stored.value.count + Self.overhead.key
                return cost <= limit
            }
            return cost <= limit
        }
        func count(_ transaction: NestedTransaction) throws -> Bool {
            try (transaction.then + transaction.otherwise).allSatisfy { step in
                switch step.kind {
                case .delete(let range, _): try count(range)
                case .read: true
                case .transaction(let inner): try count(inner)
                case .put, .grant: false
                }
            }
        }
        func count(_ operation: KeyValueTransaction.Operation) throws -> Bool {
            switch operation {
            case .delete(let range, _): try count(range)
            case .range: true
            case .put: false
            }
        }
        let fits: Bool
        switch command {
        case .request(_, let inner): return try self.cost(ofRemoval: inner, upTo: limit)
        case .delete(let key): fits = try count(KeyRange(key: key))
        case .revoke(let lease): fits = try keys(ofLease: lease).allSatisfy { try count(KeyRange(key: $0)) }
        case .transaction(let transaction):
            fits = try transaction.nested.map(count) ?? (transaction.then + transaction.otherwise).allSatisfy(count)
        case .compact: return 0
        case .put, .compareAndSwap, .grant, .setQuota, .changeAccess, .raiseRevision, .checkpointLeases, .refuse:
            return nil
        }
        return fits && cost <= limit ? cost : nil
    }
}
