internal import CLMDB
internal import Raft

/// Brings the pages and records that the next commands of a batch need into the processor's cache.
///
/// A put in a large state mostly waits for memory: for its leaf, and then for its record. Here these waits overlap. No
/// result depends on it.
struct LookAhead {
    /// The keys of the commands, and the end of each.
    private var keys: [UInt8] = []
    private var ends: [Int] = []
    private var next = 0

    /// A smaller state stays in the cache.
    static let leastStateBytes = 1 << 20
    private static let leastCount = 4
    private static let groupCount = Int(raft_ahead_keys)

    init(_ batch: CommandBatch<KeyValueCommand>, _ head: StateHead) {
        guard head.sum.byteCount >= Self.leastStateBytes, case let count = batch.maximumCount, count >= Self.leastCount
        else { return }
        keys.reserveCapacity(32 * count)
        ends.reserveCapacity(count)
        batch.forEachEncodedCommand { bytes in
            let key = StoreCommand.likelyKey(in: bytes)
            if key.count <= LongKeys.prefixBytes { keys += key }
            ends.append(keys.count)
        }
    }

    /// Call this before each command.
    @inline(__always)
    mutating func advance(_ writer: StateWriter) throws {
        if next < ends.count, next % Self.groupCount == 0 { try loadGroup(writer) }
        next += 1
    }

    private func loadGroup(_ writer: StateWriter) throws {
        try withUnsafeTemporaryAllocation(of: Location.self, capacity: Self.groupCount) { locations in
            var count = 0
            try forEachLocation(writer.transaction) { location in
                locations[count] = location
                count += 1
            }
            Self.loadRecords(locations.prefix(count), writer.files)
        }
    }

    /// Finds the keys of the next group, among the recent locations or else in their leaves.
    private func forEachLocation(_ transaction: Transaction, _ body: (Location) -> Void) throws {
        let table = transaction.table(transaction.databases.values)
        let recent = transaction.source.recent
        try keys.withUnsafeBytes { keys in
            if !recent.isEmpty {
                forEachKey(in: keys) { recent.prefetchBucket(of: $0) }
                forEachKey(in: keys) { recent.prefetchEntries(near: $0) }
            }
            try withUnsafeTemporaryAllocation(of: raft_bytes.self, capacity: Self.groupCount) { group in
                var count = 0
                forEachKey(in: keys) { key in
                    if let location = recent.likelyLocation(of: key) { return body(location) }
                    group[count] = raft_bytes(start: key.baseAddress, size: key.count)
                    count += 1
                }
                try table.pages.require { raft_pages_look_ahead($0, table.database, group.baseAddress, UInt32(count)) }
                for value in group.prefix(count) where value.size >= Location.size {
                    body(Location(Bytes(start: value.start, count: value.size)))
                }
            }
        }
    }

    private func forEachKey(in keys: Bytes, _ body: (Bytes) -> Void) {
        var start = next > 0 ? ends[next - 1] : 0
        for end in ends[next...].prefix(Self.groupCount) where end > start {
            body(Bytes(rebasing: keys[start..<end]))
            start = end
        }
    }

    /// Finds all addresses first: the processor overlaps only loads that follow each other closely.
    private static func loadRecords(_ locations: Slice<UnsafeMutableBufferPointer<Location>>, _ files: RecordFiles) {
        withUnsafeTemporaryAllocation(of: (record: Bytes, hint: Bytes).self, capacity: groupCount) { places in
            for (number, location) in locations.enumerated() { places[number] = files.memory(of: location) }
            for (record, hint) in places.prefix(locations.count) {
                record.prefetch()
                hint.prefetch()
            }
        }
    }
}
