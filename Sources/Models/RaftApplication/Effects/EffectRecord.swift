internal import Raft

/// The effects that a range of entries has requested, as the leader has computed them.
///
/// Another build, or a program that is not deterministic, may request something else for an entry, or in another order.
/// So each replica replaces its own effects with those of the record, and only these run. An
/// id then names one value on every leader and in every replay. That costs one more commit, which all effects share that
/// are unlogged at the time.
///
/// A record covers whole entries. If two leaders could each log half of a call's effects, in orders of their own, some would
/// run twice and others never. A record that is larger than a command has parts, and counts only with its last one.
///
/// Replicas keep the bytes. One that cannot decode an effect carries on, and saves it in snapshots. As leader it holds
/// that effect.
///
/// The entry has 38 bytes, and 32 for each effect besides its value.
///
///     record  u64 index after which it begins · u64 its last index · effects
///     effect  u64 index and u32 number of its id · u32 length and CBOR of its value
///
/// If the id has a key, the length has its highest bit set, and the 16 bytes of the key stand between it and the CBOR.
struct EffectRecord: Sendable {
    struct Effect {
        fileprivate static let keyFlag: UInt32 = 1 << 31

        let id: EffectID
        /// Empty if the leader could not encode the value. Each replica then keeps its own.
        let bytes: [UInt8]

        var encodedByteCount: Int { (id.key == nil ? 16 : 32) + bytes.count }
    }

    /// An entry with a record, or with a piece of one. The effects of a call may be larger than any command.
    ///
    ///     part  u8 1 for the last one, else 0 · u64 offset · bytes of the record
    struct Part: Sendable {
        /// More than all that its entry has besides the bytes of the record.
        static let overhead = 32

        let isLast: Bool
        let offset: UInt64
        let bytes: ArraySlice<UInt8>

        var text: String { "record \(isLast ? "" : "a part of ")the effects that were requested" }
    }

    static let headerByteCount = 16

    let after: LogIndex
    var through: LogIndex
    /// In the order of their ids.
    var effects: [Effect] = []

    func parts(ofAtMost byteCount: Int) -> [Part] {
        var bytes: [UInt8] = []
        bytes.put(after.rawValue)
        bytes.put(through.rawValue)
        for effect in effects { bytes.put(effect) }
        return stride(from: 0, to: bytes.count, by: byteCount).map {
            Part(isLast: bytes.count - $0 <= byteCount, offset: UInt64($0), bytes: bytes[$0...].prefix(byteCount))
        }
    }
}

extension EffectRecord {
    init(decoding bytes: [UInt8]) throws(RaftError) {
        var rest = ByteReader(bytes[...], of: "record of effects")
        after = LogIndex(try rest.take(UInt64.self))
        through = LogIndex(try rest.take(UInt64.self))
        effects = try rest.takeEffects()
        for effect in effects where effect.id.index <= after || effect.id.index > through {
            throw RaftError(
                .corrupt, "the record of the entries after \(after) through \(through) has effect \(effect.id)")
        }
    }
}

extension EffectRecord.Part {
    init(from reader: inout ByteReader) throws(RaftError) {
        isLast = try reader.take(UInt8.self) != 0
        offset = try reader.take(UInt64.self)
        bytes = reader.rest
    }

    func encode(into entry: inout [UInt8]) {
        entry.append(isLast ? 1 : 0)
        entry.put(offset)
        entry += bytes
    }
}

extension [UInt8] {
    mutating func put(_ id: EffectID) {
        put(id.index.rawValue)
        put(id.number)
    }

    mutating func put(_ effect: EffectRecord.Effect) {
        put(effect.id)
        guard let key = effect.id.key else { return put(counted: effect.bytes) }
        put(UInt32(clamping: effect.bytes.count) | EffectRecord.Effect.keyFlag)
        put(key.high)
        put(key.low)
        self += effect.bytes
    }
}

extension ByteReader {
    mutating func takeEffectID() throws(RaftError) -> EffectID {
        EffectID(index: LogIndex(try take(UInt64.self)), number: try take(UInt32.self))
    }

    /// Reads all that is left.
    mutating func takeEffects() throws(RaftError) -> [EffectRecord.Effect] {
        var effects: [EffectRecord.Effect] = []
        while !rest.isEmpty {
            var id = try takeEffectID()
            if let last = effects.last, id <= last.id.place {
                throw RaftError(.corrupt, "effect \(id) is stored after effect \(last.id)")
            }
            let length = try take(UInt32.self)
            if length & EffectRecord.Effect.keyFlag != 0 {
                id.key = EffectID.Key(high: try take(UInt64.self), low: try take(UInt64.self))
            }
            let bytes = try take(count: Int(length & ~EffectRecord.Effect.keyFlag))
            effects.append(EffectRecord.Effect(id: id, bytes: Array(bytes)))
        }
        return effects
    }
}
