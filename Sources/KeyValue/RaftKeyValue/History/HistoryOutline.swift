internal import Raft
internal import RaftKeyValueModel

/// Remembers the keys of the newest part of the history, without their values.
///
/// Each page of a list at a past revision must know which keys have changed since. A row of the history can be verified
/// only with its values, so it is read once for all pages and lists. Nothing is kept until a past revision is read.
final class HistoryOutline: Sendable {
    enum Kind {
        /// The changes that have set a key.
        case puts
        /// The changes that have replaced or deleted a state of a key.
        case replacements
    }

    /// The keys of successive revisions.
    private struct Part {
        let after: UInt64
        let through: UInt64
        var keys: [UInt8] = []
        /// With the end of each key in `keys`.
        var items: [(position: ChangePosition, end: Int)] = []

        var byteCount: Int { keys.count + 24 * items.count + 128 }
    }

    private struct Known {
        /// In order, without gaps.
        var parts: [Part] = []
        /// What follows an earlier revision than this one does not fit.
        var first: UInt64 = 0
    }

    private let kind: Kind
    private let maximumBytes: Int
    private let known = Locked(Known())
    /// Looking at a key here takes about as long as copying this many bytes.
    private static let itemBytes = 8

    init(_ kind: Kind, maximumBytes: Int = 16 << 20) {
        self.kind = kind
        self.maximumBytes = maximumBytes
    }

    /// Calls `body` with each key of a range that has changed after a revision, in the order of the changes.
    ///
    /// - Returns: false, without any call, if too much has changed to remember it.
    func forEach(
        after revision: UInt64, in range: KeyRange, _ state: StateReader, _ body: (Bytes, ChangePosition) -> Void
    ) throws -> Bool {
        guard let parts = try parts(after: revision, state) else { return false }
        try range.from.withUnsafeBytes { from in
            try (range.upTo ?? []).withUnsafeBytes { upTo in
                for part in parts where part.through > revision {
                    let first = part.items.lastIndex { $0.position.revision <= revision }.map { $0 + 1 } ?? 0
                    try state.budget?.charge(Self.itemBytes * (part.items.count - first))
                    part.keys.withUnsafeBytes { keys in
                        var start = first > 0 ? part.items[first - 1].end : 0
                        // A reader of a newer state may have added the part.
                        for (position, end) in part.items[first...] where position.revision <= state.current {
                            let key = Bytes(rebasing: keys[start..<end])
                            start = end
                            if key.compare(from) >= 0, range.upTo == nil || key.compare(upTo) < 0 {
                                body(key, position)
                            }
                        }
                    }
                }
            }
        }
        return true
    }

    /// Reads what is missing outside the lock, so that commands never wait for a long read.
    private func parts(after revision: UInt64, _ state: StateReader) throws -> [Part]? {
        guard revision < state.current else { return [] }
        guard var parts = known.withLock({ revision >= $0.first ? $0.parts : nil }) else { return nil }
        var (start, end) = (parts.first?.after ?? revision, parts.last?.through ?? revision)
        if start <= revision, end >= state.current { return parts }
        if end < revision || start > state.current { (parts, start, end) = ([], revision, revision) }
        if revision < start { parts.insert(try read(Part(after: revision, through: start), state), at: 0) }
        if end < state.current { parts.append(try read(Part(after: end, through: state.current), state)) }
        var (byteCount, dropCount) = (parts.reduce(0) { $0 + $1.byteCount }, 0)
        for part in parts {
            guard byteCount > maximumBytes || part.through <= state.compacted else { break }
            byteCount -= part.byteCount
            dropCount += 1
        }
        // A part that begins earlier may fit without its beginning.
        let lacking = parts.prefix(dropCount).first { $0.through > revision }
        parts.removeFirst(dropCount)
        known.withLock { [parts] known in
            known.parts = parts
            if lacking?.after == revision { known.first = max(known.first, revision + 1) }
        }
        return lacking == nil ? parts : nil
    }

    /// Fills a part. Stops early if it becomes too large to keep.
    private func read(_ empty: Part, _ state: StateReader) throws -> Part {
        var part = empty
        let rows = kind == .puts ? state.transaction.changes : state.transaction.previous
        try rows.forEach(from: ChangePosition(revision: part.after)) { row in
            try state.budget?.charge(row.count / 8)
            var rest = row
            while !rest.isEmpty {
                let (position, key) = try take(&rest, state.transaction.source.alarm)
                guard position.revision <= part.through else { return false }
                guard let key, position.revision > part.after else { continue }
                part.keys += key
                part.items.append((position, part.keys.count))
            }
            return part.byteCount <= maximumBytes
        }
        return part
    }

    /// Removes the first item of a row. The key is nil if the item is of another kind.
    private func take(_ rest: inout Bytes, _ alarm: DamageAlarm) throws -> (ChangePosition, key: Bytes?) {
        guard kind == .puts else {
            let previous = try StoredPrevious.take(&rest)
            return (previous.position, previous.key)
        }
        guard let record = ChangeRecord(rest) else { throw alarm.raise("a change is longer than its row") }
        let position = ChangePosition(revision: rest.number(at: 0), ordinal: rest.number(at: 8))
        rest = Bytes(rebasing: rest.dropFirst(record.byteCount))
        return (position, record.stored == nil ? nil : record.key)
    }
}
