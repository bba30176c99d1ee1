internal import Raft

/// The form that idempotency keys have in snapshots that earlier releases have made below cluster version 5.
///
/// The keys are in the order of their names. Each has the fields of a `KeyRecord`, without the hash:
///
///     u32 length and name · u64 digest of the message · u32 length and reply · i64 expiry
enum NamedKeys {
    static func decode(_ bytes: ArraySlice<UInt8>) throws(RaftError) -> MessageKeys {
        var reader = ByteReader(bytes, of: "saved idempotency keys")
        var records: [KeyRecord] = []
        while !reader.rest.isEmpty {
            let name = try reader.take(count: Int(try reader.take(UInt32.self)))
            let digest = try reader.take(UInt64.self)
            let reply = try reader.take(count: Int(try reader.take(UInt32.self)))
            let expiry = LeaderTime(nanoseconds: try reader.take(Int64.self))
            let hash = KeyHash(of: Array(name))
            records.append(KeyRecord(hash: hash, messageDigest: digest, expiry: expiry, name: name, reply: reply))
        }
        var keys = MessageKeys()
        // In any other order, they would not fill their pages.
        for record in records.sorted(by: { $0.expiry < $1.expiry }) { try keys.restore(record) }
        return keys
    }
}
