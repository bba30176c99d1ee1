internal import Raft

/// How far a group has applied the messages of one route. Replicated.
///
/// This is what makes delivery exactly once and in order. A sender repeats a message until it is acknowledged, so the
/// log may hold it many times. The inbox lets only the next message through, and advances in the entry that applies it.
///
/// A recovery may lose committed entries, which the inbox notices in three ways:
/// - If the receiver has lost entries, the sender's oldest message follows one that is missing. The inbox applies the
///   message, and counts the lost ones.
/// - If the sender has lost entries, a message has a higher index but a lower number, because a recovery makes indexes
///   jump ahead. The inbox applies the message, and counts those that had arrived from the lost entries.
/// - After the loss of the whole sending group, or a first recovery of it, a message has a far lower index, or another
///   *origin*, which identifies an outbox. The inbox waits. The sender takes the route over after 30 s in which the
///   other generation sends nothing.
struct Inbox: Equatable, Sendable {
    enum Arrival {
        /// It is to be applied.
        case next
        /// It was applied before.
        case duplicate
        /// The message before it is missing. The sender repeats both.
        case early
        /// It was sent before the sender knew of the current ``Acknowledgement/round``, and is repeated.
        case ofAnotherRound
        /// Another generation of the sending group uses the route.
        case ofAnotherGeneration
    }

    /// The messages that recoveries have harmed.
    struct Gap: Equatable {
        /// Messages that had arrived in entries which the receiver has lost.
        var lostCount: UInt64 = 0
        /// Messages that have arrived from entries which the sender has lost.
        var unsentCount: UInt64 = 0
        /// When the last of them was noticed.
        var time = LeaderTime(nanoseconds: 0)
    }

    let route: MessageRoute
    var acknowledgement = Acknowledgement()
    var gap = Gap()

    var hasGap: Bool { gap != Gap() }

    func arrival(of delivery: Delivery) -> Arrival {
        guard delivery.round == acknowledgement.round else { return .ofAnotherRound }
        if isOfAnotherGeneration(delivery) { return delivery.takesOver ? .next : .ofAnotherGeneration }
        let last = lastPosition(from: delivery.origin)
        if delivery.position <= last { return .duplicate }
        // If the sender has no older message left, the missing ones will never come: this group has lost them in a recovery.
        if delivery.previous > last, !delivery.isOldest { return .early }
        return .next
    }

    /// Notes that the next message is applied, and returns whether there is a gap before it.
    mutating func advance(to delivery: Delivery, at time: LeaderTime) -> Bool {
        let last = lastPosition(from: delivery.origin)
        let senderIsNew = last != acknowledgement.last
        let followsGap = senderIsNew || delivery.previous != last
        if followsGap {
            let previous = delivery.previous
            let distance = max(max(last.number, previous.number) - min(last.number, previous.number), 1)
            if previous > last { gap.lostCount &+= distance }
            if previous < last { gap.unsentCount &+= distance }
            // A group that was created again has lost all that it had sent.
            if senderIsNew { gap.unsentCount &+= acknowledgement.last.number }
            gap.time = time
        }
        if delivery.endsRound || isOfAnotherGeneration(delivery) { acknowledgement.round &+= 1 }
        acknowledgement.origin = delivery.origin
        acknowledgement.last = delivery.position
        return followsGap
    }

    private func lastPosition(from origin: UInt64) -> MessagePosition {
        origin == acknowledgement.origin ? acknowledgement.last : MessagePosition()
    }

    private func isOfAnotherGeneration(_ delivery: Delivery) -> Bool {
        acknowledgement.isOfAnotherGeneration(than: delivery.origin, at: delivery.entry.index)
    }
}
