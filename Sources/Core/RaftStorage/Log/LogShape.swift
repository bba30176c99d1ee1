internal import Raft

/// The ids of the entries in the log, without their contents: enough to know the term of each.
struct LogShape {
    /// The first entry of each run of equal terms, in order.
    private(set) var termStarts: [LogID] = []
    private(set) var last = LogID.zero
    /// The id of the entry before the first one.
    private(set) var purged = LogID.zero

    init(purged: LogID = .zero) {
        self.purged = purged
        last = purged
    }

    /// Whether `id` is in the log or is the entry before its first one.
    func holds(_ id: LogID) -> Bool {
        if id == purged || id == last { return true }
        guard id.index > purged.index, id.index <= last.index else { return false }
        return termStarts.last { $0.index <= id.index }?.term == id.term
    }

    /// Removes everything above `id`. The log holds `id`, or `id` is older than everything left in it.
    mutating func truncate(through id: LogID) {
        if id.index < purged.index { purged = id }
        while let start = termStarts.last, start.index > id.index { termStarts.removeLast() }
        last = id
    }

    /// Adds a run of entries that directly follows the last one.
    mutating func append(_ first: LogID, through last: LogID, in batch: EntryBatch) {
        guard first.term != last.term else { return append(first, through: last) }
        for position in 0..<batch.count { append(batch[position].id, through: batch[position].id) }
    }

    /// Adds a run of entries of one term that directly follows the last one.
    mutating func append(_ first: LogID, through last: LogID) {
        if termStarts.last?.term != first.term { termStarts.append(first) }
        self.last = last
    }
}
