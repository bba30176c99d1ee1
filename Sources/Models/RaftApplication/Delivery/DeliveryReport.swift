internal import Raft

/// What a leader tells operators about undelivered messages and gaps, in its status and its log. Pure.
struct DeliveryReport {
    /// How long the status reports a gap.
    private static let gapMemory = Duration.seconds(24 * 3600)
    private static let warningInterval = Duration.seconds(10)

    private var waitingCount = 0
    private var returnedCount = 0
    private var heldCount = 0
    private var parked = MessageLoad()
    private var refusesWork = false
    private var gapCount = 0
    private var inboxesWithGaps: [Inbox] = []
    private var warnedAt: Instant?
    /// The undelivered messages since the last warning.
    private var unreportedCount = 0

    /// - Parameter returnedCount: the messages that earlier leaders have warned of.
    mutating func beginTerm(returnedCount: Int) {
        self.returnedCount = returnedCount
        waitingCount = 0
        gapCount = 0
        inboxesWithGaps = []
    }

    /// Returns the warnings to log.
    mutating func update(from store: MessageStore, time: LeaderTime, now: Instant) -> [String] {
        var warnings: [String] = []
        unreportedCount += max(store.returnedCount - returnedCount, 0)
        returnedCount = store.returnedCount
        waitingCount = store.waitingCount + store.parked.queuedCount
        parked = store.parked.usage.total
        refusesWork = !store.parked.usage.excess.isEmpty
        heldCount = store.held.count
        let mayWarn = warnedAt.map { now - $0 >= Self.warningInterval } ?? true
        if unreportedCount > 0, mayWarn {
            let others = unreportedCount > 1 ? " (and \(unreportedCount - 1) other messages)" : ""
            warnings.append("cannot deliver \(MemberText.escaped(store.lastReturn))\(others)")
            warnedAt = now
            unreportedCount = 0
        }
        if store.gapCount != gapCount {
            gapCount = store.gapCount
            inboxesWithGaps = store.inboxes.filter(\.hasGap)
            if let text = textOfGaps(at: time) { warnings.append(text) }
        }
        return warnings
    }

    func add(to status: inout AgendaStatus, time: LeaderTime) {
        status.messageCount = waitingCount
        status.returnedMessageCount = returnedCount
        if let text = textOfGaps(at: time) {
            status.hasMessageGap = true
            status.deliveryProblems.append(text)
        }
        status.parkedMessageCount = parked.count + heldCount
        status.parkedMessageBytes = parked.bytes
        if parked.count > 0 {
            let consequence = refusesWork ? ", so that new work is refused" : ""
            status.deliveryProblems.append(
                "messages between actors that are held or undelivered: \(parked.count)\(consequence); see `raft held list`"
            )
        }
        guard heldCount > 0 else { return }
        status.deliveryProblems.append(
            "replies and undelivered messages that are kept after a trap or a skipped entry: \(heldCount); once all members can apply them, run `raft held retry replies`"
        )
    }

    private func textOfGaps(at time: LeaderTime) -> String? {
        let recent = inboxesWithGaps.filter { time - $0.gap.time < Self.gapMemory }
        guard !recent.isEmpty else { return nil }
        let lost = recent.reduce(0) { $0 &+ $1.gap.lostCount }
        let unsent = recent.reduce(0) { $0 &+ $1.gap.unsentCount }
        return
            "a recovery has left a gap in the messages from the groups \(recent.map(\.route.source)): this group has lost \(lost) of them, and has applied \(unsent) whose senders have lost the entries that sent them; check the actors. Other routes show their gaps with their next message, and the log of the next backup names all"
    }
}
