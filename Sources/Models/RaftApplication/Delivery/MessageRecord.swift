internal import Raft

/// An entry in the sender's log with messages that actors have sent, as the leader has computed them.
///
/// Only records fill outboxes. So the outboxes follow from the log alone, whatever the program does on each replica.
/// That costs one more commit, which all messages that are unlogged at the time share.
struct MessageRecord: Sendable {
    struct Message {
        var route: MessageRoute
        /// The entry that has sent it. If a recovery loses only the record, the message gets the same position again.
        let entry: LogID
        let time: LeaderTime
        /// An encoded ``AddressedMessage``.
        var bytes: [UInt8]

        var encodedByteCount: Int { 30 + bytes.count }
    }

    /// It takes the place of each replica's unlogged messages in this range.
    let after: UnloggedMessages.Key
    var through: UnloggedMessages.Key
    var messages: [Message] = []

    /// More than all that its entry has besides the messages.
    static let overhead = 64

    func encode(into bytes: inout [UInt8]) {
        bytes.put(after)
        bytes.put(through)
        for message in messages { bytes.put(message) }
    }
}

extension MessageRecord {
    init(from reader: inout ByteReader) throws(RaftError) {
        after = try reader.takeUnloggedKey()
        through = try reader.takeUnloggedKey()
        while !reader.rest.isEmpty { messages.append(try reader.takeRecordedMessage()) }
    }
}

extension MessageRecord.Message {
    /// Turns a message that would not fit into an entry into a returned one without its contents.
    mutating func fit(into limit: Int) {
        guard let reason = Delivery.sizeFault(byteCount: bytes.count, limit: limit),
            var message = try? AddressedMessage(decoding: bytes[...])
        else { return }
        if message.purpose != .returned {
            message = message.returned(because: reason, sentAt: entry.index)
            route = route.withinSource
        }
        message.removeContents()
        bytes = message.encoded
    }
}
