internal import DequeModule
internal import Raft

/// The messages that actors have sent on this replica, and that no ``MessageRecord`` has covered yet.
///
/// A faulty actor may send other messages on each replica and in each replay. So nothing here is numbered by its place in
/// the queue. The ``Key`` of a message depends only on its own sender, and a correct actor's message has the same one
/// everywhere. Records cover consecutive ranges of keys, so exactly one has that message, whichever leaders write them.
struct UnloggedMessages: Sendable {
    /// The order of the messages. It does not depend on the order in which one entry sends to different receivers.
    struct Key: Equatable, Comparable {
        /// The entry that has sent the message.
        var index = LogIndex.zero
        /// See ``AddressedMessage/pair``.
        var pair: UInt64 = 0
        /// Counts the messages of that pair in that entry.
        var number: UInt32 = 0

        static func < (a: Key, b: Key) -> Bool { (a.index, a.pair, a.number) < (b.index, b.pair, b.number) }
    }

    /// The messages of one actor for one group.
    struct Source: Hashable {
        /// See ``ActorAddress/stableHash``.
        let sender: UInt64
        let destination: UInt8
    }

    private struct Item {
        var key: Key
        let sender: UInt64
        let message: MessageRecord.Message

        var source: Source { Source(sender: sender, destination: message.route.destination) }
    }

    /// A record is larger only for a single message.
    private static let recordBytes = 256 << 10
    /// The bytes that a leader proposes at a time. The group's clients wait behind them.
    private static let proposalBytes = 2 << 20

    /// The end of the last record. It follows from the log alone.
    private(set) var loggedThrough = Key()
    private(set) var size = MessageLoad()
    private(set) var counts: [Source: Int] = [:]
    private var sorted = Deque<Item>()
    /// Those of the last entry that has sent any, as they were sent. More may follow, so they have no numbers yet.
    private var newest: [Item] = []

    var isUnused: Bool { size.count == 0 && loggedThrough == Key() }

    /// Returns the message's ``AddressedMessage/pair``.
    @discardableResult
    mutating func append(_ message: AddressedMessage, on route: MessageRoute, in entry: MessageStore.Stamp) -> UInt64 {
        if newest.last?.key.index != entry.id.index { sortNewest() }
        let item = Item(
            key: Key(index: entry.id.index, pair: message.pair), sender: message.sender.stableHash,
            message: MessageRecord.Message(route: route, entry: entry.id, time: entry.time, bytes: message.encoded))
        newest.append(item)
        count(item)
        return item.key.pair
    }

    /// Removes and returns the messages that a record covers. Nil if it does not follow the last one, and must be ignored.
    mutating func advance(over record: MessageRecord) -> [MessageRecord.Message]? {
        guard record.after == loggedThrough, record.through > loggedThrough else { return nil }
        var covered: [MessageRecord.Message] = []
        loggedThrough = record.through
        sortNewest()
        while let item = sorted.first, item.key <= loggedThrough {
            covered.append(sorted.removeFirst().message)
            size.remove(item.message.bytes)
            let rest = counts[item.source, default: 0] - 1
            counts[item.source] = rest > 0 ? rest : nil
        }
        // Neither collection shrinks by itself.
        if sorted.isEmpty {
            sorted = []
            counts = [:]
        }
        return covered
    }

    /// The next records for a leader to propose. Each fits into an entry of `limit` bytes.
    func records(limit: Int) -> [MessageRecord] {
        var records: [MessageRecord] = []
        var room = 0
        var total = 0
        for item in inOrder {
            guard total < Self.proposalBytes else { return records }
            var message = item.message
            message.fit(into: limit)
            if message.encodedByteCount > room {
                records.append(MessageRecord(after: records.last?.through ?? loggedThrough, through: item.key))
                room = min(limit, Self.recordBytes) - MessageRecord.overhead
            }
            records[records.count - 1].messages.append(message)
            records[records.count - 1].through = item.key
            room -= message.encodedByteCount
            total += message.encodedByteCount
        }
        // The record covers all of its last entry, so that extra messages which other replicas have computed for that entry are
        // not logged later.
        if let last = records.last?.through {
            records[records.count - 1].through = Key(index: last.index, pair: .max, number: .max)
        }
        return records
    }

    private var inOrder: some Sequence<Item> { [sorted, Deque(numberedNewest)].joined() }

    private var numberedNewest: [Item] {
        guard newest.count > 1 else { return newest }
        // The sort is stable, so each pair keeps its order.
        var items = newest.sorted { $0.key.pair < $1.key.pair }
        for at in items.indices.dropFirst() where items[at].key.pair == items[at - 1].key.pair {
            items[at].key.number = items[at - 1].key.number &+ 1
        }
        return items
    }

    private mutating func sortNewest() {
        sorted.append(contentsOf: numberedNewest)
        newest.removeAll(keepingCapacity: newest.count < 16)
    }

    private mutating func count(_ item: Item) {
        size.add(item.message.bytes)
        counts[item.source, default: 0] += 1
    }

    // MARK: Snapshots

    /// Covers who has sent how many messages to whom, but not their bytes.
    var digest: UInt64 {
        inOrder.reduce(loggedThrough.index.rawValue) { StableHash.mix($0, $1.key.pair &+ $1.key.index.rawValue) }
    }

    func encode(into bytes: inout [UInt8]) {
        bytes.put(loggedThrough)
        bytes.put(UInt64(size.count))
        for item in inOrder {
            bytes.put(item.key)
            bytes.put(item.sender)
            bytes.put(item.message)
        }
    }
}

extension UnloggedMessages {
    init(from reader: inout ByteReader) throws(RaftError) {
        loggedThrough = try reader.takeUnloggedKey()
        for _ in 0..<(try reader.take(UInt64.self)) {
            let item = Item(
                key: try reader.takeUnloggedKey(), sender: try reader.take(UInt64.self),
                message: try reader.takeRecordedMessage())
            sorted.append(item)
            count(item)
        }
    }
}
