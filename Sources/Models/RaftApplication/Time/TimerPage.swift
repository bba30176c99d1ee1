internal import Raft

/// Timers that follow each other, with their bytes and their digest until one of them changes.
///
/// Copies share their contents until one is changed. The thread of snapshots and digests adds its results to the shared
/// contents, which changes no timer. That is why they have a lock.
struct TimerPage: Sendable {
    static let capacity = 128

    /// A polynomial hash of a sequence. It does not depend on where pages begin, which differs between replicas.
    struct Digest {
        private(set) var value: UInt64 = 0
        private var factor: UInt64 = 1

        init() {}

        init(of element: UInt64) {
            value = element
            factor = 0x9E37_79B9_7F4A_7C15
        }

        mutating func append(_ other: Digest) {
            value = value &* other.factor &+ other.value
            factor &*= other.factor
        }
    }

    private struct Contents {
        var rows: [TimerRow]
        var bytes: [UInt8]?
        var digest: Digest?

        /// Gathers the bytes of all rows in one array, so that they keep no older array alive.
        mutating func pack() -> [UInt8] {
            var all: [UInt8] = []
            all.reserveCapacity(rows.reduce(0) { $0 + $1.saved.count })
            for at in rows.indices { all += rows[at].saved }
            var start = 0
            for at in rows.indices {
                let end = start + rows[at].saved.count
                rows[at].saved = all[start..<end]
                start = end
            }
            bytes = all
            return all
        }
    }

    /// About how many values a timer has, in the units of `CodedDigest.cost`.
    private static let costOfDigest = 8

    /// The place of the first row.
    private(set) var start: TimerRow.Place
    private(set) var count: Int
    private var contents: Locked<Contents>

    /// - Parameter rows: At least one, in order.
    init(_ rows: [TimerRow]) {
        start = rows[0].place
        count = rows.count
        contents = Locked(Contents(rows: rows))
    }

    /// The same for rows from a snapshot.
    init(saved rows: [TimerRow]) {
        self.init(rows)
        _ = contents.withLock { $0.pack() }
    }

    var rows: [TimerRow] { contents.withLock { $0.rows } }

    mutating func change<Value>(_ body: (inout [TimerRow]) -> Value) -> Value {
        if !isKnownUniquelyReferenced(&contents) { contents = Locked(Contents(rows: rows)) }
        return contents.withLock { contents in
            contents.bytes = nil
            contents.digest = nil
            let result = body(&contents.rows)
            start = contents.rows.first?.place ?? start
            count = contents.rows.count
            return result
        }
    }

    // The program's code runs outside the lock, so that the replica never waits for it.

    /// Encodes only the timers that no snapshot had before.
    func bytes(of type: (some Codable & Sendable).Type) throws -> [UInt8] {
        if let bytes = contents.withLock({ $0.bytes }) { return bytes }
        var own = contents.withLock { $0 }
        for at in own.rows.indices where own.rows[at].saved.isEmpty { try own.rows[at].encode(as: type) }
        let bytes = own.pack()
        contents.withLock { $0 = own }
        return bytes
    }

    /// - Parameter spend: Hears the cost before the work, and throws to leave it to another thread.
    func digest(of type: (some Codable & Sendable).Type, spend: (Int) throws -> Void) throws -> Digest {
        try spend(1)
        if let digest = contents.withLock({ $0.digest }) { return digest }
        var own = contents.withLock { $0 }
        try spend(Self.costOfDigest * own.rows.count { $0.digest == nil })
        var digest = Digest()
        for at in own.rows.indices {
            let due = UInt64(bitPattern: own.rows[at].place.due.nanoseconds)
            digest.append(Digest(of: StableHash.mix(due, try own.rows[at].takeDigest(as: type))))
        }
        own.digest = digest
        contents.withLock { $0 = own }
        return digest
    }
}
