/// The locations of recently replaced keys, whose rows in the index are out of date. See ``LocationJournal``.
///
/// It is a hash table, and a value: a reader on another thread keeps a copy, and the writer then copies only the shards
/// that it changes. A bucket is verified before it is used, like a page of the index, because a lost entry would bring an
/// older value back.
struct RecentLocations {
    /// The result of a search. It is valid until the next change.
    struct Slot {
        /// Nil if the key has no entry.
        let location: Location?
        fileprivate let home: Home
        /// The place of the entry in its bucket. Without an entry it is empty, at the end of the bucket.
        fileprivate let range: Range<Int>

        /// Clients can choose keys that share a bucket. The limit keeps such keys from making searches slow.
        var hasRoom: Bool { range.upperBound < 2048 }
    }

    fileprivate struct Home {
        let shard: Int
        let bucket: Int
    }

    private struct Bucket {
        var end: UInt32 = 0
        var checksum: UInt32 = 0
    }

    private struct Shard {
        static let bucketCount = 128

        /// The entries of one bucket after another. Each is an encoded ``KeyLocation``.
        var entries: [UInt8] = []
        var buckets = [Bucket](repeating: Bucket(), count: bucketCount)

        @inline(__always)
        func start(of bucket: Int) -> Int { bucket == 0 ? 0 : Int(buckets[bucket - 1].end) }

        /// Valid until the next change.
        @inline(__always)
        func bytes(of bucket: Int) -> Bytes {
            let range = start(of: bucket)..<Int(buckets[bucket].end)
            return entries.withUnsafeBytes { Bytes(rebasing: $0[range]) }
        }

        mutating func replace(_ range: Range<Int>, in bucket: Int, with new: Bytes) {
            let start = start(of: bucket) + range.lowerBound
            let growth = new.count - range.count
            if growth == 0 {
                entries.withUnsafeMutableBytes {
                    UnsafeMutableRawBufferPointer(rebasing: $0[start...]).copyMemory(from: new)
                }
            } else {
                entries.replaceSubrange(start..<start + range.count, with: new)
                for later in bucket..<Self.bucketCount { buckets[later].end = UInt32(Int(buckets[later].end) + growth) }
                // This frees the memory.
                if entries.isEmpty { entries = [] }
            }
            buckets[bucket].checksum = bytes(of: bucket).checksum()
        }
    }

    private var shards: [Shard]
    private let alarm: DamageAlarm
    private(set) var count = 0

    var isEmpty: Bool { count == 0 }

    init(shardCount: Int, _ alarm: DamageAlarm) {
        shards = Array(repeating: Shard(), count: shardCount)
        self.alarm = alarm
    }

    /// Nil if the index is right about this key.
    @inline(__always)
    func location(of key: Bytes) throws -> Location? { isEmpty ? nil : try slot(of: key).location }

    func slot(of key: Bytes) throws -> Slot {
        let home = home(of: key)
        let bytes = shards[home.shard].bytes(of: home.bucket)
        guard bytes.checksum() == shards[home.shard].buckets[home.bucket].checksum else {
            throw alarm.raise("the locations of recent keys have changed in memory")
        }
        return Self.search(key, in: bytes, at: home)
    }

    mutating func set(_ entry: KeyLocation, at slot: Slot) {
        if slot.location == nil { count += 1 }
        entry.withBytes { shards[slot.home.shard].replace(slot.range, in: slot.home.bucket, with: $0) }
    }

    mutating func remove(at slot: Slot) {
        guard slot.location != nil else { return }
        count -= 1
        shards[slot.home.shard].replace(slot.range, in: slot.home.bucket, with: Bytes(start: nil, count: 0))
    }

    @inline(__always)
    private func home(of key: Bytes) -> Home {
        let hash = StateSum.mixed(UInt64(key.checksum()))
        let shard = hash.multipliedFullWidth(by: UInt64(shards.count)).high
        return Home(shard: Int(shard), bucket: Int(hash % UInt64(Shard.bucketCount)))
    }

    private static func search(_ key: Bytes, in bytes: Bytes, at home: Home) -> Slot {
        var reader = KeyLocation.Reader(bytes)
        while let entry = reader.next() {
            guard entry.key.compare(key) == 0 else { continue }
            return Slot(location: entry.location, home: home, range: reader.offset - entry.byteCount..<reader.offset)
        }
        return Slot(location: nil, home: home, range: bytes.count..<bytes.count)
    }

    // MARK: Looking ahead

    /// Begins to load what ``prefetchEntries(near:)`` reads.
    func prefetchBucket(of key: Bytes) {
        let home = home(of: key)
        shards[home.shard].buckets.withUnsafeBytes {
            Bytes(rebasing: $0.dropFirst(home.bucket * MemoryLayout<Bucket>.stride).prefix(1)).prefetch()
        }
    }

    func prefetchEntries(near key: Bytes) {
        let home = home(of: key)
        let bytes = shards[home.shard].bytes(of: home.bucket)
        bytes.prefetch()
        Bytes(rebasing: bytes.suffix(1)).prefetch()
    }

    /// Like ``location(of:)``, but not verified. No result may depend on it.
    func likelyLocation(of key: Bytes) -> Location? {
        guard !isEmpty else { return nil }
        let home = home(of: key)
        return Self.search(key, in: shards[home.shard].bytes(of: home.bucket), at: home).location
    }
}
