internal import RaftKeyValueModel

/// Groups changes into transactions that a server accepts.
///
/// Changes that were made together stay together. If a key is changed again before its batch is full, only the last
/// change counts, so an import that is behind catches up faster.
struct ChangeBatches {
    /// A batch that is not the result of a single large group has at most this many changes and bytes.
    static let usualCount = PutBatches.maximumCount
    static let usualBytes = PutBatches.maximumBytes
    /// The length of the inner transactions of a large group. With 64 of them, no list is longer than a server accepts
    /// by default.
    private static let innerCount = usualCount / 2
    static let maximumCount = innerCount * innerCount
    /// Slightly less than the largest command.
    static let maximumBytes = 3_900_000

    private var changes: [ImportChange] = []
    private var places: [[UInt8]: Int] = [:]
    private var byteCount = 0
    /// How many groups were too large for one transaction.
    private(set) var dividedCount = 0

    /// Adds changes that belong together.
    ///
    /// - Returns: the batches to execute now, in this order.
    mutating func add(_ group: [ImportChange]) -> [[ImportChange]] {
        let groupBytes = group.reduce(0) { $0 + $1.byteCount }
        var full: [[ImportChange]] = []
        if !changes.isEmpty,
            changes.count + group.count > Self.usualCount || byteCount + groupBytes > Self.usualBytes
        {
            full.append(take())
        }
        if group.count > Self.maximumCount || groupBytes > Self.maximumBytes { dividedCount += 1 }
        for change in group {
            if changes.count == Self.maximumCount || byteCount + change.byteCount > Self.maximumBytes, !changes.isEmpty
            {
                full.append(take())
            }
            byteCount += change.byteCount
            if let place = places[change.key] {
                byteCount -= changes[place].byteCount
                changes[place] = change
            } else {
                places[change.key] = changes.count
                changes.append(change)
            }
        }
        return full
    }

    /// Returns the last batch, which may be empty.
    mutating func take() -> [ImportChange] {
        defer {
            changes = []
            places = [:]
            byteCount = 0
        }
        return changes
    }

    /// The transaction that makes the changes of a batch.
    static func transaction(_ batch: [ImportChange]) -> NestedTransaction {
        let steps = batch.map(\.step)
        guard steps.count > usualCount else { return NestedTransaction(then: steps) }
        return NestedTransaction(
            then: stride(from: 0, to: steps.count, by: innerCount).map { start in
                .transaction(NestedTransaction(then: Array(steps[start..<min(start + innerCount, steps.count)])))
            })
    }
}
