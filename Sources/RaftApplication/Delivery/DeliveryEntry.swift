internal import Raft

/// The way from one group of actors to another, or to itself. Its messages are applied in order.
struct MessageRoute: Hashable, Comparable, Sendable {
    let source, destination: UInt8

    var reversed: MessageRoute { MessageRoute(source: destination, destination: source) }

    static func < (a: MessageRoute, b: MessageRoute) -> Bool { (a.source, a.destination) < (b.source, b.destination) }
}

/// The place of a message on its route.
///
/// A recovery sets a group's counters back, but makes its indexes jump ahead. So the index comes first in the order. The
/// term tells a message from one of an uncommitted entry with the same index, which a recovery may keep.
struct MessagePosition: Hashable, Comparable, Sendable {
    /// The entry that has sent it.
    var entry = LogID.zero
    /// Counts the messages of the route, from 1.
    var number: UInt64 = 0

    static func < (a: MessagePosition, b: MessagePosition) -> Bool {
        (a.entry.index, a.number, a.entry.term) < (b.entry.index, b.number, b.entry.term)
    }
}

/// How far a receiver has come on a route.
struct Acknowledgement: Hashable, Sendable {
    /// See ``DeliveryProgress/Outbox/origin``.
    var origin: UInt64 = 0
    var last = MessagePosition()
    /// Rises when a message is passed over. The messages behind it in the log may trap as well, so they are ignored. They come
    /// again in the next round, and the leader refuses those that are held.
    var round: UInt32 = 0

    /// More entries than a deposed leader can be behind, and far fewer than a recovery skips.
    static let generationDistance: UInt64 = 1 << 30

    /// Whether it is about another generation of the sender, so that its position says nothing about this one's messages.
    ///
    /// That is a group which was created again, or recovered a second time from an older replica. It is also the
    /// successor, if the sender is a remnant of a recovered group.
    ///
    /// - Parameter index: one that the sender has reached.
    func isForeign(to origin: UInt64, at index: LogIndex) -> Bool {
        guard self.origin == origin else { return self.origin != 0 }
        return last.entry.index > index && last.entry.index.rawValue - index.rawValue > Self.generationDistance
    }
}

/// A message in the log of its receiver.
struct Delivery: Sendable {
    var route: MessageRoute
    var origin: UInt64
    var round: UInt32
    var previous: MessagePosition
    var entry: LogID
    /// Whether the sender has no earlier message left.
    var isOldest: Bool
    /// Why it goes back instead of being applied. Only the leader decides that, because releases may differ.
    var refusal: String?
    var endsRound = false
    /// Whether the refusal ends with a hold.
    var isHeld = false
    /// Whether it takes the route from another generation of its sender. That ends the round, so it happens only once.
    var takesOver = false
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
            (short.note, isHeld) = ([], false)
            refusal = "it has \(message.count) bytes, the limit is \(limit - Self.overhead) (maximumCommandBytes)"
        }
        message = short.encoded[...]
    }

    /// What is applied in place of an entry that is skipped or passed over.
    var skipped: Delivery {
        var own = self
        (own.refusal, own.endsRound) = ("its entry was skipped, or the program has trapped in it", true)
        own.isHeld = true
        return own
    }
}

/// An entry for messages between actors.
enum DeliveryEntry: Sendable {
    struct Confirmation: Equatable, Sendable {
        let route: MessageRoute
        let last: MessagePosition
    }

    case delivery(Delivery)
    /// In the log of the sender, which can then forget these messages.
    case confirmations([Confirmation])
    /// Sends the ``MessageStore/held`` messages again.
    case retry
    /// Gives them up.
    case drop

    private static let retryTag: UInt8 = 0x81
    private static let dropTag: UInt8 = 0x82
    private static let confirmationsTag: UInt8 = 0x80

    /// Splits confirmations into entries of at most `limit` bytes.
    static func confirming(_ all: [Confirmation], limit: Int) -> [DeliveryEntry] {
        let count = max((limit - 16) / 26, 1)
        return stride(from: 0, to: all.count, by: count).map { .confirmations(Array(all[$0...].prefix(count))) }
    }

