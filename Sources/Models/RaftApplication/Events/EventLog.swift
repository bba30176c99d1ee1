internal import Raft

/// The latest events of an application, in pages of bytes. After a copy, an append copies only the last page. Pure.
///
/// No command can see which events are still kept, so replicas may differ in that.
struct EventLog: Sendable {
    /// Where a reader's position is.
    enum Place {
        /// The events after it are kept, if there are any.
        case kept
        case dropped
        /// This replica lags, or the position is of another history.
        case beyondEnd
        case otherHistory
    }

    private struct Page {
        /// The position before its first event.
        let start: EventPosition
        var bytes: [UInt8] = []
        /// Where each ``EventRecord`` ends.
        var ends: [Int] = []

        var byteCount: Int { bytes.count + ends.count * MemoryLayout<Int>.size }

        func offset(after number: UInt64) -> Int { number == start.number ? 0 : ends[Int(number - start.number) - 1] }

        func position(_ number: UInt64) -> EventPosition? {
            guard number > start.number else { return start }
            var reader = ByteReader(bytes[offset(after: number - 1)...], of: "event")
            return try? EventPosition(from: &reader)
        }
    }

    private static let pageBytes = 32 << 10

    /// Invariant: each page starts where the one before ends, and `last` follows them.
    private var full: [Page] = []
    private var last = Page(start: .start)
    private var fullByteCount = 0
    private(set) var end = EventPosition.start

    var start: EventPosition { full.first?.start ?? last.start }
    var byteCount: Int { fullByteCount + last.byteCount }

    /// Appends the event that follows ``end``, and drops whole pages above the limit. The newest event always stays.
    mutating func append(_ record: EventRecord, limit: Int) {
        if !last.ends.isEmpty, last.byteCount + record.value.count > min(Self.pageBytes, limit / 8) {
            // An array that has grown may be half empty.
            last.bytes = last.bytes.withUnsafeBufferPointer { Array($0) }
            fullByteCount += last.byteCount
            full.append(exchange(&last, with: Page(start: end)))
        }
        record.put(into: &last.bytes)
        last.ends.append(last.bytes.count)
        end = record.position
        while byteCount > limit, !full.isEmpty { fullByteCount -= full.removeFirst().byteCount }
    }

    // MARK: Reading

    func place(of position: EventPosition) -> Place {
        guard position.number <= end.number else { return .beyondEnd }
        guard position.number >= start.number else { return .dropped }
        return page(pageNumber(after: position)).position(position.number) == position ? .kept : .otherHistory
    }

    /// The records after a position that is ``Place/kept``: the rest of its page, and further pages within the limit.
    func records(after position: EventPosition, limit: Int) -> EncodedEventPage {
        var at = pageNumber(after: position)
        var records = page(at).bytes[page(at).offset(after: position.number)...]
        while at < full.count, records.count + page(at + 1).bytes.count <= limit {
            at += 1
            records += page(at).bytes
        }
        return EncodedEventPage(position: at < full.count ? page(at + 1).start : end, bytes: records)
    }

    private func page(_ number: Int) -> Page { number < full.count ? full[number] : last }

    private func pageNumber(after position: EventPosition) -> Int {
        firstOffset(below: full.count) { position.number < page($0 + 1).start.number }
    }

    // MARK: Snapshots

    /// The position before the first record, and then all records.
    var encoded: [ArraySlice<UInt8>] {
        var front: [UInt8] = []
        start.put(into: &front)
        return [front[...]] + (full + [last]).map { $0.bytes[...] }
    }
}

extension EventLog {
    init(decoding bytes: ArraySlice<UInt8>, limit: Int) throws(RaftError) {
        var reader = ByteReader(bytes, of: "saved events")
        self.init()
        end = try EventPosition(from: &reader)
        last = Page(start: end)
        guard !reader.rest.isEmpty else { throw RaftError(.corrupt, "saved events: there is none") }
        while !reader.rest.isEmpty {
            let record = try EventRecord(from: &reader)
            guard end.number < .max >> 1, record.position.number == end.number + 1 else {
                throw RaftError(.corrupt, "saved events: \(record.position) does not follow \(end)")
            }
            append(record, limit: limit)
        }
    }
}
