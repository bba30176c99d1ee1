internal import Raft
internal import RaftKeyValueModel

/// The list of everything that a snapshot holds, in order. One thread at a time uses it.
final class SnapshotPlan: @unchecked Sendable {
    // @unchecked: its view fills it under a lock, and then only the writer of the snapshot reads it.
    /// The kinds of items in the list. Each but `records` is followed by a location.
    private enum Item: UInt8 {
        /// Finished records, after their size.
        case records
        case previousRow
        case changeRow
        /// With the checksum of the key.
        case key
        case end
    }

    private let source: Transaction.Source
    private let compacted: UInt64
    private let remembered: UInt64
    private let sum: StateSum
    private let window: HistoryWindow
    private let list: Spool
    private let takeover: StateTakeover?
    private let refersToHistory: Bool
    private var pastCount: UInt32 = 0
    private var isAtEnd = false
    /// The next items, which were taken from the list together, last first.
    private var upcoming: [Entry] = []
    private var prefetcher = Prefetcher()

    private enum Entry {
        case records([UInt8])
        case stored(Item, Location, keyChecksum: UInt32)
    }

    init(
        _ source: Transaction.Source, _ head: StateHead, _ list: Spool, _ takeover: StateTakeover?
    ) {
        self.source = source
        (compacted, remembered, sum) = (head.compacted, head.remembered, head.sum)
        window = head.window
        self.list = list
        self.takeover = takeover?.moved(by: head.offset)
        var settings: [UInt8] = []
        KeyValueRecord.append(settingsOf: head, offset: self.takeover?.offset ?? head.offset, to: &settings)
        if !settings.isEmpty { upcoming = [.records(settings)] }
        // A new cluster gets no history.
        refersToHistory = takeover == nil
    }

    // MARK: Listing

    /// Lists the state, and checks that the index has all keys and leases that it should have.
    func collect(_ transaction: Transaction) throws {
        var found = StateSum()
        try addRecords { KeyValueRecord.append(compacted: takeover?.compacted ?? compacted, to: &$0) }
        for quota in try transaction.quotas() {
            found += StateSum(quota)
            // A new cluster has other members.
            if takeover == nil { try addRecords { KeyValueRecord.append(quota, to: &$0) } }
        }
        if takeover == nil, window != HistoryWindow() { try addRecords { KeyValueRecord.append(window, to: &$0) } }
        let leases = LeaseReader(transaction: transaction)
        try leases.scan { lease in
            found += StateSum(lease: lease.id)
            try addRecords {
                KeyValueRecord.append(
                    lease: lease.id, milliseconds: lease.milliseconds, isChosen: lease.isChosen,
                    owner: lease.owner, to: &$0)
            }
            return true
        }
        try addRecords { KeyValueRecord.append(remembered: takeover?.compacted ?? remembered, to: &$0) }
        let history = [(Item.previousRow, transaction.databases.previous), (.changeRow, transaction.databases.history)]
        for (item, database) in history where takeover == nil {
            try transaction.table(database).scan { _, value in
                try add(item, Location(value))
                return true
            }
        }
        let cursor = try KeyCursor(transaction)
        while let (key, location) = cursor.current {
            found += StateSum(key: key, at: location)
            try add(.key, location, key.checksum())
            try cursor.next()
        }
        guard found == sum else { throw source.alarm.raise("the index lacks keys or leases") }
        try list.append([Item.end.rawValue])
        try list.rewind()
    }

    private func addRecords(_ encode: (inout [UInt8]) -> Void) throws {
        var records: [UInt8] = []
        encode(&records)
        try list.append([Item.records.rawValue, UInt8(records.count)] + records)
    }

    private func add(_ item: Item, _ location: Location, _ keyChecksum: UInt32 = 0) throws {
        try list.append(CollectionOfOne(item.rawValue))
        try location.withBytes { try list.append($0) }
        try withUnsafeBytes(of: keyChecksum.littleEndian) { try list.append($0) }
    }

    // MARK: Writing

    /// Returns the next records, about `maximumBytes` in total; nil at the end.
    func next(maximumBytes: Int) throws -> [UInt8]? {
        var bytes: [UInt8] = []
        // The last record may exceed `maximumBytes`.
        bytes.reserveCapacity(maximumBytes + maximumBytes / 8)
        while bytes.count < maximumBytes {
            if upcoming.isEmpty { try takeUpcoming() }
            switch upcoming.popLast() {
            case nil: return bytes.isEmpty ? nil : bytes
            case .records(let records): bytes += records
            case .stored(.previousRow, let location, _): try appendPast(source.row(at: location), to: &bytes)
            case .stored(.changeRow, let location, _): try appendChanges(source.row(at: location), to: &bytes)
            case .stored(_, let location, let keyChecksum): try appendKey(at: location, keyChecksum, to: &bytes)
            }
        }
        return bytes
    }

    private func takeUpcoming() throws {
        let prefetches = sum.byteCount >= Prefetcher.leastStateBytes && prefetcher.isNeeded()
        var byteCount = 0
        while upcoming.count < 1024, byteCount < 4 << 20, !isAtEnd {
            let item = try list.take(1) { Item(rawValue: $0[0]) ?? .end }
            switch item {
            case .end: isAtEnd = true
            case .records: upcoming.append(try list.take(try list.take(1) { Int($0[0]) }) { .records(Array($0)) })
            case .previousRow, .changeRow, .key:
                let (location, keyChecksum) = try list.take(Location.size + 4) {
                    (Location($0), $0.number(at: Location.size, as: UInt32.self))
                }
                if prefetches { prefetcher.fetch(location, source) }
                byteCount += Int(location.count)
                upcoming.append(.stored(item, location, keyChecksum: keyChecksum))
            }
        }
        upcoming.reverse()
    }

    private func appendPast(_ row: Bytes, to bytes: inout [UInt8]) throws {
        var rest = row
        while !rest.isEmpty {
            let previous = try StoredPrevious.take(&rest)
            // What was set later is in the history.
            guard previous.position.revision > compacted, previous.stored.revision <= compacted else { continue }
            KeyValueRecord.append(past: previous.stored, of: Array(previous.key), number: pastCount, to: &bytes)
            pastCount &+= 1
        }
    }

    private func appendChanges(_ row: Bytes, to bytes: inout [UInt8]) throws {
        var rest = row
        while !rest.isEmpty {
            guard let record = ChangeRecord(rest) else { throw source.alarm.raise("a change is longer than its row") }
            if rest.number(at: 0) > compacted {
                KeyValueRecord.append(change: Bytes(rebasing: rest.prefix(record.byteCount)), to: &bytes)
            }
            rest = Bytes(rebasing: rest.dropFirst(record.byteCount))
        }
    }

    private func appendKey(at location: Location, _ keyChecksum: UInt32, to bytes: inout [UInt8]) throws {
        let (key, stored) = try source.record(at: location)
        guard key.checksum() == keyChecksum else {
            throw source.alarm.raise("the key at \(location) has a wrong checksum")
        }
        if refersToHistory, stored.revision > compacted {
            return KeyValueRecord.append(
                reference: key, revision: stored.revision, valueCount: stored.value.count, to: &bytes)
        }
        let head = takeover?.renumber(stored.head) ?? stored.head
        KeyValueRecord.append(key: key, head: head, stored.value, to: &bytes)
    }
}
