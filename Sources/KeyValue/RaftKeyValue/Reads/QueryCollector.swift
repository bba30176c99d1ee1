internal import Raft
internal import RaftKeyValueModel

/// Collects the result of a query from the keys of its range, which it gets in order.
///
/// It holds at most twice as many keys as the result may have, however large the range is.
struct QueryCollector {
    /// A key that may be in the result. Its value belongs to the transaction that reads.
    private struct Candidate {
        let key: [UInt8]
        let stored: StoredValue
    }

    private let query: KeyQuery
    private let limit: Int
    private let maximumBytes: Int
    private var candidates: [Candidate] = []
    /// The last entry of a full result so far, in another order than that of the keys. Later keys must beat it.
    private var last: StoredValue?
    private var byteCount = 0
    private var matchCount = 0
    private var keyCount: UInt64 = 0

    /// - Parameters:
    ///   - maximumCount: the maximum number of entries, if the query allows more.
    ///   - maximumBytes: the maximum size of their keys and values, unless the first entry alone is larger.
    init(_ query: KeyQuery, maximumCount: Int, maximumBytes: Int) {
        self.query = query
        self.maximumBytes = maximumBytes
        limit = min(query.limit.map { Int($0) } ?? maximumCount, maximumCount)
    }

    /// Adds a key.
    ///
    /// - Returns: false if the result is complete without it. Then it is not counted.
    mutating func add(_ key: UnsafeRawBufferPointer, _ stored: StoredValue) -> Bool {
        keyCount += 1
        guard query.revisions?.contains(stored.revision) ?? true, query.created?.contains(stored.created) ?? true else {
            return true
        }
        matchCount += 1
        if query.order == KeyQuery.Order() {
            // In this order the first matching keys are the result.
            let size = size(of: stored, key.count)
            guard candidates.count < limit, candidates.isEmpty || byteCount + size <= maximumBytes else {
                keyCount -= 1
                return false
            }
            byteCount += size
            candidates.append(Candidate(key: Array(key), stored: stored))
            return true
        }
        if let last, Self.isBefore(stored, last, query.order) != true { return true }
        candidates.append(Candidate(key: Array(key), stored: stored))
        if candidates.count >= 2 * limit + 64 { keepFirst() }
        return true
    }

    /// Counts keys that are not added.
    mutating func count(_ restCount: Int) { keyCount += UInt64(restCount) }

    private func size(of stored: StoredValue, _ keyCount: Int) -> Int {
        keyCount + (query.includesValues ? stored.value.count : 0)
    }

    private mutating func keepFirst() {
        let order = query.order
        candidates.sort { a, b in
            order.property == .key && order.isDescending
                ? b.key.lexicographicallyPrecedes(a.key)
                : Self.isBefore(a.stored, b.stored, order) ?? a.key.lexicographicallyPrecedes(b.key)
        }
        candidates.removeSubrange(min(limit, candidates.count)...)
        if candidates.count == limit, order.property != .key { last = candidates.last?.stored }
    }

    /// - Returns: nil if the keys must decide.
    private static func isBefore(_ a: StoredValue, _ b: StoredValue, _ wanted: KeyQuery.Order) -> Bool? {
        let (first, second) = wanted.isDescending ? (b, a) : (a, b)
        func isBefore(_ first: UInt64, _ second: UInt64) -> Bool? { first == second ? nil : first < second }
        return switch wanted.property {
        case .key: nil
        case .value: first.value.elementsEqual(second.value) ? nil : first.value.lexicographicallyPrecedes(second.value)
        case .revision: isBefore(first.revision, second.revision)
        case .created: isBefore(first.created, second.created)
        case .version: isBefore(first.version, second.version)
        }
    }

    /// The result, once all needed keys were added. Must be called before the transaction writes.
    ///
    /// - Parameter revision: the revision that was read.
    mutating func result(at revision: UInt64) -> KeyQueryResult {
        var result = KeyQueryResult(
            entries: [], hasMore: false, count: query.includesCount ? keyCount : nil, revision: revision)
        if query.order != KeyQuery.Order() { keepFirst() }
        var byteCount = 0
        for candidate in candidates {
            byteCount += size(of: candidate.stored, candidate.key.count)
            guard result.entries.isEmpty || byteCount <= maximumBytes else { break }
            result.entries.append(
                candidate.stored.head.entry(
                    candidate.key, query.includesValues ? Array(candidate.stored.value) : []))
        }
        result.hasMore = result.entries.count < matchCount
        return result
    }
}

extension KeyQuery {
    /// Reads the current state.
    ///
    /// - Parameter revision: the last one that is applied.
    func run(
        _ reader: ValueReader, at revision: UInt64, maximumCount: Int = KeyValueLimits.maximumRangeCount,
        maximumBytes: Int
    ) throws -> KeyQueryResult {
        var collector = QueryCollector(self, maximumCount: maximumCount, maximumBytes: maximumBytes)
        let restCount = try reader.forEach(in: range, countsRest: includesCount) { collector.add($0, $1) }
        collector.count(restCount)
        return collector.result(at: revision)
    }
}
