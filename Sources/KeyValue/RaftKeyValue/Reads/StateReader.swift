internal import Raft
package import RaftKeyValueModel

/// Reads the key-value state at one revision. It is valid until the next write, or within ``ReadView/read(_:)``.
///
/// The public reads of ``KeyValueMachine`` describe the parameters.
package struct StateReader {
    var transaction: Transaction
    /// The last revision that is applied.
    package let current: UInt64
    /// The last revision whose history is deleted.
    let compacted: UInt64
    /// The first revision whose state is known, if it is not compacted.
    let remembered: UInt64
    /// The revision of the last change of a key, or the first one that can be read if that is later. The keys are the
    /// same from there on. Clients of etcd get it in their headers.
    package let changeRevision: UInt64
    /// The permissions of this state.
    package let policy: AccessPolicy
    /// A revision this close to the current one is read without the index of the past.
    let recentCount: UInt64
    var budget: ReadBudget?
    var orders: CreationOrders?

    var values: ValueReader { ValueReader(transaction: transaction, budget: budget) }
    var history: HistoryReader { HistoryReader(transaction: transaction, compacted: compacted) }
    private var leaseReader: LeaseReader {
        LeaseReader(transaction: transaction, budget: budget)
    }

    // MARK: Keys

    package func get(_ key: [UInt8]) throws -> KeyValue? {
        guard KeyValueLimits.refusal(longKey: key) == nil else { return nil }
        return try values.get(key) { $0.entry(key) }
    }

    package func range(
        _ range: KeyRange, limit: Int, maximumBytes: Int = KeyValueLimits.maximumRangeBytes
    ) throws -> KeyValuePage {
        try values.page(range, limit: limit, maximumBytes: maximumBytes)
    }

    package func read(
        _ query: KeyQuery, maximumCount: Int = KeyValueLimits.maximumRangeCount, maximumBytes: Int
    ) throws -> KeyQueryResult {
        var collector = QueryCollector(query, maximumCount: maximumCount, maximumBytes: maximumBytes)
        let ordered = try orders?.candidates(for: query, in: self)
        if let ordered {
            for key in ordered.keys {
                _ = try values.get(key) { stored in key.withUnsafeBytes { collector.add($0, stored) } }
            }
        } else {
            let restCount = try forEach(in: query.range, at: query.revision, countsRest: query.includesCount) {
                collector.add($0, $1)
            }
            collector.count(restCount)
        }
        var result = collector.result(at: query.revision ?? current)
        result.current = current
        if let ordered, query.includesCount { result.count = UInt64(ordered.count) }
        return result
    }

    /// Calls `body` with each key of a range, in order, until it returns false.
    ///
    /// - Parameters:
    ///   - revision: nil for the current one.
    ///   - countsRest: whether to count the keys that `body` has not taken.
    /// - Returns: the number of these keys, with the one for which `body` has returned false; 0 if they are not counted.
    /// - Throws: ``HistoryCompacted`` and ``FutureRevision``.
    package func forEach(
        in range: KeyRange, at revision: UInt64?, countsRest: Bool,
        _ body: (_ key: UnsafeRawBufferPointer, _ stored: StoredValue) throws -> Bool
    ) throws -> Int {
        guard let revision, revision != current else {
            return try values.forEach(in: range, countsRest: countsRest, body)
        }
        guard revision < current else { throw FutureRevision(revision: revision, current: current) }
        let first = max(compacted + 1, remembered)
        guard revision >= first else { throw HistoryCompacted(revision: first - 1) }
        return try PastReader(state: self, revision: revision).forEach(in: range, countsRest: countsRest, body)
    }

    // MARK: Transactions that only read

    package func read(_ transaction: KeyValueTransaction) throws -> KeyValueOutput {
        precondition(transaction.isReadOnly, "a transaction that changes something is a command")
        if let refusal = KeyValueLimits.refusal(transaction) { return .refused(refusal) }
        return try transaction.nested?.read(values, at: current) {
            try read($0, maximumBytes: KeyValueLimits.maximumRangeBytes)
        } ?? transaction.read(values)
    }

    /// The same, but `read` answers the queries of the transaction, and limits the size of the result.
    package func read(
        _ transaction: NestedTransaction, _ read: (KeyQuery) throws -> KeyQueryResult
    ) throws -> KeyValueOutput {
        precondition(transaction.isReadOnly, "a transaction that changes something is a command")
        if let refusal = KeyValueLimits.refusal(transaction) { return .refused(refusal) }
        return try transaction.read(values, at: current, maximumBytes: .max, read)
    }

    // MARK: Leases

    package func leases() throws -> [LeaseSummary] {
        try leaseTimes().map {
            LeaseSummary(id: $0.id, milliseconds: $0.milliseconds, keyCount: UInt64(try leaseReader.keyCount($0.id)))
        }
    }

    /// Returns the ids and times of all leases, sorted by id.
    package func leaseTimes() throws -> [(id: UInt64, milliseconds: UInt64)] {
        try leasePage(from: 0, limit: .max).times
    }

    /// A part of ``leaseTimes()``, with the milliseconds of each one's ``LeaseCheckpoint``.
    package func leasePage(
        from first: UInt64, limit: Int
    ) throws -> (times: [(id: UInt64, milliseconds: UInt64)], idle: [UInt64]) {
        var page: (times: [(id: UInt64, milliseconds: UInt64)], idle: [UInt64]) = ([], [])
        try leaseReader.scan(from: first) { lease in
            page.times.append((lease.id, lease.milliseconds))
            page.idle.append(lease.idleMilliseconds)
            return page.idle.count < limit
        }
        return page
    }

    package func leaseIdleMilliseconds(_ id: UInt64) throws -> UInt64 {
        try leaseReader.lease(id)?.idleMilliseconds ?? 0
    }

    package func leaseMilliseconds(_ id: UInt64) throws -> UInt64? { try leaseReader.time(id) }

    /// Whether a user may use a lease or, unless `writes`, see it and its keys. True if it does not exist.
    package func allows(lease id: UInt64, _ rights: KeyRights?, writes: Bool) throws -> Bool {
        try rights.map { try leaseReader.allows(id, $0, writes: writes) } ?? true
    }

    /// The same; throws ``RaftKeyValueModel/AccessDenied``.
    package func check(lease id: UInt64, _ rights: KeyRights?, writes: Bool) throws {
        if let rights { try leaseReader.check(id, rights, writes: writes) }
    }

    /// Returns the keys of a lease, in order.
    package func keys(ofLease id: UInt64) throws -> [[UInt8]] { try leaseReader.keys(id) }
}
