internal import DequeModule
internal import Raft

// See `EarlierRules.sendsUnloggedMessages`.

extension MessageStore {
    func refusal(ofUnlogged message: AddressedMessage, on route: MessageRoute) -> String? {
        outboxes[route]?.refusal(of: message.sender, countsReturned: true) ?? held.refusal(of: message)
    }

    /// A message that is on its way back already is dropped.
    mutating func sendBack(
        unlogged message: AddressedMessage, because reason: String, on route: MessageRoute, in entry: Stamp
    ) {
        noteReturn(of: message.text, because: reason)
        if message.purpose != .returned { enqueue(unlogged: message.returned(because: reason), on: route, in: entry) }
    }

    mutating func enqueue(unlogged message: AddressedMessage, on route: MessageRoute, in entry: Stamp) {
        appendToOutbox(MessageRecord.Message(route: route, entry: entry.id, time: entry.time, bytes: message.encoded))
    }

    /// See ``EarlierRules/hasListedFingerprint``.
    var digestOfBytes: UInt64 {
        outboxes.lazy.flatMap(\.messages).reduce(digestOfRoutes) { StableHash.mix($0, StableHash.fnv($1.bytes)) }
    }

    // MARK: Kept replies

    mutating func hold(_ message: ArraySlice<UInt8>, in group: UInt8) {
        held.append(KeptReplies.Message(group: group, bytes: Array(message)))
    }

    mutating func retryHeld(in entry: Stamp) throws(RaftError) {
        // The first one has caused the hold. If it traps again, the others have arrived.
        let all = held.messages
        dropHeld()
        for message in all.dropFirst() + all.prefix(1) {
            let home = MessageRoute(source: message.group, destination: message.group)
            enqueue(try AddressedMessage(decoding: message.bytes[...]), on: home, in: entry)
        }
    }

    mutating func dropHeld() { held = KeptReplies() }
}
