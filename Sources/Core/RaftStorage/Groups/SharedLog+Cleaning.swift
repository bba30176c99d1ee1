internal import DequeModule
internal import Raft

// Frees the oldest segment of a shared log. What is still needed of it is written again at the end, and the segment is
// removed only after all of that is durable. A start that finds both takes the later one.

/// The progress of a ``SharedLog`` in freeing its oldest segment.
struct Cleaning {
    let maximumBytes: Int
    /// The log's newest segment when its size was last found to be in order.
    var checkedSegment: UInt64 = 0
    /// Whether the log was above its limit then, because so much of it was needed.
    var isAboveLimit = false
    /// Whether a replica has given up entries since.
    var hasFreed = false
    /// Whether the disk was found full, and the log is freed as far as that pays.
    var isUrgent = false
    /// The last record of the segment that is being freed.
    var end: LogIndex?
    /// The replicas that may still have records in it.
    var replicas: [Incarnation] = []
    /// The last damaged entry of each replica that still needs one in that segment. Cleaning waits for their repair.
    var unreadable: [Incarnation: LogIndex] = [:]
}

extension SharedLog {
    /// How much is copied between two passes of writes.
    private static let stepBytes = 1 << 20

    /// Gives up the reserve if the disk is full and cleaning will return more. Otherwise builds it up, once the log is large
    /// enough to be worth freeing.
    func tendReserve() {
        guard log.shortage != nil || !unsynced.isEmpty else {
            if !cleaning.isUrgent, log.newestSegment > 2 {
                do { try reserve.grow() } catch { note(error) }
            }
            return
        }
        guard unsynced.contains(where: \.freesEntries) || log.filledBytes > 2 * liveBytes else { return }
        (cleaning.isUrgent, cleaning.checkedSegment) = (true, 0)
        reserve.release()
    }

    /// Does one step, and returns whether there is more to do. No record may be unsynced, because a copy must repeat exactly
    /// what the records before it say.
    func clean() -> Bool {
        guard let end = cleaning.end ?? begin() else { return false }
        var (records, byteCount): ([SharedRecord], Int) = ([], 0)
        do {
            while byteCount < Self.stepBytes, let replica = cleaning.replicas.last {
                guard let record = try copy(of: replica, through: end, after: records.last) else {
                    cleaning.replicas.removeLast()
                    continue
                }
                records.append(record)
                byteCount += record.entries?.byteCount ?? 256
                if case .header = record.content { cleaning.replicas.removeLast() }
            }
        } catch {
            note(RaftError(error, or: .storage))
            return false
        }
        guard cleaning.replicas.isEmpty else { return isWritten(write(records)) }
        guard cleaning.unreadable.isEmpty else {
            if !records.isEmpty { _ = write(records) }
            return false
        }
        let tombstones = index.withLock { $0.tombstones.filter { $0.value.record <= end }.mapValues(\.kind) }
        for (name, kind) in tombstones.sorted(by: { $0.key < $1.key }) {
            records.append(SharedRecord(replica: Incarnation(rawValue: 0), content: .tombstone(name, kind)))
        }
        let notes = index.withLock { $0.notes.filter { $0.value.record <= end }.mapValues(\.value) }
        records += Self.records(ofNotes: notes)
        // Not in one write with the purge: on a full disk that would come first, and readers must know of the copies.
        guard isWritten(write(records)) else { return false }
        cleaning.end = nil
        do { try purge(through: end) } catch {
            note(RaftError(error, or: .storage))
            return false
        }
        return true
    }

    private func isWritten(_ outcome: QueueingLogStore.Outcome) -> Bool {
        if case .success = outcome { true } else { false }
    }

    /// Decides whether to free a segment, and returns its last record.
    private func begin() -> LogIndex? {
        if log.canRemoveDamage { return beginOldest() }
        let hasGrown = cleaning.checkedSegment != log.newestSegment
        guard hasGrown || cleaning.isAboveLimit && cleaning.hasFreed else { return nil }
        let (live, filled) = (index.withLock { $0.liveBytes }, log.filledBytes)
        // With less than twice the live bytes, cleaning would copy more than it frees.
        guard filled > 2 * live, filled > cleaning.maximumBytes || cleaning.isUrgent else {
            (cleaning.checkedSegment, cleaning.isUrgent) = (log.newestSegment, false)
            (cleaning.isAboveLimit, cleaning.hasFreed) = (filled > cleaning.maximumBytes, false)
            if hasGrown, live > cleaning.maximumBytes / 4 { askForSnapshots(freeing: live / 2) }
            return nil
        }
        return beginOldest()
    }

    private func beginOldest() -> LogIndex? {
        cleaning.end = log.endOfOldestSegment
        cleaning.replicas = index.withLock { $0.replicas.keys.sorted { $0.rawValue < $1.rawValue } }
        return cleaning.end
    }

    private func askForSnapshots(freeing wanted: Int) {
        let sizes = index.withLock { $0.replicas.map { (replica: $0.key, byteCount: $0.value.byteCount) } }
        var (largest, left): ([(replica: Incarnation, byteCount: Int)], Int) = ([], wanted)
        for size in sizes.sorted(by: { ($0.byteCount, $0.replica.rawValue) > ($1.byteCount, $1.replica.rawValue) })
        where left > 0 {
            largest.append(size)
            left -= size.byteCount
        }
        if let events { loop.post(Block { [largest] in events.crowded(largest) }) }
    }

    /// Returns the next copy of a replica's entries in records through `end`, then its header if that is there; otherwise nil.
    ///
    /// - Parameter previous: the last copy of this step, which the index does not know yet.
    private func copy(of replica: Incarnation, through end: LogIndex, after previous: SharedRecord?) throws
        -> SharedRecord?
    {
        let copied = previous.flatMap { $0.replica == replica ? $0.entries?.lastIndex : nil } ?? 0
        let (spans, header, isHeaderOld) = index.withLock { index -> ([SharedIndex.Span], ReplicaHeader?, Bool) in
            guard let found = index.replicas[replica] else { return ([], nil, false) }
            var (spans, byteCount): ([SharedIndex.Span], Int) = ([], 0)
            // A truncation can leave a span whose entries are all purged.
            let first = max(copied, found.header?.purged.index ?? 0).next
            for span in found.spans[found.position(of: first)...].drop(while: { $0.record > end }) {
                byteCount += Int(span.byteCount)
                guard span.record <= end, spans.isEmpty || byteCount <= Self.maximumRecordBytes else { break }
                // A damaged replica has gaps.
                if let before = spans.last, span.first != before.last.next { break }
                spans.append(span)
            }
            return (spans, found.header, found.headerRecord <= end)
        }
        guard let header else { return nil }
        guard let last = spans.last?.last else {
            return isHeaderOld ? SharedRecord(replica: replica, content: .header(header)) : nil
        }
        do {
            let batch = try read(spans, of: replica, from: header.purged.index.next, through: last, maximumBytes: .max)
            return SharedRecord(replica: replica, content: .copy(batch))
        } catch {
            guard log.damage != nil, let lost = unreadableSpans(of: replica, through: end).last else { throw error }
            cleaning.unreadable[replica] = lost.last
            return nil
        }
    }
}
