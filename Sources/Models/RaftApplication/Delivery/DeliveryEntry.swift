internal import Raft

/// An entry for messages between actors.
///
/// These bytes follow the envelope of a `HostedCommand`. DeliveryCoding.swift has the layout of their fields.
///
///     delivery      u8 flags · route · acknowledgement of the message before it · u64 term, u64 index ·
///                   with flag 2: the text of the refusal · an `AddressedMessage`
///     confirmation  u8 128 · a route and a position for each receiver
///     retry, drop   u8 129, u8 130
///     record        u8 131 · the key after which it begins · its last key · sent messages
///     order         u8 132 · u8 (1 retry, 2 drop, 3 suspend) ·
///                   u8 (1 all, 2 held replies, 3 undelivered, 4 the position that follows)
///
/// The flags are 1 oldest, 2 refused, 4 passed over, 8 takes over, 16 held and 32 parked. The delivery of a parked
/// message has that message's id as its position, and its route is zero.
enum DeliveryEntry: Sendable {
    struct Confirmation: Equatable, Sendable {
        let route: MessageRoute
        let last: MessagePosition
    }

    case delivery(Delivery)
    /// In the log of the sender, which can then forget these messages.
    case confirmations([Confirmation])
    /// Sends the ``KeptReplies`` again.
    case retry
    /// Gives them up.
    case drop
    case record(MessageRecord)
    case order(ParkingOrder)

    /// The first byte of a delivery. Other entries begin with a tag.
    private struct Flags: OptionSet {
        let rawValue: UInt8

        static let isOldest = Flags(rawValue: 1)
        static let hasRefusal = Flags(rawValue: 2)
        static let endsRound = Flags(rawValue: 4)
        static let takesOver = Flags(rawValue: 8)
        static let isHeld = Flags(rawValue: 16)
        static let isParked = Flags(rawValue: 32)
    }

    private static let retryTag: UInt8 = 0x81
    private static let dropTag: UInt8 = 0x82
    private static let confirmationsTag: UInt8 = 0x80
    private static let recordTag: UInt8 = 0x83
    private static let orderTag: UInt8 = 0x84

    /// Splits confirmations into entries of at most `limit` bytes.
    static func confirming(_ all: [Confirmation], limit: Int) -> [DeliveryEntry] {
        let headerBytes = 16
        let confirmationBytes = 26
        let count = max((limit - headerBytes) / confirmationBytes, 1)
        return stride(from: 0, to: all.count, by: count).map { .confirmations(Array(all[$0...].prefix(count))) }
    }

    func encode(into bytes: inout [UInt8]) {
        switch self {
        case .retry: bytes.append(Self.retryTag)
        case .drop: bytes.append(Self.dropTag)
        case .record(let record):
            bytes.append(Self.recordTag)
            record.encode(into: &bytes)
        case .order(let order):
            bytes.append(Self.orderTag)
            order.encode(into: &bytes)
        case .confirmations(let all):
            bytes.append(Self.confirmationsTag)
            for confirmation in all {
                bytes.put(confirmation.route)
                bytes.put(confirmation.last)
            }
        case .delivery(let own):
            var flags = Flags()
            if own.isOldest { flags.insert(.isOldest) }
            if own.refusal != nil { flags.insert(.hasRefusal) }
            if own.endsRound { flags.insert(.endsRound) }
            if own.takesOver { flags.insert(.takesOver) }
            if own.isHeld { flags.insert(.isHeld) }
            if own.isParked { flags.insert(.isParked) }
            bytes.append(flags.rawValue)
            bytes.put(own.route)
            bytes.put(Acknowledgement(origin: own.origin, last: own.previous, round: own.round))
            bytes.put(entry: own.entry)
            if let refusal = own.refusal { bytes.put(short: refusal.cut(toBytes: 300)) }
            bytes += own.message
        }
    }

    init(decoding bytes: ArraySlice<UInt8>) throws(RaftError) {
        var rest = ByteReader(bytes, of: "entry for messages between actors")
        let first = try rest.take(UInt8.self)
        switch first {
        case Self.retryTag: self = .retry
        case Self.dropTag: self = .drop
        case Self.recordTag: self = .record(try MessageRecord(from: &rest))
        case Self.orderTag: self = .order(try ParkingOrder(from: &rest))
        case Self.confirmationsTag:
            var all: [Confirmation] = []
            while !rest.rest.isEmpty {
                all.append(Confirmation(route: try rest.takeRoute(), last: try rest.takePosition()))
            }
            self = .confirmations(all)
        case 0..<64: self = .delivery(try Self.delivery(with: Flags(rawValue: first), from: &rest))
        default:
            throw RaftError(.corrupt, "kind \(first) of entries for messages between actors needs a later release")
        }
    }

    private static func delivery(with flags: Flags, from rest: inout ByteReader) throws(RaftError) -> Delivery {
        let route = try rest.takeRoute()
        let before = try rest.takeAcknowledgement()
        let entry = try rest.takeEntry()
        let refusal = flags.contains(.hasRefusal) ? try rest.takeShortText() : nil
        return Delivery(
            route: route, origin: before.origin, round: before.round, previous: before.last, entry: entry,
            isOldest: flags.contains(.isOldest), refusal: refusal, endsRound: flags.contains(.endsRound),
            isHeld: flags.contains(.isHeld), takesOver: flags.contains(.takesOver), isParked: flags.contains(.isParked),
            message: rest.rest)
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
        switch self {
        case .retry: return "try the held replies and undelivered messages again"
        case .drop: return "drop the held replies and undelivered messages"
        case .confirmations: return "forget messages that other actors have received"
        case .record(let record): return "record messages that actors have sent: \(record.messages.count)"
        case .order(let order): return order.text
        case .delivery(let own):
            let message = (try? AddressedMessage(decoding: own.message))?.text ?? "a damaged message"
            return own.refusal.map { "\(own.isHeld ? "hold" : "return") \(message): \($0)" } ?? message
        }
    }
}