    func encode(into bytes: inout [UInt8]) {
        switch self {
        case .retry: bytes.append(Self.retryTag)
        case .drop: bytes.append(Self.dropTag)
        case .confirmations(let all):
            bytes.append(Self.confirmationsTag)
            for confirmation in all {
                bytes.put(confirmation.route)
                bytes.put(confirmation.last)
            }
        case .delivery(let own):
            let flags: UInt8 = (own.isOldest ? 1 : 0) | (own.refusal == nil ? 0 : 2)
            let held: UInt8 = own.isHeld ? 16 : 0
            bytes.append(flags | (own.endsRound ? 4 : 0) | (own.takesOver ? 8 : 0) | held)
            bytes.put(own.route)
            bytes.put(Acknowledgement(origin: own.origin, last: own.previous, round: own.round))
            bytes.put(entry: own.entry)
            if let refusal = own.refusal { bytes.put(short: refusal.cut(toBytes: 300)) }
            bytes += own.message
        }
    }

    init(decoding bytes: ArraySlice<UInt8>) throws(RaftError) {
        var rest = ByteReader(bytes, of: "entry for messages between actors")
        let flags = try rest.take(UInt8.self)
        guard flags != Self.confirmationsTag else {
            var all: [Confirmation] = []
            while !rest.rest.isEmpty {
                all.append(Confirmation(route: try rest.takeRoute(), last: try rest.takePosition()))
            }
            self = .confirmations(all)
            return
        }
        guard flags != Self.retryTag, flags != Self.dropTag else {
            self = flags == Self.retryTag ? .retry : .drop
            return
        }
        guard flags < 32 else {
            throw RaftError(.corrupt, "kind \(flags) of entries for messages between actors needs a later release")
        }
        let (route, before, entry) = (try rest.takeRoute(), try rest.takeAcknowledgement(), try rest.takeEntry())
        let refusal = flags & 2 == 0 ? nil : try rest.takeShortText()
        self = .delivery(
            Delivery(
                route: route, origin: before.origin, round: before.round, previous: before.last, entry: entry,
                isOldest: flags & 1 != 0, refusal: refusal, endsRound: flags & 4 != 0, isHeld: flags & 16 != 0,
                takesOver: flags & 8 != 0,
                message: rest.rest))
    }

    /// The whole command, without its time.
    var command: [UInt8] {
        var bytes: [UInt8] = []
        if case .delivery(let own) = self { bytes.reserveCapacity(80 + own.message.count) }
        Envelope.begin(.messages, in: &bytes)
        bytes.put(LeaderTime.unstamped.nanoseconds)
        encode(into: &bytes)
        return bytes
    }

    /// - Throws: unless it is such a ``command``.
    init(command bytes: ArraySlice<UInt8>) throws {
        guard case (.messages, var rest)? = try Envelope.open(bytes) else {
            throw RaftError(.corrupt, "the entry holds no message between actors")
        }
        _ = try rest.take(Int64.self)
        try self.init(decoding: rest.rest)
    }

    var text: String {
        if case .retry = self { return "try the held replies and undelivered messages again" }
        if case .drop = self { return "drop the held replies and undelivered messages" }
        guard case .delivery(let own) = self else { return "forget messages that other actors have received" }
        let message = (try? AddressedMessage(decoding: own.message))?.text ?? "a damaged message"
        return own.refusal.map { "return \(message): \($0)" } ?? message
    }
}

extension [UInt8] {
    mutating func put(_ route: MessageRoute) {
        append(route.source)
        append(route.destination)
    }

    mutating func put(entry: LogID) {
        put(entry.term.rawValue)
        put(entry.index.rawValue)
    }

    mutating func put(_ position: MessagePosition) {
        put(entry: position.entry)
        put(position.number)
    }

    mutating func put(_ acknowledgement: Acknowledgement) {
        put(acknowledgement.origin)
        put(acknowledgement.last)
        put(acknowledgement.round)
    }
}

extension ByteReader {
    mutating func takeRoute() throws(RaftError) -> MessageRoute {
        MessageRoute(source: try take(UInt8.self), destination: try take(UInt8.self))
    }

    mutating func takeEntry() throws(RaftError) -> LogID {
        LogID(term: Term(try take(UInt64.self)), index: LogIndex(try take(UInt64.self)))
    }

    mutating func takePosition() throws(RaftError) -> MessagePosition {
        MessagePosition(entry: try takeEntry(), number: try take(UInt64.self))
    }

    mutating func takeAcknowledgement() throws(RaftError) -> Acknowledgement {
        Acknowledgement(origin: try take(UInt64.self), last: try takePosition(), round: try take(UInt32.self))
    }
}
