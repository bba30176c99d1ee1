internal import DequeModule
internal import Raft

/// The replicated part of the messages between actors: the messages that a group has sent and that are not known to have
/// arrived, how far each sender's messages have arrived, and those that are parked.
/// See docs/internals/safety/delivery.md.
struct MessageStore: Sendable {
    /// The entry that is being applied.
    struct Stamp {
        let id: LogID
        let time: LeaderTime
        /// False for an entry with ``EarlierRules/sendsUnloggedMessages``.
        var logsMessages = true
    }

    /// A route with this backlog takes no new messages. It still takes replies and returned messages, which cannot be sent
    /// back.
    static let maximumBacklog = SizeLimit(count: 100_000, bytes: 64 << 20)
    /// Above the largest entry that any configuration allows. A smaller message is left to the leader's own limit.
    static let maximumBodyBytes = 4 << 20

    /// Both in the order of their routes.
    private(set) var outboxes: [Outbox] = []
    private(set) var inboxes: [Inbox] = []
    private var inOutboxes = MessageLoad()
    private(set) var unlogged = UnloggedMessages()
    var parked = ParkedMessages()
    var held = KeptReplies()
    /// The version of the service at the first message. A group with an earlier one may have members that know no messages.
    private var firstVersion: UInt32?

    // Not replicated: they begin again with each start and each restored snapshot.
    private(set) var returnedCount = 0
    private(set) var lastReturn = ""
    private(set) var gapCount = 0
    /// Whoever applies the entries takes and reports them.
    var mismatches: [MessageRecord.Mismatch] = []
    /// Who has messaged whom. The Applier takes it after each run, for the next seal.
    var sent: [SealPart] = []

    var isEmpty: Bool { outboxes.isEmpty && inboxes.isEmpty && hasShortForm }
    /// The messages that the group has sent, and that are not known to have arrived.
    var waitingCount: Int { inOutboxes.count + unlogged.size.count }
    /// All messages that it stores.
    var count: Int { waitingCount + parked.count + held.count }
    var byteCount: Int { inOutboxes.bytes + unlogged.size.bytes + parked.usage.total.bytes + held.size.bytes }
    var progress: DeliveryProgress { DeliveryProgress(outboxes: outboxes.map(\.progress), inboxes: inboxes) }

    // MARK: Sending

    /// Sends an actor's message, or returns it at once.
    mutating func send(_ message: AddressedMessage, on route: MessageRoute, in entry: Stamp, version: UInt32) {
        let home = route.withinSource
        // An oversized message must not take room from those that can be delivered.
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
        // A logged message meets the limit when its record is applied.
        if !entry.logsMessages, let reason = refusal(ofUnlogged: message, on: route) {
            return sendBack(message, because: reason, on: home, in: entry)
        }
        var message = message
        firstVersion = firstVersion ?? version
        message.requiredVersion = max(message.requiredVersion, firstVersion ?? 0)
        enqueue(message, on: route, in: entry)
    }

    /// A message that is on its way back already stays here, so that none travels for ever.
    mutating func sendBack(_ message: AddressedMessage, because reason: String, on route: MessageRoute, in entry: Stamp)
    {
        if !entry.logsMessages {
            sendBack(unlogged: message, because: reason, on: route, in: entry)
        } else if message.purpose == .returned {
            park(message, as: .undelivered, because: reason, in: entry)
        } else {
            enqueue(message.returned(because: reason, sentAt: entry.id.index), on: route, in: entry)
        }
    }

    /// Puts a message on its way, without any check.
    mutating func enqueue(_ message: AddressedMessage, on route: MessageRoute, in entry: Stamp) {
        guard entry.logsMessages else { return enqueue(unlogged: message, on: route, in: entry) }
        sent.append(SealPart(unlogged.append(message, on: route, in: entry), in: entry.id.index))
    }

    /// Puts the leader's messages into the outboxes, in the place of those that this replica has computed.
    mutating func apply(_ record: MessageRecord, in entry: Stamp) throws(RaftError) {
        guard let computed = unlogged.advance(over: record) else { return }
        mismatches += record.mismatches(with: computed)
        for (offset, logged) in record.messages.enumerated() {
            if let returned = try returnedByFullOutbox(logged) {
                // The returned message is already in its sender's group. On a route, it would delay the messages of other
                // actors.
                let id = MessagePosition(entry: entry.id, number: UInt64(offset + 1))
                parked.add(ParkedMessage(returned, id: id, .queued))
                note(returned)
                continue
            }
            if AddressedMessage.isReturned(logged.bytes) { note(try AddressedMessage(decoding: logged.bytes[...])) }
            appendToOutbox(logged)
        }
    }

    private func returnedByFullOutbox(_ logged: MessageRecord.Message) throws(RaftError) -> AddressedMessage? {
        guard inOutboxes.reaches(Self.maximumBacklog) else { return nil }
        let message = try AddressedMessage(decoding: logged.bytes[...])
        guard message.purpose == .message,
            let reason = outboxes[logged.route]?.refusal(of: message.sender, countsReturned: false)
        else { return nil }
        return message.returned(because: reason, sentAt: logged.entry.index)
    }

