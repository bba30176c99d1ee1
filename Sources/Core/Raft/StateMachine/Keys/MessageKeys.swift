/// The idempotency keys that a group remembers, with the replies to their messages.
///
/// Beyond its reply, a key takes 40 bytes in the ``log``, and 22 to 54 in the index. Snapshots and digests need only the log,
/// so they never make the replica copy the index.
package struct MessageKeys: Sendable {
    package private(set) var log = KeyLog()
    /// By the low half of the hash, which saves a third of the index.
    private var positions: [UInt64: KeyLog.Position] = [:]
    /// The keys whose hash has the same low half as that of another key.
    private var colliding: [KeyHash: KeyLog.Position] = [:]

    package init() {}

    package var count: Int { log.count }
    package var isEmpty: Bool { count == 0 }
    /// The memory of the keys and their replies. A dictionary has four slots for a capacity of three.
    package var byteCount: Int { log.byteCount + positions.capacity * 4 / 3 * 16 }

    package subscript(hash: KeyHash) -> KeyRecord? {
        guard let position = colliding[hash] ?? positions[hash.low], let record = log[position] else { return nil }
        return record.hash == hash ? record : nil
    }

    /// - Parameter record: Its hash must be new.
    package mutating func add(_ record: KeyRecord) {
        let position = log.append(record)
        if positions[record.hash.low] == nil {
            positions[record.hash.low] = position
        } else {
            colliding[record.hash] = position
        }
    }

    package mutating func forget(through now: LeaderTime, noting note: (KeyRecord) -> Void = { _ in }) {
        while let record = log.removeExpired(at: now) {
            if colliding.removeValue(forKey: record.hash) == nil { positions[record.hash.low] = nil }
            note(record)
        }
        positions.shrinkIfSparse()
    }

    /// Adds the records of ``KeyLog/encoded``.
    package mutating func restore(_ bytes: ArraySlice<UInt8>) throws(RaftError) {
        var reader = ByteReader(bytes, of: "saved idempotency keys")
        while !reader.rest.isEmpty {
            let record = try KeyRecord(from: &reader)
            guard !record.hasName || record.hash == KeyHash(of: Array(record.name)) else {
                throw RaftError(.corrupt, "saved idempotency keys: a name does not match its hash")
            }
            try restore(record)
        }
    }

    package mutating func restore(_ record: KeyRecord) throws(RaftError) {
        guard self[record.hash] == nil else { throw RaftError(.corrupt, "saved idempotency keys: one is there twice") }
        add(record)
    }
}
