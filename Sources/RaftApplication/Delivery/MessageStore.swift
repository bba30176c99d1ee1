internal import DequeModule
internal import Raft

/// The replicated part of the messages between actors: the messages that a group has sent and that are not known to have
/// arrived, and how far each sender's messages are applied.
struct MessageStore: Sendable {
    struct Outbox {
        var mark: DeliveryProgress.Outbox
        var messages = Deque<(entry: LogID, bytes: [UInt8])>()
        var byteCount = 0

        /// Of the message at an offset; of the last confirmed one for -1.
        func position(at offset: Int) -> MessagePosition {
            guard offset >= 0 else { return mark.confirmed }
            return MessagePosition(entry: messages[offset].entry, number: mark.confirmed.number &+ UInt64(offset + 1))
        }

        func count(through last: MessagePosition) -> Int {
            firstOffset(below: messages.count) { position(at: $0) > last }
        }

        /// A tenth beyond the limit is kept for those who have sent little of the newest messages, so that a flood from a few
        /// actors does not shut out the others.
        func isFull(for sender: ActorAddress) -> Bool {
            let limit = MessageStore.maximumBacklog
            guard messages.count >= limit.count || byteCount >= limit.bytes else { return false }
            guard messages.count < limit.count / 10 * 11, byteCount < limit.bytes / 10 * 11 else { return true }
            let (newest, mark) = (messages.suffix(1000), AddressedMessage.mark(of: sender))
            var room = max(newest.count / 50, 1)
            for (_, bytes) in newest.reversed() where AddressedMessage.isFrom(mark, bytes) {
                room -= 1
                if room == 0 { return true }
            }
            return false
        }
    }

    /// A route with so much takes no new messages. It still takes replies and returned messages, which have no way back.
    static let maximumBacklog = (count: 100_000, bytes: 64 << 20)
    /// Above the largest entry that any configuration allows. A smaller message is left to the leader's own limit.
    static let maximumBodyBytes = 4 << 20

    /// Both in the order of their routes.
    private(set) var outboxes: [Outbox] = []
    private(set) var inboxes: [DeliveryProgress.Inbox] = []
    private(set) var waitingCount = 0
    /// Replies and returned messages that have arrived during a hold. They have no way back, so they wait for an
    /// operator: a leader cannot tell whether the other members can apply them by now.
    private(set) var held: [(group: UInt8, bytes: [UInt8])] = []
    private var heldByteCount = 0
    /// The version of the service at the first message. A group with an earlier one may have members that know no messages.
    private var firstVersion: UInt32?

    // Not replicated: they begin again with each start and each restored snapshot.
    private(set) var returnedCount = 0
    private(set) var lastReturn = ""
    private(set) var gapCount = 0

