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
        let table = writer.transaction.table(writer.transaction.databases.values)
        try keys.withUnsafeBytes { keys in
            try withUnsafeTemporaryAllocation(of: raft_bytes.self, capacity: Self.groupCount) { group in
                var (count, start) = (0, next > 0 ? ends[next - 1] : 0)
                for end in ends[next...].prefix(Self.groupCount) where end > start {
                    group[count] = raft_bytes(start: keys.baseAddress! + start, size: end - start)
                    (count, start) = (count + 1, end)
                }
                try table.pages.require { raft_pages_look_ahead($0, table.database, group.baseAddress, UInt32(count)) }
                Self.loadRecords(group.prefix(count), writer.files)
            }
        }
    }

    /// Finds all addresses first: the processor overlaps only loads that follow each other closely.
    private static func loadRecords(_ values: Slice<UnsafeMutableBufferPointer<raft_bytes>>, _ files: RecordFiles) {
        withUnsafeTemporaryAllocation(of: (record: Bytes, hint: Bytes).self, capacity: groupCount) { places in
            var count = 0
            for value in values where value.size >= Location.size {
                places[count] = files.memory(of: Location(Bytes(start: value.start, count: value.size)))
                count += 1
            }
            for (record, hint) in places.prefix(count) {
                record.prefetch()
                hint.prefetch()
            }
        }
    }
}
