/// Compares an append request with the log. This is the consistency check of AppendEntries (Raft §5.3, Figure 2).
enum LogMatching: Equatable {
    /// The log already holds every entry of the request.
    case nothingNew
    /// The log agrees through `keep`. Later entries are removed, and these are appended.
    case extend(keeping: LogID, with: [EntryBatch])
    /// The log does not hold `previous`. The hint is the last entry on which the two logs may agree.
    case conflict(hint: LogID)
    /// A correct leader never sends such a request.
    case malformed(String)

    var isMalformed: Bool { if case .malformed = self { true } else { false } }

    /// Compares `request` with `log`.
    ///
    /// - Parameter commitIndex: Entries up to this index agree with the leader's log, as ``Following`` has checked. They
    ///   may be purged, and are never removed (R06, R08).
    static func match(_ request: AppendRequest, against log: borrowing LogTail, commitIndex: LogIndex) -> LogMatching {
        if let fault = fault(in: request) { return .malformed(fault) }
        let previous = request.previous
        if previous.index > commitIndex {
            guard let term = log.term(at: previous.index), term == previous.term else {
                return .conflict(hint: log.terms.lastPossibleMatch(with: previous))
            }
        }
        if previous == log.last, !request.entries.isEmpty { return .extend(keeping: previous, with: request.entries) }
        for (position, batch) in request.entries.enumerated() {
            // If the last entry of a batch agrees, so does the whole batch (Log Matching property).
            let last = batch.last
            if last.index <= commitIndex || log.term(at: last.index) == last.term { continue }
            return divergence(of: log, by: batch, then: request.entries[(position + 1)...], commitIndex: commitIndex)
        }
        return .nothingNew
    }

    /// Finds the first entry of `batch` that differs from the log.
    private static func divergence(
        of log: borrowing LogTail, by batch: EntryBatch, then rest: ArraySlice<EntryBatch>, commitIndex: LogIndex
    ) -> LogMatching {
        // The matching entries come first in the batch, so a binary search finds their end.
        var low = 0
        var high = batch.count - 1
        while low < high {
            let middle = (low + high) / 2
            let id = batch[middle].id
            if id.index <= commitIndex || log.term(at: id.index) == id.term { low = middle + 1 } else { high = middle }
        }
        let firstNew = batch[low].id.index
        let keepIndex = firstNew.previous
        guard let keepTerm = log.term(at: keepIndex), let new = batch.suffix(from: firstNew) else {
            return .malformed("entry \(firstNew) does not follow the log's end \(log.last)")
        }
        return .extend(keeping: LogID(term: keepTerm, index: keepIndex), with: rest.isEmpty ? [new] : [new] + rest)
    }

    private static func fault(in request: AppendRequest) -> String? {
        guard request.previous.term <= request.term else {
            return "previous entry \(request.previous) has a higher term than the sender, \(request.term)"
        }
        var before = request.previous
        for batch in request.entries {
            guard batch.firstIndex == before.index.next, batch.first.term >= before.term else {
                return "entry \(batch.first) does not follow entry \(before)"
            }
            before = batch.last
        }
        guard before.term <= request.term else { return "entry \(before) has a higher term than the sender" }
        guard before.index.rawValue < .max - 1 else { return "index \(before.index) leaves no room for another entry" }
        return nil
    }
}
