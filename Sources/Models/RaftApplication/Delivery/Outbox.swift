internal import DequeModule
internal import Raft

/// The messages that a group has sent on one route, and that are not known to have arrived. Replicated.
struct Outbox: Sendable {
    /// The outbox without its messages.
    struct Progress: Equatable {
        let route: MessageRoute
        /// Tells this outbox from that of a group which was created again under the same name, and whose indexes
        /// therefore begin again. Never 0.
        let origin: UInt64
        /// The last message that the group has forgotten, because it has arrived.
        var confirmed = MessagePosition()
        var last = MessagePosition()
    }

    struct Message {
        /// The entry that has sent it.
        let entry: LogID
        /// An encoded ``AddressedMessage``.
        let bytes: [UInt8]
    }

    private(set) var progress: Progress
    private(set) var messages = Deque<Message>()
    private(set) var byteCount = 0
    private var returned = MessageLoad()

    init(route: MessageRoute, origin: UInt64) { progress = Progress(route: route, origin: origin) }

    /// Reads the messages of a saved outbox.
    init(_ progress: Progress, from reader: inout ByteReader) throws(RaftError) {
        self.progress = progress
        for _ in 0..<(progress.last.number &- progress.confirmed.number) {
            store(Message(entry: try reader.takeEntry(), bytes: try reader.takeCounted()))
        }
    }

    var route: MessageRoute { progress.route }

    /// The position of the message at an offset. For -1, that of the last confirmed one.
    func position(at offset: Int) -> MessagePosition {
        guard offset >= 0 else { return progress.confirmed }
        return MessagePosition(entry: messages[offset].entry, number: progress.confirmed.number &+ UInt64(offset + 1))
    }

    func count(through last: MessagePosition) -> Int { firstOffset(below: messages.count) { position(at: $0) > last } }

    private mutating func store(_ message: Message) {
        messages.append(message)
        byteCount += message.bytes.count
        if AddressedMessage.isReturned(message.bytes) { returned.add(message.bytes) }
    }

    mutating func append(_ message: Message) {
        store(message)
        progress.last = MessagePosition(entry: message.entry, number: progress.last.number &+ 1)
    }

    /// Forgets messages that have arrived, and returns their number.
    mutating func confirm(through last: MessagePosition) -> Int {
        let count = count(through: last)
        progress.confirmed = position(at: count - 1)
        for _ in 0..<count {
            let bytes = messages.removeFirst().bytes
            byteCount -= bytes.count
            if AddressedMessage.isReturned(bytes) { returned.remove(bytes) }
        }
        // A deque never shrinks by itself.
        if messages.isEmpty { messages = [] }
        return count
    }

    var isHalfFull: Bool {
        let limit = MessageStore.maximumBacklog
        return messages.count >= limit.count / 2 || byteCount >= limit.bytes / 2
    }

    /// - Parameter countsReturned: as before cluster version 5, when returned messages could push out all others.
    private func load(countsReturned: Bool) -> MessageLoad {
        let ignored = countsReturned ? MessageLoad() : returned
        return MessageLoad(count: messages.count - ignored.count, bytes: byteCount - ignored.bytes)
    }

    /// Why it takes no further message of an actor; nil if it does.
    func refusal(of sender: ActorAddress, countsReturned: Bool) -> String? {
        let load = load(countsReturned: countsReturned)
        guard isFull(for: sender, at: load) else { return nil }
        return "\(load.count) messages with \(load.bytes) bytes wait for the receiver's group"
    }

    /// A full outbox takes another tenth from actors that have sent less than 2 % of its newest messages. So a flood
    /// from a few actors does not shut out the others.
    private func isFull(for sender: ActorAddress, at load: MessageLoad) -> Bool {
        let limit = MessageStore.maximumBacklog
        guard load.reaches(limit) else { return false }
        guard load.count < limit.count / 10 * 11, load.bytes < limit.bytes / 10 * 11 else { return true }
        let newest = messages.suffix(1000)
        let filter = AddressedMessage.SenderFilter(sender)
        var room = max(newest.count / 50, 1)
        for message in newest.reversed() where filter.matches(message.bytes) {
            room -= 1
            if room == 0 { return true }
        }
        return false
    }
}

/// A limit on both the number of messages and their total size.
struct SizeLimit {
    let count: Int
    let bytes: Int
}

extension [Outbox] {
    /// The outboxes must be sorted by their routes.
    subscript(route: MessageRoute) -> Outbox? {
        let at = place(of: route)
        return at < count && self[at].route == route ? self[at] : nil
    }

    /// Where the outbox of a route is, or belongs.
    func place(of route: MessageRoute) -> Int { firstOffset(below: count) { self[$0].route >= route } }
}
