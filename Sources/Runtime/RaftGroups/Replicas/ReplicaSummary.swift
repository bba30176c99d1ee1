internal import Raft

/// What a scan needs of a node's status. The default stands for a replica without a node.
struct ReplicaSummary {
    var role = NodeRole.stopped
    var isResting = false
    var hasLeader = false
    var isRemoved = false
    var isMember = true
    /// Whether the deletion of its group is committed.
    var hasEnded = false
    /// Whether nothing suggests that it needs to be reconciled.
    var isInOrder = false
    var isRecovered = false
    var applied = LogIndex.zero
    /// The last entry that is committed, and durable here.
    var committed = LogIndex.zero
    /// Whether committed entries wait to be applied.
    var hasBacklog = false
    var lackOfVote: String?
    var isJoint = false
    var isFull = false
    /// See ``NodeStatus/closure``.
    var closure: String?
    var differsOnPurpose = false
    var hasWriteStop = false

    init() {}

    init(_ status: NodeStatus) {
        role = status.role
        isResting = status.isResting
        hasLeader = status.leader != nil
        isRemoved = status.isRemoved
        isMember = !isRemoved && status.configuration?.contains(status.id) != false
        lackOfVote = status.lackOfVote
        isJoint = status.configuration?.isJoint == true
        isFull = status.logShortage != nil
        closure = status.closure
        differsOnPurpose = status.difference?.isIntended == true
        hasWriteStop = status.currentWriteStop != nil
        isRecovered = status.configuration?.followsRecovery(at: status.last) == true
        applied = status.lastApplied
        committed = min(status.commitIndex, status.durableIndex)
        hasBacklog = role != .stopped && applied < committed
        hasEnded = status.configuration?.hasEnded == true && status.configurationID.index <= status.commitIndex
        // A learner has no timer that would tell it that its leader is gone.
        isInOrder =
            hasLeader && !isRemoved && (role != .learner || isResting) && status.peers.allSatisfy(\.isReachable)
    }
}