    var isEmpty: Bool { outboxes.isEmpty && inboxes.isEmpty }
    var progress: DeliveryProgress { DeliveryProgress(outboxes: outboxes.map(\.mark), inboxes: inboxes) }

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
        if !message.note.isEmpty, isHoldFull, held.suffix(100).contains(where: { Self.isFor(message.sender, $0.bytes) })
        {
            let reason = "the sender's group keeps \(held.count) replies with \(heldByteCount) bytes after a trap"
            return sendBack(message, because: reason, on: home, in: entry)
        }
        var message = message
        firstVersion = firstVersion ?? version
        message.requiredVersion = max(message.requiredVersion, firstVersion ?? 0)
        post(message, on: route, in: entry)
    }

    /// A message that is on its way back already is dropped, so that none travels for ever.
    mutating func sendBack(_ message: AddressedMessage, because reason: String, on route: MessageRoute, in entry: Stamp)
    {
        returnedCount += 1
        lastReturn = "\(message.text): \(reason)"
        if message.purpose != .returned { post(message.returned(because: reason), on: route, in: entry) }
    }

    mutating func hold(_ message: ArraySlice<UInt8>, in group: UInt8) {
        held.append((group, Array(message)))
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
        for (group, bytes) in all.dropFirst() + all.prefix(1) {
            post(
                try AddressedMessage(decoding: bytes[...]), on: MessageRoute(source: group, destination: group),
                in: entry)
        }
    }

    mutating func dropHeld() { (held, heldByteCount) = ([], 0) }

    /// The entry that is being applied.
    struct Stamp {
        let id: LogID
        let time: LeaderTime
    }

    mutating func post(_ message: AddressedMessage, on route: MessageRoute, in entry: Stamp) {
        let at = outboxes.place(of: route)
        if at == outboxes.count || outboxes[at].mark.route != route {
            let origin = StableHash.mix(entry.id.index.rawValue, UInt64(bitPattern: entry.time.nanoseconds)) | 1
            outboxes.insert(Outbox(mark: DeliveryProgress.Outbox(route: route, origin: origin)), at: at)
        }
        let bytes = message.encoded
        outboxes[at].messages.append((entry.id, bytes))
        outboxes[at].byteCount += bytes.count
        outboxes[at].mark.last = MessagePosition(entry: entry.id, number: outboxes[at].mark.last.number &+ 1)
        waitingCount += 1
    }

    mutating func confirm(_ confirmation: DeliveryEntry.Confirmation) {
        guard let count = outboxes[confirmation.route]?.count(through: confirmation.last), count > 0 else { return }
        let at = outboxes.place(of: confirmation.route)
        outboxes[at].mark.confirmed = outboxes[at].position(at: count - 1)
        for _ in 0..<count { outboxes[at].byteCount -= outboxes[at].messages.removeFirst().bytes.count }
        // A deque never shrinks by itself.
        if outboxes[at].messages.isEmpty { outboxes[at].messages = [] }
        waitingCount -= count
    }

    /// The messages of one actor that are not known to have arrived, and those that are held for it.
    func backlog(of sender: ActorAddress) -> Int {
        let mark = AddressedMessage.mark(of: sender)
        return outboxes.lazy.flatMap(\.messages).count { AddressedMessage.isFrom(mark, $0.bytes) }
            + held.count { Self.isFor(sender, $0.bytes) }
    }

    // MARK: Receiving

    /// Returns whether it is the next message of its route, and then notes it as received.
    mutating func accept(_ delivery: Delivery, at time: LeaderTime) -> (isNext: Bool, acknowledgement: Acknowledgement)
    {
        let at = inboxes.place(of: delivery.route)
        if at == inboxes.count || inboxes[at].route != delivery.route {
            inboxes.insert(DeliveryProgress.Inbox(route: delivery.route), at: at)
        }
        let known = inboxes[at].acknowledgement
        let last = delivery.origin == known.origin ? known.last : MessagePosition()
        let isRepeated = delivery.position <= last
        // Only the oldest message proves that those before it will never come.
        let isEarly = delivery.previous > last && !delivery.isOldest
        let isForeign = known.isForeign(to: delivery.origin, at: delivery.entry.index)
        let isNext = isForeign ? delivery.takesOver : !isRepeated && !isEarly
        guard delivery.round == known.round, isNext else { return (false, known) }
        if delivery.previous != known.last || last != known.last {
            noteGap(at, from: last, to: delivery.previous, forgetting: last == known.last ? 0 : known.last.number, time)
        }
        let round = known.round &+ (delivery.endsRound || isForeign ? 1 : 0)
        inboxes[at].acknowledgement = Acknowledgement(origin: delivery.origin, last: delivery.position, round: round)
        return (true, inboxes[at].acknowledgement)
    }

    /// - Parameter count: the messages of a group that was created again since.
    private mutating func noteGap(
        _ at: Int, from last: MessagePosition, to previous: MessagePosition, forgetting count: UInt64,
        _ time: LeaderTime
    ) {
        let distance = max(max(last.number, previous.number) - min(last.number, previous.number), 1)
        inboxes[at].gap.lostCount &+= previous > last ? distance : 0
        inboxes[at].gap.unsentCount &+= count &+ (previous < last ? distance : 0)
        inboxes[at].gap.time = time
        gapCount += 1
    }

    // MARK: Snapshots

    /// All but the ``progress``.
    var encodedMessages: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(8 + outboxes.reduce(20 * waitingCount) { $0 + $1.byteCount })
        bytes.put(firstVersion.map(Int64.init) ?? -1)
        for (entry, message) in outboxes.lazy.flatMap(\.messages) {
            bytes.put(entry: entry)
            bytes.put(counted: message)
        }
        for (group, message) in held {
            bytes.append(group)
            bytes.put(counted: message)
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
        gapCount = inboxes.count { $0.gap != DeliveryProgress.Gap() }
        for mark in progress.outboxes {
            var outbox = Outbox(mark: mark)
            for _ in 0..<(mark.last.number &- mark.confirmed.number) {
                let (entry, bytes) = (try rest.takeEntry(), try rest.takeCounted())
                outbox.messages.append((entry, bytes))
                outbox.byteCount += bytes.count
            }
            waitingCount += outbox.messages.count
            outboxes.append(outbox)
        }
        while !rest.rest.isEmpty {
            let group = try rest.take(UInt8.self)
            hold(try rest.takeCounted()[...], in: group)
        }
    }
}

extension [MessageStore.Outbox] {
    subscript(route: MessageRoute) -> MessageStore.Outbox? {
        let at = place(of: route)
        return at < count && self[at].mark.route == route ? self[at] : nil
    }

    fileprivate func place(of route: MessageRoute) -> Int { firstOffset(below: count) { self[$0].mark.route >= route } }
}

extension [DeliveryProgress.Inbox] {
    fileprivate func place(of route: MessageRoute) -> Int { firstOffset(below: count) { self[$0].route >= route } }
}
