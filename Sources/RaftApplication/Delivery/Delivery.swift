internal import Raft

/// A message in the log of its receiver.
struct Delivery: Sendable {
    var route: MessageRoute
    /// See ``Outbox/Progress/origin``.
    var origin: UInt64
    /// The last ``Acknowledgement/round`` that the sender has heard.
    var round: UInt32
    /// The position of the message before it.
    var previous: MessagePosition
    /// The sender's entry that has sent it.
    var entry: LogID
    /// Whether the sender has no earlier message left.
    var isOldest: Bool
    /// Why it goes back instead of being applied. Only the leader decides that, because releases may differ.
    var refusal: String?
    var endsRound = false
    /// Whether it is refused because of a trap. A reply is then kept, because it cannot go back.
    var isHeld = false
    /// Whether it takes the route from another generation of its sender. That ends the round, so it happens only once.
    var takesOver = false
    /// An encoded ``AddressedMessage``.
    var message: ArraySlice<UInt8>

    var position: MessagePosition { MessagePosition(entry: entry, number: previous.number &+ 1) }

    /// More than all that an entry has besides the message.
    private static let overhead = 400

    /// Leaves out the contents of a message that would not fit into an entry.
    mutating func fit(into limit: Int) {
        guard message.count + Self.overhead > limit, var short = try? AddressedMessage(decoding: message) else {
            return
        }
        short.body = []
        if short.purpose != .returned {
            short.note = []
            isHeld = false
            refusal = "it has \(message.count) bytes, the limit is \(limit - Self.overhead) (maximumCommandBytes)"
        }
        message = short.encoded[...]
    }

    /// What is applied in place of an entry that is skipped or passed over.
    var skipped: Delivery {
        var own = self
        own.refusal = "its entry was skipped, or the program has trapped in it"
        own.endsRound = true
        own.isHeld = true
        return own
    }
}
