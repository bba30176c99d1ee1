internal import DequeModule
internal import Raft

/// The messages that have reached a group and cannot be applied yet. Replicated. Only an operator discards any.
///
/// A held message begins a queue for its sender and receiver. Their later messages join it, so the pair keeps its order and
/// the route goes on. The queues follow from the log alone. Whether a message is undelivered also depends on the state of
/// its receiver, so nothing that another actor can see depends on those.
///
/// A message that finds its outbox full returns to its sender without leaving the group. It waits in a queue here too,
/// where it delays no other pair.
///
/// An actor or a group is *full* at the limits of ``ParkingUsage``. Work for it is then treated as follows:
/// - A client's message is refused as held, and another actor's message goes back to its sender's `undelivered`.
/// - A timer waits until there is room.
/// - A query is served.
/// - A reply, or a call of `undelivered` or `gaveUp`, is accepted, because it finishes earlier work.
struct ParkedMessages: Sendable {
    /// By ``AddressedMessage/pair``. None is empty.
    private(set) var queues: [UInt64: Deque<ParkedMessage>] = [:]
    private(set) var undelivered: [ParkedMessage] = []
    /// As ``Acknowledgement/round``, for the deliveries from the queues.
    private(set) var round: UInt32 = 0
    private(set) var usage = ParkingUsage()
    /// Rises when a queue gets another first message, other than by a delivery. Not replicated.
    private(set) var revision = 0

    var count: Int { usage.total.count }
    var queuedCount: Int { count - undelivered.count }
    var isUnused: Bool { count == 0 && round == 0 }

    /// In the same order on every replica.
    var all: [ParkedMessage] { queues.sorted { $0.key < $1.key }.flatMap(\.value) + undelivered }

    func hasQueue(for message: AddressedMessage) -> Bool { !queues.isEmpty && queues[message.pair] != nil }

    mutating func add(_ message: ParkedMessage) {
        usage.add(message)
        guard message.state != .undelivered else { return undelivered.append(message) }
        if queues[message.pair] == nil { revision += 1 }
        queues[message.pair, default: []].append(message)
    }

    /// Returns whether a delivery has the first message of its queue, and then removes that. If its entry is left out, the
    /// message stays, with a new id that names that entry.
    mutating func accept(_ delivery: Delivery, of pair: UInt64, in entry: LogID) -> Bool {
        guard delivery.round == round, var first = queues[pair]?.first, first.id == delivery.position else {
            return false
        }
        if delivery.endsRound {
            first.id = MessagePosition(entry: entry, number: 1)
            first.state = .leftOut
            queues[pair]?[0] = first
            round &+= 1
            revision += 1
            return false
        }
        queues[pair]?.removeFirst()
        if queues[pair]?.isEmpty == true { queues[pair] = nil }
        usage.remove(first)
        return true
    }

    /// Returns the undelivered messages that are to be sent again.
    mutating func carryOut(_ order: ParkingOrder) -> [ParkedMessage] {
        let before = all
        var retried: [ParkedMessage] = []
        self = ParkedMessages(round: round, revision: revision + 1)
        for var message in before {
            switch (order.selection.contains(message) ? order.action : nil, message.state) {
            case (.drop?, _): continue
            case (.retry?, .undelivered):
                retried.append(message)
                continue
            case (.retry?, .suspended): message.state = .queued
            case (.suspend?, .leftOut): message.state = .suspended
            default: break
            }
            add(message)
        }
        return retried
    }

    // MARK: Snapshots

    /// Covers which messages wait, but not their bytes.
    var digest: UInt64 {
        all.reduce(UInt64(round)) { StableHash.mix($0, $1.pair &+ $1.id.entry.index.rawValue) }
    }

    func encode(into bytes: inout [UInt8]) {
        bytes.put(round)
        bytes.put(UInt64(count))
        for message in all { message.encode(into: &bytes) }
    }
}

extension ParkedMessages {
    init(from reader: inout ByteReader) throws(RaftError) {
        round = try reader.take(UInt32.self)
        for _ in 0..<(try reader.take(UInt64.self)) { add(try ParkedMessage(from: &reader)) }
    }
}
