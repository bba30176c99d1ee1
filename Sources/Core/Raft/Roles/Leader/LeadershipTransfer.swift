/// A leadership transfer in progress (dissertation §3.10). Until it succeeds or fails, proposals are refused and reads
/// wait.
struct LeadershipTransfer: Sendable {
    enum Cause: Sendable {
        case asked
        /// This node is stopping.
        case stopping
        /// This node's preference is never to lead.
        case neverLeads
        /// The target is a preferred leader.
        case isPreferred
        /// This node's log has no room for more entries, and the target's has.
        case isFull
        /// This node's program waits after a trap, or hangs.
        case isTrapped
        /// Too few voters or zones store this node's entries, and the target reaches enough.
        case lacksCopies
        /// The target reaches more voters than this node.
        case reachesMore
        /// This node is far from a quorum, and the target is near one.
        case isNearer
        /// This node's disk is slow, and a quorum has fast ones.
        case isSlow
        /// This node's state differs from that of most members.
        case differs
        /// This node cannot make the snapshot that a member needs.
        case lacksSnapshot
    }

    let target: NodeID
    let cause: Cause
    /// After this moment the transfer has failed, and this node continues to lead.
    let deadline: Instant
    let call: PendingCompletion?
    /// Whether the target holds the whole log and was asked to start an election.
    var isSent = false
}

/// A requested transfer that has not begun. Writes and reads continue while it waits for its target's state machine.
struct TransferRequest: Sendable {
    /// Nil for the best voter.
    let target: NodeID?
    /// After this moment it is refused instead.
    let deadline: Instant
    let call: PendingCompletion
}

/// What a leader remembers for automatic transfers and promotions.
struct LeadershipWork: Sendable {
    /// When this leader was elected, and in which term.
    var since: Instant = .zero
    var term: Term = 0
    /// What it had applied by then. A young leader knows of no earlier state to compare its peers with.
    var appliedAtElection: LogIndex = 0
    var timers = DerivedTimers()
    /// When the last automatic transfer failed. The next one waits for a while.
    var failedAt: Instant?
    /// Since when another voter has reached more voters than this leader.
    var worseConnectedSince: Instant?
    /// Since when another voter has been much nearer to a quorum than this leader.
    var farSince: Instant?
    /// Why each learner that is ready could not be promoted, so that each reason is logged once.
    var unpromoted: [(learner: NodeID, reason: String)] = []
    /// Whether the log has said that acknowledged writes are on fewer disks than usual.
    var hasFewerCopies = false
}
