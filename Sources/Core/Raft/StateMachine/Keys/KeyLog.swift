internal import HeapModule

/// The records of idempotency keys, in pages of bytes. A record is appended once, and never moves or changes.
///
/// The records of a page expire in their order, so they leave it from the front. A record that expires before the one
/// ahead of it, as after the lifetime was lowered, begins a new page.
package struct KeyLog: Sendable {
    /// The number of bytes that were appended before a record.
    typealias Position = Int

    private struct Page {
        let start: Position
        var bytes: [UInt8] = []
        var recordCount = 0
        var expiredByteCount = 0
        var latestExpiry: LeaderTime

        var end: Position { start + bytes.count }
        /// Large records share a page too, and so its overhead.
        var isFull: Bool { bytes.count >= 32 << 10 && recordCount >= 16 || bytes.count >= 1 << 20 }

        /// Nil at the end of the page.
        func record(at offset: Int) -> KeyRecord? {
            guard offset < bytes.count else { return nil }
            var reader = ByteReader(bytes[offset...], of: "idempotency key")
            return try? KeyRecord(from: &reader)
        }
    }

    private struct Expiry: Comparable {
        let time: LeaderTime
        let position: Position

        static func < (a: Expiry, b: Expiry) -> Bool { a.time == b.time ? a.position < b.position : a.time < b.time }
    }

    /// In the order of their positions. Invariant: each has a record that has not expired.
    private var pages: [Page] = []
    /// For each page, its first record.
    private var expiries = Heap<Expiry>()
    package private(set) var count = 0
    /// The size of all pages.
    package private(set) var byteCount = 0
    /// For comparing replicas.
    package private(set) var digest: UInt64 = 0

    package var nextExpiry: LeaderTime? { expiries.min?.time }
    /// The bytes of all records, page by page.
    package var encoded: [ArraySlice<UInt8>] { pages.map { $0.bytes[$0.expiredByteCount...] } }

    /// - Parameter position: That of a record which has not been removed.
    subscript(position: Position) -> KeyRecord? {
        let page = pages[page(of: position)]
        return page.record(at: position - page.start)
    }

    mutating func append(_ record: KeyRecord) -> Position {
        let position = pages.last?.end ?? 0
        let fitsLastPage = pages.last.map { !$0.isFull && $0.latestExpiry <= record.expiry } ?? false
        if !fitsLastPage {
            trimLastPage()
            pages.append(Page(start: position, latestExpiry: record.expiry))
            expiries.insert(Expiry(time: record.expiry, position: position))
        }
        let last = pages.count - 1
        record.encode(into: &pages[last].bytes)
        pages[last].recordCount += 1
        pages[last].latestExpiry = record.expiry
        byteCount += record.byteCount
        tally(record, times: 1)
        return position
    }

    /// Removes the record that expires first, if it has expired, and returns it.
    mutating func removeExpired(at now: LeaderTime) -> KeyRecord? {
        guard let first = expiries.min, first.time <= now, let record = self[first.position] else { return nil }
        let at = page(of: first.position)
        pages[at].expiredByteCount += record.byteCount
        if let next = pages[at].record(at: pages[at].expiredByteCount) {
            expiries.replaceMin(with: Expiry(time: next.expiry, position: first.position + record.byteCount))
        } else {
            _ = expiries.removeMin()
            byteCount -= pages.remove(at: at).bytes.count
        }
        tally(record, times: -1)
        return record
    }

    private func page(of position: Position) -> Int { firstOffset(below: pages.count) { position < pages[$0].end } }

    /// An array that has grown may be half empty.
    private mutating func trimLastPage() {
        guard let last = pages.indices.last else { return }
        pages[last].bytes = pages[last].bytes.withUnsafeBufferPointer { Array($0) }
    }

    private mutating func tally(_ record: KeyRecord, times: Int) {
        count += times
        digest &+= record.digest &* UInt64(truncatingIfNeeded: times)
    }
}
