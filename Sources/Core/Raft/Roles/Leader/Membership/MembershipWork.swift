/// A leader's membership changes in progress, with their callers, and the members that are leaving.
struct MembershipWork: Sendable {
    /// A caller that waits.
    struct Waiting: Sendable {
        let call: PendingCompletion
        let deadline: Instant?
    }

    /// A learner that must catch up before its caller gets an answer.
    struct CatchUp: Sendable {
        let learner: NodeID
        let waiting: Waiting
    }

    /// A request that changes nothing. Its answer waits for a round of heartbeats, as a read does, because a later leader
    /// may have changed the configuration.
    struct Confirmation: Sendable {
        let round: UInt64
        /// The learner that must then catch up, if any.
        let learner: NodeID?
        let waiting: Waiting
    }

    /// A request that waits for the commit of a configuration that only binds incarnations, or for a learner that is nearly
    /// ready.
    struct DeferredChange: Sendable {
        let order: PendingMembershipChange
        /// The end of its caller's timeout.
        let deadline: Instant?
        /// Why the learner is not ready; nil if the request waits for a commit.
        var refusal: RaftError?
    }

    /// A removed member. Its stream stays open for a while, so that the member learns of its removal.
    struct Departure: Sendable {
        let peer: NodeID
        /// The first configuration that does not contain the member.
        let configuration: LogIndex
        /// When the stream ends; nil until that configuration is committed.
        var endsAt: Instant?
        var isTold = false
    }

    /// The caller of the change in progress. Nil if an earlier leader started the change, or if it only binds
    /// incarnations.
    var change: Waiting?
    /// The callers that asked for fewer copies while nothing could be committed.
    var relaxing: [Waiting] = []
    /// The learner that the change adds, if its caller waits until the learner has caught up.
    var adding: NodeID?
    /// The voters with which the joint configuration is to end, if not those it names.
    var requestedVoters: [NodeID]?
    /// Why the change was undone. Its caller gets this error once the undo is committed.
    var undoReason: RaftError?
    /// The addresses of members that were found somewhere else than the configuration says; see
    /// ``Configuration/addresses``.
    var found: [NodeID: String] = [:]
    var deferredChange: DeferredChange?
    var confirmations: [Confirmation] = []
    var catchUps: [CatchUp] = []
    /// Sorted by id.
    var departures: [Departure] = []
    /// Set once this leader's vote is removed and the other members know it: the latest time at which it steps down.
    var stepDownDeadline: Instant?
    /// The member that this leader has then asked to start an election.
    var successor: NodeID?
    /// Whether it has asked any member to start an election since then.
    var hasRequestedElection = false
    /// See ``NodeStatus/repairs``.
    var repairs: [String] = []
    /// See ``NodeStatus/takenBack``.
    var takenBack: [UInt64] = []
    /// The latest use of a standby in this term.
    var replacement: (voter: NodeID, standby: NodeID)?

    /// Whether no membership change is in progress or waiting, and this leader keeps its vote.
    var isIdle: Bool { change == nil && deferredChange == nil && requestedVoters == nil && stepDownDeadline == nil }

    /// Whether, besides, nobody waits for the end of an earlier change.
    var isEmpty: Bool {
        isIdle && undoReason == nil && relaxing.isEmpty && confirmations.isEmpty && catchUps.isEmpty
            && departures.isEmpty
    }
}
