internal import Raft

/// The rows of all timers, in the order in which they fire. After a copy, a change copies only the page that it touches.
struct TimerQueue: Sendable {
    /// Invariant: none is empty.
    private(set) var pages: [TimerPage] = []
    private(set) var count = 0
    /// The number of timers that wait for an operator.
    private(set) var heldCount = 0
    /// The number of leases, by their ``LeaseClock/rank(of:)``. None is 0.
    private(set) var leaseCounts: [Int: Int] = [:]
    /// A digest of the due times, owners and leases, which no change of the program's types affects.
    private(set) var scheduleDigest: UInt64 = 0
    /// The mean size of a row in the last snapshot. All copies share it.
    private let savedRowSize = Locked(TimerRow.headerSize)

    var first: TimerRow.Place? { pages.first?.start }
    var rows: some Sequence<TimerRow> { pages.lazy.flatMap(\.rows) }
    var meanSavedSize: Int { savedRowSize.withLock { $0 } }

    var heldRows: [TimerRow] {
        guard heldCount > 0 else { return [] }
        let first = page(for: TimerRow.Place(due: .trapped, number: 0))
        return pages[first...].flatMap { $0.rows.filter(\.place.due.isHeld) }
    }

    /// At most `limit` rows, at equal distances.
    func sample(limit: Int) -> [TimerRow] {
        let step = (count + limit - 1) / limit
        var sample: [TimerRow] = []
        var next = 0
        for page in pages {
            while next < page.count {
                sample.append(page.rows[next])
                next += step
            }
            next -= page.count
        }
        return sample
    }

    subscript(place: TimerRow.Place) -> TimerRow? {
        guard !pages.isEmpty else { return nil }
        let rows = pages[page(for: place)].rows
        return rows.position(of: place).map { rows[$0] }
    }

    private func page(for place: TimerRow.Place) -> Int {
        max(firstOffset(below: pages.count) { place < pages[$0].start } - 1, 0)
    }

    // MARK: Changes

    mutating func insert(_ row: TimerRow) {
        tally(row, times: 1)
        guard !pages.isEmpty else { return pages.append(TimerPage([row])) }
        let at = page(for: row.place)
        let isLatest = pages[at].change { rows in
            let position = rows.count(before: row.place)
            rows.insert(row, at: position)
            return position == rows.count - 1
        }
        guard pages[at].count > TimerPage.capacity else { return }
        // Timers with one delay are added at the end, and leave full pages behind.
        let cut = isLatest && at == pages.count - 1 ? TimerPage.capacity : TimerPage.capacity / 2
        let rows = pages[at].rows
        pages[at] = TimerPage(Array(rows[..<cut]))
        pages.insert(TimerPage(Array(rows[cut...])), at: at + 1)
    }

    @discardableResult
    mutating func remove(at place: TimerRow.Place) -> TimerRow? {
        guard !pages.isEmpty else { return nil }
        let at = page(for: place)
        let removed = pages[at].change { rows in rows.position(of: place).map { rows.remove(at: $0) } }
        guard let removed else { return nil }
        tally(removed, times: -1)
        if pages[at].count == 0 {
            pages.remove(at: at)
        } else {
            mergeIfSparse(at)
        }
        mergeIfSparse(at - 1)
        return removed
    }

    /// Joins a page with the next one, if both together are at most half full.
    private mutating func mergeIfSparse(_ at: Int) {
        guard at >= 0, at + 1 < pages.count else { return }
        guard pages[at].count + pages[at + 1].count <= TimerPage.capacity / 2 else { return }
        let next = pages.remove(at: at + 1)
        pages[at] = TimerPage(pages[at].rows + next.rows)
    }

    private mutating func tally(_ row: TimerRow, times: Int) {
        count += times
        if row.place.due.isHeld { heldCount += times }
        var term = StableHash.mix(UInt64(bitPattern: row.place.due.nanoseconds), row.owner)
        if row.lease > 0 {
            term = StableHash.mix(term, UInt64(row.lease))
            let rank = LeaseClock.rank(of: row.lease)
            let leaseCount = leaseCounts[rank, default: 0] + times
            leaseCounts[rank] = leaseCount == 0 ? nil : leaseCount
        }
        scheduleDigest &+= term &* UInt64(truncatingIfNeeded: times)
    }

    // MARK: Snapshots and digests

    /// The bytes of all rows, page by page.
    func encoded(as type: (some Codable & Sendable).Type) throws -> [ArraySlice<UInt8>] {
        let parts = try pages.map { try $0.bytes(of: type)[...] }
        noteSaved(byteCount: parts.reduce(0) { $0 + $1.count })
        return parts
    }

    /// A digest of all timers, their times and their order. `spend` is as for ``TimerPage/digest(of:spend:)``.
    func digest(of type: (some Codable & Sendable).Type, spend: (Int) throws -> Void) throws -> UInt64 {
        var digest = TimerPage.Digest()
        for page in pages { digest.append(try page.digest(of: type, spend: spend)) }
        return digest.value
    }

    private func noteSaved(byteCount: Int) { savedRowSize.withLock { $0 = byteCount / max(count, 1) } }
}

extension TimerQueue {
    /// Numbers the rows from 0, and decodes no timer.
    init(decoding bytes: ArraySlice<UInt8>) throws(RaftError) {
        var reader = ByteReader(bytes, of: "saved timers")
        var latest = LeaderTime(nanoseconds: .min)
        while !reader.rest.isEmpty {
            var rows: [TimerRow] = []
            while rows.count < TimerPage.capacity, !reader.rest.isEmpty {
                let row = try TimerRow(from: &reader, number: UInt64(count))
                guard row.place.due >= latest else { throw RaftError(.corrupt, "saved timers: they are out of order") }
                latest = row.place.due
                tally(row, times: 1)
                rows.append(row)
            }
            pages.append(TimerPage(saved: rows))
        }
        noteSaved(byteCount: bytes.count)
    }
}

extension [TimerRow] {
    fileprivate func count(before place: TimerRow.Place) -> Int {
        firstOffset(below: count) { self[$0].place >= place }
    }

    fileprivate func position(of place: TimerRow.Place) -> Int? {
        let at = count(before: place)
        return at < count && self[at].place == place ? at : nil
    }
}
