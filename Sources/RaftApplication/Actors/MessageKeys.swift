internal import HeapModule
internal import Raft

/// The idempotency keys that a group remembers, with the replies to their messages.
struct MessageKeys: Sendable {
    struct Record {
        /// Tells another message with the same key.
        let digest: UInt64
        let reply: [UInt8]
        let expiry: LeaderTime
    }

    private struct Expiry: Comparable {
        let time: LeaderTime
        let name: [UInt8]
        static func < (a: Expiry, b: Expiry) -> Bool { a.time < b.time }
    }

    /// By caller, actor and key.
    private var records: [[UInt8]: Record] = [:]
    private var expiries = Heap<Expiry>()
    /// Of the names alone, because a later release may add to a reply.
    private(set) var digest: UInt64 = 0

    var isEmpty: Bool { records.isEmpty }
    subscript(name: [UInt8]) -> Record? { records[name] }

    /// - Parameter name: must be new.
    mutating func add(_ record: Record, as name: [UInt8]) {
        records[name] = record
        expiries.insert(Expiry(time: record.expiry, name: name))
        digest &+= StableHash.fnv(name)
    }

    mutating func forget(through now: LeaderTime) {
        while let first = expiries.min, first.time <= now {
            records[expiries.removeMin().name] = nil
            digest &-= StableHash.fnv(first.name)
        }
        // Neither collection shrinks by itself.
        if records.capacity > 4 * records.count + 64 {
            (records, expiries) = (Dictionary(uniqueKeysWithValues: records.map { ($0, $1) }), Heap(expiries.unordered))
        }
    }

    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        for (name, record) in records.sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
            bytes.put(counted: name)
            bytes.put(record.digest)
            bytes.put(counted: record.reply)
            bytes.put(record.expiry.nanoseconds)
        }
        return bytes
    }
}

extension MessageKeys {
    init(decoding bytes: ArraySlice<UInt8>) throws(RaftError) {
        var rest = ByteReader(bytes, of: "saved idempotency keys")
        while !rest.rest.isEmpty {
            let name = try rest.takeCounted()
            let record = Record(
                digest: try rest.take(UInt64.self), reply: try rest.takeCounted(),
                expiry: LeaderTime(nanoseconds: try rest.take(Int64.self)))
            add(record, as: name)
        }
    }
}

/// A caller's idempotency key. Its entry has the lifetime, because releases may differ in that.
struct MessageKey: Sendable {
    let text: String
    let seconds: UInt32
}

extension ActorGroup {
    /// Applies a message, unless its key is known.
    @inline(never)
    mutating func apply(_ command: Command, once key: MessageKey, in context: inout ApplicationContext<Self>) throws
        -> Output
    {
        var name: [UInt8] = []
        for part in [context.caller ?? "", command.kind.name, command.id, key.text] { name.put(short: part) }
        let digest = StableHash.mix(
            StableHash.fnv(command.handler.nameBytes), StableHash.fnv(command.message.stableBytes))
        if let known = context.keys[name] {
            guard known.digest != digest else { return Output(.unread(known.reply[...])) }
            return Output(refusing: "the key \(key.text.debugDescription) was used for another message; use a new key")
        }
        let reply = try tables[command.kind.position].apply(
            command.message, by: command.handler, to: ActorID(command.id), in: &context)
        let expiry = context.now + .seconds(key.seconds)
        context.keys.add(MessageKeys.Record(digest: digest, reply: reply.stableBytes, expiry: expiry), as: name)
        return Output(reply)
    }
}
