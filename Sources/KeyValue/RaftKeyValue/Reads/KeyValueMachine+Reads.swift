internal import Raft
public import RaftKeyValueModel

// Reads. Call these methods within `RaftNode.read`.

extension KeyValueMachine {
    /// Returns a reader of the current state, which is valid until the next write.
    ///
    /// - Parameter maximumBytes: how much its reads may visit in all before they throw ``ReadBudget/Exceeded``; nil for no
    ///   limit. Single keys are not counted.
    package func reader(maximumBytes: Int? = nil) throws -> StateReader {
        let environment = try opened()
        var reader = StateReader(
            transaction: try environment.reader(), current: current, compacted: compacted,
            remembered: environment.head.remembered, changeRevision: environment.head.changeRevision(at: current),
            policy: environment.head.policy, recentCount: UInt64(indexRunCount))
        if let maximumBytes {
            budget.leftBytes = maximumBytes
            reader.budget = budget
        }
        return reader
    }

    /// Returns a reader that is fast for a past revision, too.
    private func reader(for revision: UInt64?) throws -> StateReader {
        if let revision { while try !prepare(revision) {} }
        return try reader()
    }

    /// Returns a view of the current state, for long reads on one other thread.
    package func makeReadView() throws -> ReadView {
        var reader = try reader()
        reader.orders = creationOrders
        return try opened().makeView(like: reader)
    }

    /// Returns a key with its value, or nil if it is absent.
    public func get(_ key: [UInt8]) throws -> KeyValue? {
        try reader().get(key)
    }

    /// Returns the first entries of a range.
    ///
    /// The page has at most `limit` entries; with 0, it only says whether the range has any. Its keys and values take
    /// at most `maximumBytes`, unless the first entry alone is larger.
    public func range(
        _ range: KeyRange, limit: Int = 1000, maximumBytes: Int = KeyValueLimits.maximumRangeBytes
    ) throws -> KeyValuePage {
        try reader().range(range, limit: limit, maximumBytes: maximumBytes)
    }

    /// Reads the keys of a range, as they are now or as they were at a past revision.
    ///
    /// The result has at most ``KeyValueLimits/maximumRangeCount`` entries, whatever the query says.
    ///
    /// `maximumBytes` is the maximum size of the returned keys and values, unless the first entry alone is larger.
    /// - Throws: ``HistoryCompacted`` if the revision is not kept any more, and ``FutureRevision`` if it does not exist yet.
    public func read(
        _ query: KeyQuery, maximumBytes: Int = KeyValueLimits.maximumRangeBytes
    ) throws -> KeyQueryResult {
        try read(query, maximumCount: KeyValueLimits.maximumRangeCount, maximumBytes: maximumBytes)
    }

    /// The same with another maximum number of entries.
    package func read(_ query: KeyQuery, maximumCount: Int, maximumBytes: Int) throws -> KeyQueryResult {
        try reader(for: query.revision).read(query, maximumCount: maximumCount, maximumBytes: maximumBytes)
    }

    /// The last revision that is applied.
    package var current: UInt64 { published.current }

    /// The revision at which a client of etcd last compacted the history; 0 if none has.
    package func clientCompaction() throws -> UInt64 { try opened().head.clientCompaction }

    /// Whether a past revision is read without the index.
    private func isRecent(_ revision: UInt64) -> Bool { current - min(revision, current) <= UInt64(indexRunCount) }

    /// Does a part of what must precede a read of a past revision: indexing the changes since the last such read. Each
    /// part takes some milliseconds. A read does the rest itself, so this only makes room for other work in between.
    ///
    /// - Returns: whether the read may begin. On a full disk it begins without the rest of the index, and is slower.
    package func prepare(_ revision: UInt64) throws -> Bool {
        guard !isRecent(revision), unindexedCount >= indexRunCount else { return true }
        let found = try opened().writeIfThereIsRoom { [indexRunCount] in try $0.previousRuns.add(indexRunCount) }
        guard let count = found else { return true }
        guard count >= indexRunCount else {
            unindexedCount = count
            return true
        }
        if unindexedCount < .max { unindexedCount -= min(count, unindexedCount) }
        return unindexedCount < indexRunCount
    }

    /// Returns the first changes to a range after a position, in order.
    ///
    /// `maximumBytes` is the approximate maximum size of their keys and values. At least one change is returned, if
    /// there is any.
    /// - Throws: ``HistoryCompacted`` if some of these changes may have been deleted.
    public func changes(
        after position: ChangePosition, in range: KeyRange = KeyRange(),
        maximumBytes: Int = KeyValueLimits.maximumRangeBytes
    ) throws -> ChangePage {
        try changes(after: position, in: range, maximumBytes: maximumBytes, includesPrevious: false)
    }

    /// The same, with the states that the changes have replaced if `includesPrevious` is set. A state is missing if an
    /// older version has applied the change.
    package func changes(
        after position: ChangePosition, in range: KeyRange, maximumBytes: Int, includesPrevious: Bool
    ) throws -> ChangePage {
        guard position >= ChangePosition(revision: compacted) else { throw HistoryCompacted(revision: compacted) }
        // Many watches of single keys begin a little in the past, such as those in the queue of a lock.
        if let key = range.onlyKey, KeyValueLimits.refusal(longKey: key) == nil,
            try reader().values.get(key, { ChangePosition(revision: $0.revision) <= position }) == true
        {
            return ChangePage(changes: [], position: max(position, ChangePosition(revision: current)), isComplete: true)
        }
        return try reader().history.page(
            after: position, in: range, maximumBytes: maximumBytes, end: ChangePosition(revision: current),
            includesPrevious: includesPrevious)
    }

    /// Returns all leases with their time and their number of keys.
    public func leases() throws -> [LeaseSummary] { try reader().leases() }

    /// Returns the time of a lease in milliseconds; nil if it does not exist.
    public func leaseMilliseconds(_ id: UInt64) throws -> UInt64? { try reader().leaseMilliseconds(id) }

    /// Returns the approximate size of the history on disk, with the states that its changes have replaced.
    package func historyBytes() throws -> Int { try opened().head.historyBytes }

    /// Executes a transaction that only reads. The result is the same as if it
    /// were applied as a command.
    ///
    /// - Throws: `RaftError` with the code `invalidConfiguration` if the transaction writes.
    public func read(_ transaction: KeyValueTransaction) throws -> KeyValueOutput {
        guard transaction.isReadOnly else {
            throw RaftError(
                .invalidConfiguration, "the transaction writes, so it cannot be read; propose it as a command")
        }
        return try reader(for: transaction.nested?.earliestRevision).read(transaction)
    }
}