    mutating func appendToOutbox(_ message: MessageRecord.Message) {
        let at = outboxes.place(of: message.route)
        if at == outboxes.count || outboxes[at].route != message.route {
            let origin = StableHash.mix(message.entry.index.rawValue, UInt64(bitPattern: message.time.nanoseconds)) | 1
            outboxes.insert(Outbox(route: message.route, origin: origin), at: at)
        }
        outboxes[at].append(Outbox.Message(entry: message.entry, bytes: message.bytes))
        inOutboxes.add(message.bytes)
    }

    mutating func confirm(_ confirmation: DeliveryEntry.Confirmation) {
        let at = outboxes.place(of: confirmation.route)
        guard at < outboxes.count, outboxes[at].route == confirmation.route else { return }
        let bytesBefore = outboxes[at].byteCount
        inOutboxes.count -= outboxes[at].confirm(through: confirmation.last)
        inOutboxes.bytes -= bytesBefore - outboxes[at].byteCount
    }

    private mutating func note(_ returned: AddressedMessage) {
        noteReturn(of: returned.textOfOriginal, because: returned.reasonOfReturn)
    }

    mutating func noteReturn(of message: String, because reason: String) {
        returnedCount += 1
        lastReturn = "\(message): \(reason)"
    }

    /// The messages of one actor that are not known to have arrived, and those that are parked for it.
    func backlog(of actor: ActorAddress) -> Int {
        let filter = AddressedMessage.SenderFilter(actor)
        let hash = actor.stableHash
        let loggedCount = outboxes.lazy.flatMap(\.messages).count { filter.matches($0.bytes) }
        let unloggedCount = unlogged.counts.filter { $0.key.sender == hash }.values.reduce(0, +)
        return loggedCount + unloggedCount + parked.usage.count(for: actor) + held.messages.count { $0.isFor(actor) }
    }

    // MARK: Parking

    /// Parks the message that the entry delivers.
    mutating func park(
        _ message: AddressedMessage, as state: ParkedMessage.State, because reason: String = "", in entry: Stamp
    ) {
        parked.add(ParkedMessage(message, id: MessagePosition(entry: entry.id, number: 1), state, reason: reason))
    }

    mutating func carryOut(_ order: ParkingOrder, in entry: Stamp, version: UInt32, groupCount: Int) throws(RaftError) {
        if order.selection.includesKeptReplies {
            if order.action == .retry { try retryHeld(in: entry) }
            if order.action == .drop { dropHeld() }
        }
        for message in parked.carryOut(order).compactMap(\.message) {
            let route = MessageRoute(from: message.receiver, to: message.sender, groupCount: groupCount)
            if let original = message.original {
                send(original, on: route, in: entry, version: version)
            } else {
                // There is nothing to send again, but its receiver may take it by now.
                enqueue(message, on: route.withinSource, in: entry)
            }
        }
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

    /// Whether no message was ever logged or parked. The snapshot then leaves out those parts.
    private var hasShortForm: Bool { unlogged.isUnused && parked.isUnused }
    /// Begins the saved messages otherwise. It is no ``firstVersion``.
    private static let loggedFormMark: Int64 = -2

    /// All but the ``progress``.
    ///
    ///     once messages are logged or parked: i64 -2 · the last logged key ·
    ///         u64 count of (key, u64 hash of the sender, sent message) · u32 round · u64 count of `ParkedMessage`
    ///     i64 first version, or -1 · for each message in an outbox: u64 term, u64 index, u32 length and message ·
    ///     for each kept reply: u8 group, u32 length and message
    var encodedMessages: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(64 + 20 * count + byteCount)
        if !hasShortForm {
            bytes.put(Self.loggedFormMark)
            unlogged.encode(into: &bytes)
            parked.encode(into: &bytes)
        }
        bytes.put(firstVersion.map(Int64.init) ?? -1)
        for message in outboxes.lazy.flatMap(\.messages) {
            bytes.put(entry: message.entry)
            bytes.put(counted: message.bytes)
        }
        for message in held.messages {
            bytes.append(message.group)
            bytes.put(counted: message.bytes)
        }
        return bytes
    }

    /// For comparing replicas and releases. Equal messages may have different bytes, so these do not count.
    var digest: UInt64 { StableHash.mix(digestOfRoutes, StableHash.mix(unlogged.digest, parked.digest)) }
    var digestOfRoutes: UInt64 { StableHash.fnv(progress.encoded) &+ UInt64(held.count) }
}

extension MessageStore {
    init(_ progress: DeliveryProgress, messages: ArraySlice<UInt8>) throws(RaftError) {
        var rest = ByteReader(messages, of: "saved messages between actors")
        var first = try rest.take(Int64.self)
        if first == Self.loggedFormMark {
            unlogged = try UnloggedMessages(from: &rest)
            parked = try ParkedMessages(from: &rest)
            first = try rest.take(Int64.self)
        }
        firstVersion = UInt32(exactly: first)
        inboxes = progress.inboxes
        gapCount = inboxes.count(where: \.hasGap)
        for saved in progress.outboxes {
            let outbox = try Outbox(saved, from: &rest)
            inOutboxes.count += outbox.messages.count
            inOutboxes.bytes += outbox.byteCount
            outboxes.append(outbox)
        }
        while !rest.rest.isEmpty {
            let group = try rest.take(UInt8.self)
            hold(try rest.takeCounted()[...], in: group)
        }
    }
}
