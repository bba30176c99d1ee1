internal import DequeModule
internal import Raft

/// The replicated part of the messages between actors: the messages that a group has sent and that are not known to have
/// arrived, and how far each sender's messages are applied. See docs/internals/delivery.md.
struct MessageStore: Sendable {
    struct HeldMessage {
        let group: UInt8
        let bytes: [UInt8]
    }

    /// A route with so much takes no new messages. It still takes replies and returned messages, which have no way back.
    static let maximumBacklog = SizeLimit(count: 100_000, bytes: 64 << 20)
    /// Above the largest entry that any configuration allows. A smaller message is left to the leader's own limit.
    static let maximumBodyBytes = 4 << 20

    /// Both in the order of their routes.
    private(set) var outboxes: [Outbox] = []
    private(set) var inboxes: [Inbox] = []
    private(set) var waitingCount = 0
    /// Replies and returned messages that have arrived during a hold. They have no way back, so they wait for an
    /// operator: a leader cannot tell whether the other members can apply them by now.
    private(set) var held: [HeldMessage] = []
    private var heldByteCount = 0
    /// The version of the service at the first message. A group with an earlier one may have members that know no messages.
    private var firstVersion: UInt32?

    // Not replicated: they begin again with each start and each restored snapshot.
    private(set) var returnedCount = 0
    private(set) var lastReturn = ""
    private(set) var gapCount = 0

    var isEmpty: Bool { outboxes.isEmpty && inboxes.isEmpty }
    var progress: DeliveryProgress { DeliveryProgress(outboxes: outboxes.map(\.progress), inboxes: inboxes) }

    // MARK: Sending

    /// Sends an actor's message, or returns it at once.
    mutating func send(_ message: AddressedMessage, on route: MessageRoute, in entry: Stamp, version: UInt32) {
        let home = MessageRoute(source: route.source, destination: route.source)
        // It must not take the room of those that can arrive.
        guard message.body.count <= Self.maximumBodyBytes else {
            var short = message
            short.body = []
            let reason = "it has \(message.body.count) bytes, far above the limit (maximumCommandBytes)"
            return sendBack(short, because: reason, on: home, in: entry)
        }
        guard message.requiredVersion <= version else {
            let reason = "it needs version \(message.requiredVersion), and the sender's group has version \(version)"
            return sendBack(message, because: reason, on: home, in: entry)
        }
        if let outbox = outboxes[route], outbox.isFull(for: message.sender) {
            let reason =
                "\(outbox.messages.count) messages with \(outbox.byteCount) bytes wait for the receiver's group"
            return sendBack(message, because: reason, on: home, in: entry)
        }
        if message.wantsReply, isHoldFull, held.suffix(100).contains(where: { Self.isFor(message.sender, $0.bytes) }) {
            let reason = "the sender's group keeps \(held.count) replies with \(heldByteCount) bytes after a trap"
            return sendBack(message, because: reason, on: home, in: entry)
        }
        var message = message
        firstVersion = firstVersion ?? version
        message.requiredVersion = max(message.requiredVersion, firstVersion ?? 0)
        enqueue(message, on: route, in: entry)
    }

    /// A message that is on its way back already is dropped, so that none travels for ever.
    mutating func sendBack(_ message: AddressedMessage, because reason: String, on route: MessageRoute, in entry: Stamp)
    {
        returnedCount += 1
        lastReturn = "\(message.text): \(reason)"
        if message.purpose != .returned { enqueue(message.returned(because: reason), on: route, in: entry) }
    }

    mutating func hold(_ message: ArraySlice<UInt8>, in group: UInt8) {
        held.append(HeldMessage(group: group, bytes: Array(message)))
        heldByteCount += message.count
    }

    /// The actors whose replies are being held can then ask for no more.
    private var isHoldFull: Bool {
        held.count >= Self.maximumBacklog.count || heldByteCount >= Self.maximumBacklog.bytes
    }

    private static func isFor(_ receiver: ActorAddress, _ message: [UInt8]) -> Bool {
        (try? AddressedMessage(decoding: message[...]))?.receiver == receiver
    }

