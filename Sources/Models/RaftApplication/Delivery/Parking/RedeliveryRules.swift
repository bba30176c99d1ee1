internal import DequeModule
internal import Raft

/// Decides, for one term of a leader, when it delivers the queues of ``ParkedMessages``. Pure.
///
/// There may be many queues, and they may be held for days. So it searches them only after a change of the queues or the
/// holds, and then serves those that it has found in turn.
struct RedeliveryRules {
    /// What the leader knows besides the replicated state.
    struct Conditions {
        /// Changes with the holds.
        var quarantineRevision = 0
        /// How many messages may be proposed at a time.
        var maximumCount = SenderRules.maximumBatch.count
        /// The entries that an operator has skipped.
        var skippedEntries: Set<LogID> = []
        var isHeld: (ParkedMessage) -> Bool
    }

    struct Batch {
        let pair: UInt64
        var deliveries: [Delivery] = []
    }

    /// What to do now. Report the end of each batch and each order.
    struct Step {
        var batches: [Batch] = []
        var orders: [ParkingOrder] = []
        /// Call ``RedeliveryRules/woke()`` after this time.
        var wake: Duration?
    }

    private static let searchInterval = Duration.milliseconds(250)

    /// The pairs whose queues may be ready.
    private var turns = Deque<UInt64>()
    /// The pairs whose first message was left out. They go last, so that the others have arrived if it traps again.
    private var lastTurns = Deque<UInt64>()
    /// First messages that are held at ``quarantineRevision``.
    private var held: Set<MessagePosition> = []
    private var quarantineRevision: Int?
    /// The ``ParkedMessages/revision`` of the last search; nil if another is needed anyway.
    private var searchedRevision: Int?
    private var maySearch = true
    private var openCount = 0

    mutating func step(_ parked: ParkedMessages, _ conditions: Conditions) -> Step {
        var step = Step()
        guard openCount == 0 else { return step }
        if quarantineRevision != conditions.quarantineRevision {
            quarantineRevision = conditions.quarantineRevision
            held = []
            searchedRevision = nil
        }
        if searchedRevision != parked.revision, maySearch {
            search(parked)
            step.wake = Self.searchInterval
        }
        let limit = SizeLimit(
            count: min(conditions.maximumCount, SenderRules.maximumBatch.count), bytes: SenderRules.maximumBatch.bytes)
        var load = MessageLoad()
        while !load.reaches(limit), let pair = turns.popFirst() ?? lastTurns.popFirst() {
            var batch = Batch(pair: pair)
            for message in parked.queues[pair] ?? [] {
                guard !load.reaches(limit), message.state != .suspended else { break }
                if message.state == .leftOut, conditions.skippedEntries.contains(message.id.entry) {
                    // A later leader may not know of the skip.
                    step.orders.append(ParkingOrder(action: .suspend, selection: .one(message.id)))
                    break
                }
                if conditions.isHeld(message) {
                    held.insert(message.id)
                    break
                }
                load.add(message.bytes)
                batch.deliveries.append(Delivery(of: message, round: parked.round))
            }
            if !batch.deliveries.isEmpty { step.batches.append(batch) }
        }
        openCount = step.batches.count + step.orders.count
        return step
    }

    private mutating func search(_ parked: ParkedMessages) {
        let firsts = parked.queues.values.compactMap(\.first).filter { !held.contains($0.id) }.sorted { $0.id < $1.id }
        turns = Deque(firsts.filter { $0.state == .queued }.map(\.pair))
        lastTurns = Deque(firsts.filter { $0.state == .leftOut }.map(\.pair))
        searchedRevision = parked.revision
        maySearch = false
    }

    /// Notes the end of a batch or an order.
    ///
    /// - Parameter pair: that of a batch which was applied; otherwise nil.
    mutating func ended(continuing pair: UInt64?) {
        openCount -= 1
        if let pair { turns.append(pair) } else { searchedRevision = nil }
    }

    mutating func woke() { maySearch = true }
}
