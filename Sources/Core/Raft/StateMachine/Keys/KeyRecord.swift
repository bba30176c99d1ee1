/// An idempotency key and the reply to its message. It has the same bytes in memory and in a snapshot.
///
///     16 bytes of the name's `KeyHash` · u64 digest of the message · i64 expiry · u32 length and name ·
///     u32 length and reply
///
/// For a write, see ``WriteKeys``. For an actor, the name is four texts, each with a u16 length: the caller, the kind, the id and the key. The digest is mix(FNV-1a
/// of the message's name, the `CodedValue` digest of the message). For a key with a name,
/// the second argument is the FNV-1a of the message's CBOR.
package struct KeyRecord {
    /// The hash, the digest, the expiry and two lengths.
    private static let headerSize = 40

    let hash: KeyHash
    /// Tells another message with the same key.
    package let messageDigest: UInt64
    package let expiry: LeaderTime
    /// The caller, the actor and the key. Empty unless it was stored by `EarlierRules.storesNamedKeys`.
    let name: ArraySlice<UInt8>
    package let reply: ArraySlice<UInt8>

    package init(
        hash: KeyHash, messageDigest: UInt64, expiry: LeaderTime, name: ArraySlice<UInt8>, reply: ArraySlice<UInt8>
    ) {
        self.hash = hash
        self.messageDigest = messageDigest
        self.expiry = expiry
        self.name = name
        self.reply = reply
    }

    package var hasName: Bool { !name.isEmpty }
    var byteCount: Int { Self.headerSize + name.count + reply.count }
    /// Its term in the digest of all keys. The reply is left out, because a later release may add to it.
    var digest: UInt64 { hasName ? StableHash.fnv(name) : hash.low }

    func encode(into bytes: inout [UInt8]) {
        bytes.put(hash.low)
        bytes.put(hash.high)
        bytes.put(messageDigest)
        bytes.put(expiry.nanoseconds)
        bytes.put(UInt32(name.count))
        bytes += name
        bytes.put(UInt32(reply.count))
        bytes += reply
    }
}

extension KeyRecord {
    init(from reader: inout ByteReader) throws(RaftError) {
        hash = KeyHash(low: try reader.take(UInt64.self), high: try reader.take(UInt64.self))
        messageDigest = try reader.take(UInt64.self)
        expiry = LeaderTime(nanoseconds: try reader.take(Int64.self))
        name = try reader.take(count: Int(try reader.take(UInt32.self)))
        reply = try reader.take(count: Int(try reader.take(UInt32.self)))
    }
}
