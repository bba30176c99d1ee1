/// A leadership transfer in progress (dissertation §3.10). Until it succeeds or fails, proposals are refused and reads
/// wait.
struct LeadershipTransfer: Sendable {
    enum Cause: Equatable, Sendable {
        case asked
        /// This node is stopping.
        case stopping
        /// An operator has accepted the state of the target.
        case accepted
        /// The target ranks higher by this criterion. The health is this node's own.
        case outranked(LeaderRanking.Criterion, LeaderRanking.Health)

        var criterion: LeaderRanking.Criterion? {
            if case .outranked(let criterion, _) = self { criterion } else { nil }
        }

        /// Completes a sentence that ends with the target.
        var reason: String {
            switch self {
            case .asked: ""
            case .stopping: ", because this node is stopping"
            case .accepted: ", whose state an operator has accepted"
            case .outranked(.commits, _): ", which reaches enough members for the copies of each write"
            case .outranked(.health, .full): ", which has room for more entries"
            case .outranked(.health, .trapped): ", because the program of this node has trapped or hangs"
            case .outranked(.health, .slow), .outranked(.health, .stalled): ", whose disk is faster"
            case .outranked(.health, .lacksSnapshot):
                ", because this node cannot make a snapshot for a member that needs one"
            case .outranked(.health, _): ", because the state of this node differs"
            case .outranked(.permission, _): ", because this node should never lead"
            case .outranked(.links, _): ", which reaches more voters"
            case .outranked(.probation, _), .outranked(.preference, _): ", which is preferred as leader"
            case .outranked(.writes, _): ", because most writes come from its zone"
            case .outranked(.distance, _): ", which is nearer to a quorum"
            }
        }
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
    /// Why each learner that is ready could not be promoted, so that each reason is logged once.
    var unpromoted: [(learner: NodeID, reason: String)] = []
    /// Whether the log has said that acknowledged writes are on fewer disks than usual.
    var hasFewerCopies = false
}
