internal import Raft

/// The way from one group of actors to another, or to itself. Its letters are applied in order.
struct MailRoute: Hashable, Comparable, Sendable {
    let source, destination: UInt8

    var reversed: MailRoute { MailRoute(source: destination, destination: source) }

    static func < (a: MailRoute, b: MailRoute) -> Bool { (a.source, a.destination) < (b.source, b.destination) }
}

/// The place of a letter on its route.
///
/// A recovery sets a group's counters back, but makes its indexes jump ahead. So the index comes first in the order. The
/// term tells a letter from one of an uncommitted entry with the same index, which a recovery may keep.
struct MailPosition: Hashable, Comparable, Sendable {
    /// The entry that has sent it.
    var entry = LogID.zero
    /// Counts the letters of the route, from 1.
    var number: UInt64 = 0

    static func < (a: MailPosition, b: MailPosition) -> Bool {
        (a.entry.index, a.number, a.entry.term) < (b.entry.index, b.number, b.entry.term)
    }
}

/// How far a receiver has come on a route.
struct MailReceipt: Hashable, Sendable {
    /// See ``MailMarks/Outbox/origin``.
    var origin: UInt64 = 0
    var last = MailPosition()
    /// Rises when a letter is passed over. The letters behind it in the log may trap as well, so they are ignored. They come
    /// again in the next round, and the leader refuses those that are held.
    var round: UInt32 = 0

    /// More entries than a deposed leader can be behind, and far fewer than a recovery skips.
    static let generationDistance: UInt64 = 1 << 30

    /// Whether it is about another generation of the sender, so that its position says nothing about this one's letters.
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

/// A letter in the log of its receiver.
struct Delivery: Sendable {
    var route: MailRoute
    var origin: UInt64
    var round: UInt32
    var previous: MailPosition
    var entry: LogID
    /// Whether the sender has no earlier letter left.
    var isOldest: Bool
    /// Why it goes back instead of being applied. Only the leader decides that, because releases may differ.
    var refusal: String?
    var endsRound = false
    /// Whether the refusal ends with a hold.
    var isHeld = false
    /// Whether it takes the route from another generation of its sender. That ends the round, so it happens only once.
    var takesOver = false
    var letter: ArraySlice<UInt8>

    var position: MailPosition { MailPosition(entry: entry, number: previous.number &+ 1) }

    /// More than all that an entry has besides the letter.
    private static let overhead = 400

    /// Leaves out the contents of a letter that would not fit into an entry.
    mutating func fit(into limit: Int) {
        guard letter.count + Self.overhead > limit, var short = try? Letter(decoding: letter) else { return }
        short.body = []
        if short.purpose != .returned {
            (short.note, isHeld) = ([], false)
            refusal = "it has \(letter.count) bytes, the limit is \(limit - Self.overhead) (maximumCommandBytes)"
        }
        letter = short.encoded[...]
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
enum MailEntry: Sendable {
    struct Confirmation: Equatable, Sendable {
        let route: MailRoute
        let last: MailPosition
    }

    case delivery(Delivery)
    /// In the log of the sender, which can then forget these letters.
    case confirmations([Confirmation])
    /// Sends the ``Mail/held`` letters again.
    case retry
    /// Gives them up.
    case drop

    private static let retryTag: UInt8 = 0x81
    private static let dropTag: UInt8 = 0x82
    private static let confirmationsTag: UInt8 = 0x80

    /// Splits confirmations into entries of at most `limit` bytes.
    static func confirming(_ all: [Confirmation], limit: Int) -> [MailEntry] {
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
            bytes.put(MailReceipt(origin: own.origin, last: own.previous, round: own.round))
            bytes.put(entry: own.entry)
            if let refusal = own.refusal { bytes.put(short: refusal.cut(toBytes: 300)) }
            bytes += own.letter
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
        let (route, before, entry) = (try rest.takeRoute(), try rest.takeReceipt(), try rest.takeEntry())
        let refusal = flags & 2 == 0 ? nil : try rest.takeShortText()
        self = .delivery(
            Delivery(
                route: route, origin: before.origin, round: before.round, previous: before.last, entry: entry,
                isOldest: flags & 1 != 0, refusal: refusal, endsRound: flags & 4 != 0, isHeld: flags & 16 != 0,
                takesOver: flags & 8 != 0,
                letter: rest.rest))
    }

    /// The whole command, without its time.
    var command: [UInt8] {
        var bytes: [UInt8] = []
        if case .delivery(let own) = self { bytes.reserveCapacity(80 + own.letter.count) }
        Envelope.begin(.mail, in: &bytes)
        bytes.put(LeaderTime.unstamped.nanoseconds)
        encode(into: &bytes)
        return bytes
    }

    /// - Throws: unless it is such a ``command``.
    init(command bytes: ArraySlice<UInt8>) throws {
        guard case (.mail, var rest)? = try Envelope.open(bytes) else {
            throw RaftError(.corrupt, "the entry holds no message between actors")
        }
        _ = try rest.take(Int64.self)
        try self.init(decoding: rest.rest)
    }

    var text: String {
        if case .retry = self { return "try the held replies and undelivered messages again" }
        if case .drop = self { return "drop the held replies and undelivered messages" }
        guard case .delivery(let own) = self else { return "forget messages that other actors have received" }
        let letter = (try? Letter(decoding: own.letter))?.text ?? "a damaged message"
        return own.refusal.map { "return \(letter): \($0)" } ?? letter
    }
}

extension [UInt8] {
    mutating func put(_ route: MailRoute) {
        append(route.source)
        append(route.destination)
    }

    mutating func put(entry: LogID) {
        put(entry.term.rawValue)
        put(entry.index.rawValue)
    }

    mutating func put(_ position: MailPosition) {
        put(entry: position.entry)
        put(position.number)
    }

    mutating func put(_ receipt: MailReceipt) {
        put(receipt.origin)
        put(receipt.last)
        put(receipt.round)
    }
}

extension ByteReader {
    mutating func takeRoute() throws(RaftError) -> MailRoute {
        MailRoute(source: try take(UInt8.self), destination: try take(UInt8.self))
    }

    mutating func takeEntry() throws(RaftError) -> LogID {
        LogID(term: Term(try take(UInt64.self)), index: LogIndex(try take(UInt64.self)))
    }

    mutating func takePosition() throws(RaftError) -> MailPosition {
        MailPosition(entry: try takeEntry(), number: try take(UInt64.self))
    }

    mutating func takeReceipt() throws(RaftError) -> MailReceipt {
        MailReceipt(origin: try take(UInt64.self), last: try takePosition(), round: try take(UInt32.self))
    }
}