    mutating func retryHeld(in entry: Stamp) throws(RaftError) {
        // The first one has caused the hold. If it traps again, the others have arrived.
        let all = held
        dropHeld()
        for message in all.dropFirst() + all.prefix(1) {
            let home = MessageRoute(source: message.group, destination: message.group)
            enqueue(
                try AddressedMessage(decoding: message.bytes[...]), on: home,
                in: entry)
        }
    }

    mutating func dropHeld() {
        held = []
        heldByteCount = 0
    }

    /// The entry that is being applied.
    struct Stamp {
        let id: LogID
        let time: LeaderTime
    }

    /// Appends a message to the outbox of its route, whatever the limits.
    mutating func enqueue(_ message: AddressedMessage, on route: MessageRoute, in entry: Stamp) {
        let at = outboxes.place(of: route)
        if at == outboxes.count || outboxes[at].route != route {
            let origin = StableHash.mix(entry.id.index.rawValue, UInt64(bitPattern: entry.time.nanoseconds)) | 1
            outboxes.insert(Outbox(route: route, origin: origin), at: at)
        }
        outboxes[at].append(Outbox.Message(entry: entry.id, bytes: message.encoded))
        waitingCount += 1
    }

    mutating func confirm(_ confirmation: DeliveryEntry.Confirmation) {
        let at = outboxes.place(of: confirmation.route)
        guard at < outboxes.count, outboxes[at].route == confirmation.route else { return }
        waitingCount -= outboxes[at].confirm(through: confirmation.last)
    }

    /// The messages of one actor that are not known to have arrived, and those that are held for it.
    func backlog(of sender: ActorAddress) -> Int {
        let filter = AddressedMessage.SenderFilter(sender)
        return outboxes.lazy.flatMap(\.messages).count { filter.matches($0.bytes) }
            + held.count { Self.isFor(sender, $0.bytes) }
    }

    // MARK: Receiving

    /// Returns whether it is the next message of its route, and then notes it as received.
    mutating func accept(_ delivery: Delivery, at time: LeaderTime) -> (isNext: Bool, acknowledgement: Acknowledgement)
    {
        let at = firstOffset(below: inboxes.count) { inboxes[$0].route >= delivery.route }
        if at == inboxes.count || inboxes[at].route != delivery.route {
            inboxes.insert(Inbox(route: delivery.route), at: at)
        }
        guard inboxes[at].arrival(of: delivery) == .next else { return (false, inboxes[at].acknowledgement) }
        let followsGap = inboxes[at].advance(to: delivery, at: time)
        if followsGap { gapCount += 1 }
        return (true, inboxes[at].acknowledgement)
    }

    // MARK: Snapshots

    /// All but the ``progress``.
    var encodedMessages: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(8 + outboxes.reduce(20 * waitingCount) { $0 + $1.byteCount })
        bytes.put(firstVersion.map(Int64.init) ?? -1)
        for message in outboxes.lazy.flatMap(\.messages) {
            bytes.put(entry: message.entry)
            bytes.put(counted: message.bytes)
        }
        for message in held {
            bytes.append(message.group)
            bytes.put(counted: message.bytes)
        }
        return bytes
    }

    /// For comparing replicas and releases.
    var digest: UInt64 {
        outboxes.lazy.flatMap(\.messages).reduce(StableHash.fnv(progress.encoded) &+ UInt64(held.count)) {
            StableHash.mix($0, StableHash.fnv($1.bytes))
        }
    }
}

extension MessageStore {
    init(_ progress: DeliveryProgress, messages: ArraySlice<UInt8>) throws(RaftError) {
        var rest = ByteReader(messages, of: "saved messages between actors")
        firstVersion = UInt32(exactly: try rest.take(Int64.self))
        inboxes = progress.inboxes
        gapCount = inboxes.count(where: \.hasGap)
        for saved in progress.outboxes {
            let outbox = try Outbox(saved, from: &rest)
            waitingCount += outbox.messages.count
            outboxes.append(outbox)
        }
        while !rest.rest.isEmpty {
            let group = try rest.take(UInt8.self)
            hold(try rest.takeCounted()[...], in: group)
        }
    }
}
