internal import Raft

/// A caller's idempotency key. Its entry has the lifetime, because releases may differ in that.
struct MessageKey: Sendable {
    let text: String
    let seconds: UInt32
}

/// What an actor has made of a message with a key.
struct KeyedMessage: Sendable {
    var isRefused = false
}

extension MessageKey {
    init(checking text: String, seconds: UInt32) throws(RaftError) {
        try KeyHash.check(text)
        self.init(text: text, seconds: seconds)
    }
}

extension ActorGroup {
    /// Whether a message has a key that the group remembers.
    static func knowsKey(of command: Command, caller: String?, in context: ApplicationContext<Self>) -> Bool {
        guard let key = command.key else { return false }
        return context.keys[KeyHash(of: command.name(of: key, caller: caller))] != nil
    }

    /// Applies a message, unless its key is known.
    @inline(never)
    mutating func apply(_ command: Command, once key: MessageKey, in context: inout ApplicationContext<Self>) throws
        -> Output
    {
        let name = command.name(of: key, caller: context.caller)
        let hash = KeyHash(of: name)
        if let known = context.keys[hash] {
            guard known.messageDigest == command.digest(forNamedKey: known.hasName) else {
                return Output(
                    refusing: "the key \(key.text.debugDescription) was used for another message; use a new key")
            }
            // A copy, so that the output keeps no page of keys alive.
            return Output(.unread(Array(known.reply)[...]))
        }

        let keepsName = context.earlier.storesNamedKeys
        let digest = command.digest(forNamedKey: keepsName)
        context.keyedMessage = KeyedMessage()
        defer { context.keyedMessage = nil }
        let reply = try tables[command.kind.position].apply(
            command.message, by: command.handler, to: ActorID(command.id), in: &context)
        if context.keyedMessage?.isRefused == true, !keepsName { return Output(reply) }

        let record = KeyRecord(
            hash: hash, messageDigest: digest, expiry: context.now + .seconds(key.seconds),
            name: keepsName ? name[...] : [], reply: reply.stableBytes[...])
        context.keys.add(record)
        return Output(reply)
    }
}

extension ActorGroup.Command {
    /// A key belongs to one caller and one actor.
    fileprivate func name(of key: MessageKey, caller: String?) -> [UInt8] {
        var name: [UInt8] = []
        name.reserveCapacity(128)
        for part in [caller ?? "", kind.name, id, key.text] { name.put(short: part) }
        return name
    }

    /// Equal messages can have different bytes, so only a key that was stored by ``EarlierRules/storesNamedKeys`` hashes those.
    fileprivate func digest(forNamedKey isNamed: Bool) -> UInt64 {
        let content = isNamed ? StableHash.fnv(message.stableBytes) : CodedValue.digest(of: message)
        return StableHash.mix(StableHash.fnv(handler.nameBytes), content)
    }
}
