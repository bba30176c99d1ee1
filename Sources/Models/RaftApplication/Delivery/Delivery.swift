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
    /// Whether it is refused because of a trap. It is then parked, and does not go back.
    var isHeld = false
    /// Whether it takes the route from another generation of its sender. That ends the round, so it happens only once.
    var takesOver = false
    /// Whether it comes from the group's own ``ParkedMessages``, and not on a route. Position and round are then theirs.
    var isParked = false
    /// An encoded ``AddressedMessage``.
    var message: ArraySlice<UInt8>

    var position: MessagePosition { MessagePosition(entry: entry, number: previous.number &+ 1) }

    /// More than all that an entry has besides the message.
    private static let overhead = 400

    /// Why an encoded message would not fit into an entry; nil if it fits.
    static func sizeFault(byteCount: Int, limit: Int) -> String? {
        guard byteCount + overhead > limit else { return nil }
        return "it has \(byteCount) bytes, the limit is \(limit - overhead) (maximumCommandBytes)"
    }

    /// Leaves out the contents of a message that would not fit into an entry.
    mutating func fit(into limit: Int) {
        guard let reason = Self.sizeFault(byteCount: message.count, limit: limit),
            var short = try? AddressedMessage(decoding: message)
        else { return }
        short.removeContents()
        if short.purpose != .returned {
            isHeld = false
            refusal = reason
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

extension Delivery {
    init(of parked: ParkedMessage, round: UInt32) {
        self.init(
            route: MessageRoute(source: 0, destination: 0), origin: 0, round: round,
            previous: MessagePosition(number: parked.id.number &- 1), entry: parked.id.entry, isOldest: false,
            isParked: true, message: parked.bytes[...])
    }
}
