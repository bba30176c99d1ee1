internal import Raft

/// A message that has reached the group of its receiver, and is not applied yet.
///
///     position · u8 (1 queued, 2 left out, 3 suspended, 4 undelivered) · text of the reason · u32 length and message
struct ParkedMessage: Sendable {
    enum State: UInt8 {
        /// The leader delivers it as soon as it is not held, and those before it are delivered.
        case queued = 1
        /// Like `queued`, but its entry was passed over or skipped. It may trap again, so other pairs go first.
        case leftOut
        /// An operator has skipped its entry. No hold says when it is safe, so it waits for a retry.
        case suspended
        /// No actor has taken it. It waits for a retry, and delays no other message.
        case undelivered
    }

    /// The entry that has parked it, and its number in that entry.
    var id: MessagePosition
    var state: State
    /// Why no actor has got it, if there is more to say than a returned message says itself.
    let reason: String
    /// An encoded ``AddressedMessage``.
    let bytes: [UInt8]
    let purpose: AddressedMessage.Purpose
    /// See ``AddressedMessage/pair`` and ``ActorAddress/stableHash``.
    let pair, receiver: UInt64

    init(_ message: AddressedMessage, id: MessagePosition, _ state: State, reason: String = "") {
        self.id = id
        self.state = state
        self.reason = reason.cut(toBytes: 300)
        bytes = message.encoded
        purpose = message.purpose
        pair = message.pair
        receiver = message.receiver.stableHash
    }

    init(from reader: inout ByteReader) throws(RaftError) {
        let id = try reader.takePosition()
        let number = try reader.take(UInt8.self)
        guard let state = State(rawValue: number) else {
            throw RaftError(.corrupt, "state \(number) of a parked message needs a later release")
        }
        let reason = try reader.takeShortText()
        self.init(try AddressedMessage(decoding: reader.takeCounted()[...]), id: id, state, reason: reason)
    }

    func encode(into bytes: inout [UInt8]) {
        bytes.put(id)
        bytes.append(state.rawValue)
        bytes.put(short: reason)
        bytes.put(counted: self.bytes)
    }

    /// Never nil, because the bytes were encoded here.
    var message: AddressedMessage? { try? AddressedMessage(decoding: bytes[...]) }
}

extension MessagePosition {
    /// The id of a parked message, as an operator sees it.
    var text: String { "\(entry.index.rawValue).\(number)" }
}
