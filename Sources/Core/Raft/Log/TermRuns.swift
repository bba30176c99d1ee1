/// The term of every entry in a log, stored as runs of equal terms. This takes a few numbers for a log of any length.
struct TermRuns: Sendable {
    /// The entry before the first one that is kept.
    private(set) var purged: LogID
    /// The first entry of each run, in order. Terms increase.
    private(set) var starts: [LogID]
    private(set) var last: LogID

    init(purged: LogID = .zero, starts: [LogID] = [], last: LogID? = nil) {
        self.purged = purged
        self.starts = starts
        self.last = last ?? purged
    }

    /// Returns the term of the entry at `index`, or nil if this log does not hold it. Of the purged entries, only the
    /// term of the last one is known.
    func term(at index: LogIndex) -> Term? {
        if index == last.index { return last.term }
        if index == purged.index { return purged.term }
        guard index > purged.index, index < last.index else { return nil }
        return starts[run(holding: index)].term
    }

    /// Returns the position of the run that contains `index`, which must be a kept entry.
    private func run(holding index: LogIndex) -> Int {
        var low = 0
        var high = starts.count - 1
        while low < high {
            let middle = (low + high + 1) / 2
            if starts[middle].index <= index { low = middle } else { high = middle - 1 }
        }
        return low
    }

    mutating func append(first: LogID, last newLast: LogID, runStarts: [LogID] = []) {
        if starts.isEmpty || starts[starts.count - 1].term != first.term { starts.append(first) }
        if !runStarts.isEmpty { starts.append(contentsOf: runStarts) }
        last = newLast
    }

    /// Removes every entry after `through`, which must be a kept entry or the last purged one.
    mutating func truncate(through: LogIndex) {
        guard through < last.index, let term = term(at: through) else { return }
        last = LogID(term: term, index: through)
        while let start = starts.last, start.index > through { starts.removeLast() }
    }

    /// Removes every entry through `id`, which must be a kept entry.
    mutating func purge(through id: LogID) {
        guard id.index > purged.index, id.index <= last.index else { return }
        // The run that contains `id` stays if it has later entries.
        while let start = starts.first {
            let end = starts.count > 1 ? starts[1].index.previous : last.index
            guard start.index <= id.index, end <= id.index else { break }
            starts.removeFirst()
        }
        purged = id
    }

    /// Returns the last entry whose index and term are both at most those of `id`.
    ///
    /// This is the last entry that this log can have in common with a log that contains `id`. Followers and leaders use
    /// it to skip whole terms at a time (§5.3).
    func lastPossibleMatch(with id: LogID) -> LogID {
        let index = min(id.index, last.index)
        guard index > purged.index else { return purged }
        var at = run(holding: index)
        if starts[at].term <= id.term { return LogID(term: starts[at].term, index: index) }
        while at > 0 {
            let end = starts[at].index.previous
            at -= 1
            if starts[at].term <= id.term { return LogID(term: starts[at].term, index: end) }
        }
        return purged
    }
}
