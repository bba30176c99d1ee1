internal import DequeModule

/// The part of the log that the Raft rules need in memory: the term of every entry, and the newest entries themselves.
///
/// Invariant: the batches have no gaps and end at `last`. An entry is evicted only after it is durable.
struct LogTail: Sendable {
    private(set) var terms: TermRuns
    private var batches: Deque<EntryBatch> = []
    private(set) var byteCount = 0
    private var sizes: LogSizes

    /// - Parameter byteCount: The approximate size of the existing entries, in bytes.
    init(terms: TermRuns, byteCount: Int = 0) {
        self.terms = terms
        sizes = LogSizes(from: byteCount > 0 ? terms.purged.index : terms.last.index)
        if byteCount > 0 { sizes.append(byteCount, through: terms.last.index) }
    }

    var last: LogID { terms.last }
    var purged: LogID { terms.purged }
    func term(at index: LogIndex) -> Term? { terms.term(at: index) }

    /// Appends a batch. Its first index must be one above that of `last`.
    mutating func append(_ batch: EntryBatch) {
        let first = batch.first
        let last = batch.last
        var starts: [LogID] = []
        if first.term != last.term {
            var term = first.term
            for position in 1..<batch.count {
                let id = batch[position].id
                if id.term != term {
                    starts.append(id)
                    term = id.term
                }
            }
        }
        terms.append(first: first, last: last, runStarts: starts)
        batches.append(batch)
        byteCount += batch.byteCount
        sizes.append(batch.byteCount, through: last.index)
    }

    /// The approximate size of the entries after `first` through `last`, in bytes. Entries that existed when the
    /// process started count only if the store reported their size.
    func bytes(after first: LogIndex, through last: LogIndex) -> Int { sizes.bytes(after: first, through: last) }

    /// The lowest index after which the entries through `last` have at most about `maximumBytes`.
    func index(before last: LogIndex, maximumBytes: Int) -> LogIndex {
        sizes.index(before: last, maximumBytes: maximumBytes)
    }

    /// Removes every entry through `id`, which must be in the log.
    mutating func purge(through id: LogID) {
        terms.purge(through: id)
        sizes.purge(through: id.index)
        while let oldest = batches.first, oldest.lastIndex <= id.index {
            batches.removeFirst()
            byteCount -= oldest.byteCount
        }
    }

    /// Removes every entry. The log continues after `id`, which is in a snapshot.
    mutating func reset(to id: LogID) { self = LogTail(terms: TermRuns(purged: id)) }

    mutating func truncate(through index: LogIndex) {
        terms.truncate(through: index)
        sizes.truncate(through: index)
        while let batch = batches.last, batch.lastIndex > index {
            batches.removeLast()
            byteCount -= batch.byteCount
            if let rest = batch.prefix(through: index) {
                batches.append(rest)
                byteCount += rest.byteCount
                break
            }
        }
    }

    /// Returns the entries from `first` through `limit`: as many as fit in `maximumBytes`, but at least one. Returns
    /// nil if they are not in memory, and an empty array if there are none.
    func entries(from first: LogIndex, through limit: LogIndex, maximumBytes: Int) -> [EntryBatch]? {
        let limit = min(limit, last.index)
        guard first <= limit else { return [] }
        guard !batches.isEmpty else { return nil }
        // Usually this is one of the newest batches, so the search goes back from the end in growing steps.
        var (low, high, step) = (batches.count - 1, batches.count - 1, 1)
        while batches[low].firstIndex > first {
            guard low > 0 else { return nil }
            (low, high, step) = (max(0, low - step), low - 1, step * 2)
        }
        while low < high {
            let middle = (low + high + 1) / 2
            if batches[middle].firstIndex <= first { low = middle } else { high = middle - 1 }
        }
        var result: [EntryBatch] = []
        var bytes = 0
        for position in low..<batches.count {
            guard let part = batches[position].suffix(from: first)?.prefix(through: limit) else { break }
            if bytes + part.byteCount > maximumBytes {
                if result.isEmpty {
                    result.append(part.prefix(maximumBytes: maximumBytes))
                } else if case let fitting = part.prefix(maximumBytes: maximumBytes - bytes),
                    bytes + fitting.byteCount <= maximumBytes
                {
                    result.append(fitting)
                }
                break
            }
            result.append(part)
            bytes += part.byteCount
        }
        return result
    }

    /// The memory that the batches take. For batches of one small entry, most of it is not their bytes.
    var footprint: Int { byteCount + batches.count * 192 }

    /// Like ``evict(through:maximumBytes:)``, for the ``footprint``.
    mutating func evict(through: LogIndex, maximumFootprint: Int) {
        while footprint > maximumFootprint, let oldest = batches.first, oldest.lastIndex <= through {
            batches.removeFirst()
            byteCount -= oldest.byteCount
            if batches.isEmpty { batches = [] }
        }
    }

    /// Removes the oldest batches from memory until they fit in `maximumBytes`. Keeps batches that end after `through`.
    mutating func evict(through: LogIndex, maximumBytes: Int) {
        while byteCount > maximumBytes, let oldest = batches.first, oldest.lastIndex <= through {
            batches.removeFirst()
            byteCount -= oldest.byteCount
        }
    }
}
