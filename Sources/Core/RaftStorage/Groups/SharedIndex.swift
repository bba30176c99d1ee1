internal import DequeModule
internal import Raft

/// What the durable records of a ``SharedLog`` add up to, and where each replica's entries are.
///
/// A start replays the records that are left. The oldest ones are gone, so it may see a replica's later records before its
/// header, and its later entries before the copies of its earlier ones.
struct SharedIndex {
    /// Consecutive entries in one record.
    struct Span {
        let first: LogIndex
        var count: UInt32
        let byteCount: UInt32
        let record: LogIndex

        var last: LogIndex { first.advanced(by: Int(count) - 1) }
    }

    final class Replica {
        /// Nil while a start has not reached one.
        var header: ReplicaHeader?
        var headerRecord = LogIndex.zero
        /// In the order of their entries.
        var spans: Deque<Span> = []
        var byteCount = 0

        /// The position of the first span that ends at `index` or later.
        func position(of index: LogIndex) -> Int {
            var (low, high) = (0, spans.count)
            while low < high {
                let middle = (low + high) / 2
                if spans[middle].last < index { low = middle + 1 } else { high = middle }
            }
            return low
        }

        /// The first and the last entry of the log that no span holds; nil if there is none.
        var missing: ClosedRange<LogIndex>? {
            guard let header else { return nil }
            var (next, found): (LogIndex, ClosedRange<LogIndex>?) = (header.purged.index.next, nil)
            for span in spans {
                if span.first > next { found = (found?.lowerBound ?? next)...span.first.previous }
                next = max(next, span.last.next)
            }
            return next > header.last.index ? found : (found?.lowerBound ?? next)...header.last.index
        }

        func replace(_ positions: Range<Int>, with span: Span? = nil) {
            for position in positions { byteCount -= Int(spans[position].byteCount) }
            spans.removeSubrange(positions)
            if let span {
                spans.insert(span, at: positions.lowerBound)
                byteCount += Int(span.byteCount)
            } else if spans.isEmpty {
                spans = []
            }
        }
    }

    /// What a header or a tombstone takes, roughly.
    private static let fixedBytes = 512
    /// The bytes of a record besides its entries.
    private static let recordBytes = EntryFormat.headerSize + 9

    private(set) var replicas: [Incarnation: Replica] = [:]
    private(set) var tombstones: [String: (kind: Tombstone, record: LogIndex)] = [:]
    private(set) var notes: [String: (value: [UInt8], record: LogIndex)] = [:]
    private var noteBytes = 0
    /// The last record about a replica.
    private(set) var position = LogIndex.zero

    /// The size of the records that are still needed.
    var liveBytes: Int {
        replicas.values.reduce(tombstones.count * 64 + noteBytes) { $0 + $1.byteCount + Self.fixedBytes }
    }

    mutating func apply(_ record: SharedRecord, at number: LogIndex) {
        if case .note(let key, let value) = record.content {
            func size(_ value: [UInt8]) -> Int {
                value.isEmpty ? 0 : Self.recordBytes + 8 + key.utf8.count + value.count
            }
            noteBytes += size(value) - size(notes[key]?.value ?? [])
            notes[key] = value.isEmpty ? nil : (value, number)
            return
        }
        position = number
        if case .tombstone(let name, let kind) = record.content {
            replicas[record.replica] = nil
            apply(SharedRecord(replica: record.replica, content: .note(Self.damageKey(record.replica), [])), at: number)
            tombstones[name] = (kind, number)
            return
        }
        let replica = replicas[record.replica] ?? add(record.replica)
        func span(_ batch: EntryBatch) -> Span {
            Span(
                first: batch.firstIndex, count: UInt32(batch.count),
                byteCount: UInt32(clamping: batch.byteCount + Self.recordBytes), record: number)
        }
        switch record.content {
        case .header(let header):
            (replica.header, replica.headerRecord) = (header, number)
            tombstones[header.name] = nil
        case .operation(.append(let batch)):
            replica.spans.append(span(batch))
            replica.byteCount += batch.byteCount + Self.recordBytes
            replica.header?.append(batch)
        case .copy(let batch):
            let start = replica.position(of: batch.firstIndex)
            let end = replica.spans[start...].firstIndex { $0.first > batch.lastIndex } ?? replica.spans.count
            replica.replace(start..<end, with: span(batch))
        case .operation(.truncate(let id)):
            var start = replica.position(of: id.index.next)
            if start < replica.spans.count, case let first = replica.spans[start].first, first <= id.index {
                replica.spans[start].count = UInt32(id.index.distance(above: first) + 1)
                start += 1
            }
            replica.replace(start..<replica.spans.count)
            replica.header?.truncate(through: id)
        case .operation(.purge(let id)):
            replica.replace(0..<replica.position(of: id.index.next))
            replica.header?.purge(through: id)
        case .operation(.reset(let id)):
            replica.replace(0..<replica.spans.count)
            replica.header?.reset(to: id)
        case .operation(.hardState(let state)): replica.header?.hardState = state
        case .peer(let node, let incarnation): replica.header?.peers[node] = incarnation
        case .tombstone, .note: break
        }
    }

    private mutating func add(_ incarnation: Incarnation) -> Replica {
        let replica = Replica()
        replicas[incarnation] = replica
        return replica
    }

    static let damagePrefix = "damaged "
    /// The key of the note that marks a replica as damaged. The replica's tombstone removes it.
    static func damageKey(_ replica: Incarnation) -> String { "\(damagePrefix)\(replica)" }
    func isDamaged(_ replica: Incarnation) -> Bool { notes[Self.damageKey(replica)] != nil }

    /// What is missing after a replay; nil if every replica is whole, or known to be damaged.
    func gap(except damaged: Set<Incarnation>) -> String? {
        for (incarnation, replica) in replicas.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
            guard let header = replica.header else { return "replica \(incarnation) has records, but no header" }
            if damaged.contains(incarnation) || isDamaged(incarnation) { continue }
            var next = header.purged.index.next
            for span in replica.spans where span.first <= next { next = max(next, span.last.next) }
            guard next == header.last.index.next else {
                return "the log of group \(header.name) ends at \(header.last), but its entries at \(next.previous)"
            }
        }
        return nil
    }
}

extension ReplicaHeader {
    fileprivate mutating func append(_ batch: EntryBatch) {
        last = batch.last
        if termStarts.last?.term != last.term {
            for position in 0..<batch.count where termStarts.last?.term != batch[position].id.term {
                termStarts.append(batch[position].id)
            }
        }
        for entry in batch.configurations { configurations.append((entry.id, Array(entry.payload))) }
    }

    func id(at index: LogIndex) -> LogID {
        LogID(term: (termStarts.last { $0.index <= index } ?? purged).term, index: index)
    }

    mutating func truncate(through id: LogID) {
        last = id
        termStarts.removeAll { $0.index > id.index }
        configurations.removeAll { $0.id.index > id.index }
    }

    fileprivate mutating func purge(through id: LogID) {
        guard id.index > purged.index else { return }
        purged = id
        termStarts.removeAll { $0.index <= id.index }
        if last.index > id.index, termStarts.first?.index != id.index.next {
            termStarts.insert(LogID(term: id.term, index: id.index.next), at: 0)
        }
        configurations.removeAll { $0.id.index <= id.index }
    }

    fileprivate mutating func reset(to id: LogID) { (purged, last, termStarts, configurations) = (id, id, [], []) }
}
