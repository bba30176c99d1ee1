/// The role of a node.
public enum NodeRole: String, Sendable, Hashable {
    case follower, candidate, leader, learner
    /// The node has not started, or has stopped; see ``NodeStatus/stopReason``.
    case stopped
}

/// The state of a node at the end of a step.
public struct NodeStatus: Sendable {
    public var id: NodeID
    public var cluster: String
    public var incarnation: Incarnation
    public var role: NodeRole
    public var currentTerm: Term
    /// The leader, as far as this node knows.
    public var leader: LeaderHint?
    /// Why this node finds no leader: the voters that it cannot reach or that refuse their vote, and why. Nil while it hears
    /// a leader, or knows no reason.
    public var noLeaderReason: String?
    /// The last entry of the log.
    public var last: LogID
    /// The last entry that is durable on this node's disk.
    public var durableIndex: LogIndex
    public var commitIndex: LogIndex
    public var lastApplied: LogIndex
    /// The newest durable snapshot; nil when there is none.
    public var snapshot: SnapshotStatus?
    /// Why the last snapshot could not be made; nil once one has been. Meanwhile the log grows, and backups fail.
    public var snapshotProblem: String?
    /// The log has been purged through this entry.
    public var purged: LogIndex = 0
    /// The configuration that this node uses, committed or not. Nil on a node that belongs to no cluster.
    public var configuration: ClusterConfiguration?
    /// The entry that holds ``configuration``. Pass it as `ifUnchangedSince` to a membership change.
    public var configurationID: LogID
    /// The newest version of the program's commands that may be proposed, because every member can apply it; see
    /// ``Configuration/applicationVersion``.
    public var applicationVersion: UInt32 = 0
    /// The newest cluster version that is known to be committed.
    package var clusterVersion = ClusterVersion.first
    /// What the fields about members and leader were last derived from.
    private var source: (changeCount: Int, isCommitted: Bool, leader: NodeID?, removedBy: NodeID?) = (
        -1, false, nil, nil
    )
    /// Whether this node is a replica of an idle group on a host, and neither sends nor expects heartbeats.
    public var isResting = false
    /// Whether this node has been removed from the cluster. It serves nothing, and can be stopped.
    public var isRemoved: Bool
    /// On a leader: the new settings of the members that contradict their recorded zones, and so count for none.
    package var changedZones: [NodeID: String] = [:]
    /// On a leader: the progress of each other member. At most one heartbeat interval old.
    public var peers: [PeerStatus] = []
    /// The members that this node reaches. Nil if it neither leads nor follows, or if ``LinkWatch`` is off.
    package var links: MemberLinks?
    /// On a follower: ``HeartbeatRequest/missingLinks`` of its leader.
    var missingLinks: [BrokenLink]?
    /// On a leader: the end of its lease, on this node's own clock. Until then it can serve ``ReadConsistency/lease``
    /// reads without asking other members. Nil without a lease.
    public var leaseExpiry: Instant?
    /// Counts of the client sessions that this node has applied.
    public var sessions = SessionCounts()
    /// On a leader: how many of the voters that currently answer may still fail before the cluster can no longer
    /// commit. Negative if too few answer already. At most one heartbeat interval old; nil on every other node.
    public var failureTolerance: Int?
    /// On the leader of a cluster in which a witness votes: on which disks the acknowledged writes are. At most one
    /// heartbeat interval old; nil otherwise.
    public var copies: CopyStatus?
    /// On a leader: what it does about standbys and members that rejoin, or why it waits. Sentences for people, at most two
    /// heartbeat intervals old.
    public var repairs: [String] = []
    /// On a leader: the slow disks, flapping links and probations that count against members in ``LeaderRanking``, as
    /// sentences for people.
    package var handicaps: [String] = []
    /// On a leader: the tokens of the members that may give up their damaged data.
    var takenBack: [UInt64] = []
    /// On a leader: the leadership transfer in progress, or nil. At most one heartbeat interval old.
    public var transfer: TransferStatus?
    /// On a leader: the members whose answers or state differ although they have applied the same entries. While it is not
    /// decided which state wins, all compared members. At most one heartbeat interval old; empty on every other node.
    public var differingMembers: [NodeID] = []
    /// On a leader: what has made writes wait or fail within the last second; nil if nothing has, and on every other node.
    public var overload: Overload?
    /// Why the cluster takes no writes after members have differed, with the ways on; nil if it takes them.
    public var writeStop: String?
    /// Whether no other member may have the state that answered. It stays as it was when this node last led.
    var mayHoldOnlyState = false
    /// Nil unless this node is closed.
    package var difference: StateDifference?
    /// Where the last state that a repair has replaced here differed.
    package var differingField: String?
    /// On a leader: the last entry at which it compared the states of at least two members; 0 if it has compared none.
    public var comparedIndex: LogIndex = 0
    /// Set while the disk that holds the log is full or nearly full. As a leader, the node then refuses commands.
    /// Cleared automatically when there is room again.
    public var logShortage: RaftError?
    /// Why the node stopped on its own. Nil while it runs, and after a requested stop.
    public var stopReason: RaftError?

    init(_ state: borrowing NodeState, role: NodeRole, cluster: String, incarnation: Incarnation) {
        self.init(notStarted: state.me, cluster: cluster)
        self.incarnation = incarnation
        update(state, role: role)
    }

    /// Copies what a step may have changed.
    mutating func update(_ state: borrowing NodeState, role: NodeRole) {
        self.role = role
        currentTerm = state.currentTerm
        last = state.log.last
        durableIndex = state.durableIndex
        commitIndex = state.commitIndex
        lastApplied = state.lastApplied
        if snapshot?.id != state.snapshots.newest?.id { snapshot = state.snapshots.newest.map(SnapshotStatus.init) }
        if state.snapshots.problem != nil || snapshotProblem != nil { snapshotProblem = state.snapshots.problem }
        purged = state.log.purged.index
        let now = (state.membership.changeCount, state.isConfigurationCommitted, state.leader, state.removedBy)
        if source != now {
            source = now
            updateMembers(state)
        }
        let reason = state.noLeaderReason
        if reason != nil || noLeaderReason != nil { noLeaderReason = reason }
        if state.contradictedCommit != nil, stopReason == nil { stopReason = state.contradiction }
        if state.seals.copyThrough > 0 || writeStop != nil {
            writeStop = state.seals.stop?.text(field: state.differingField)
        }
        if state.difference != nil || difference != nil { difference = state.difference }
        if state.differingField != nil || differingField != nil { differingField = state.differingField }
        isResting = state.isResting
        if (logShortage == nil) != (state.room.ofDisk == nil) { logShortage = state.room.ofDisk }
    }

    private mutating func updateMembers(_ state: borrowing NodeState) {
        configuration = state.membership.current
        configurationID = state.membership.currentID
        // Each role begins with a new status, often while the newest configuration is not committed.
        if let policy = state.membership.newest(committedThrough: state.commitIndex)?.policy {
            clusterVersion = max(clusterVersion, policy.version)
            applicationVersion = max(applicationVersion, policy.applicationVersion)
        }
        leader = state.leaderHint
        isRemoved = state.isRemoved
    }

    /// Whether this incarnation has its role for good, and has applied all that an earlier one can have acknowledged.
    package var hasRejoined: Bool {
        guard let configuration, let member = configuration.member(id), !configuration.isJoint else { return false }
        return member.incarnation == incarnation && !member.isPromotedWhenReady && lastApplied >= configurationID.index
    }

    /// Why this member does not have the role that it should have; nil if it does.
    package var lackOfVote: String? {
        guard let configuration, let member = configuration.member(id) else { return "it is not a member yet" }
        if member.isPromotedWhenReady || configuration.isRetired(id) { return "it waits for its vote" }
        guard member.incarnation ?? incarnation == incarnation else { return "an earlier incarnation has its place" }
        return configuration.isJoint ? "the voters are changing" : nil
    }

    package func peersOnProbation(now: Instant) -> [NodeID] { peers.filter { $0.probationEnd ?? now > now }.map(\.id) }

    /// Clears the fields that only a leader sets.
    mutating func endLeadership() {
        if !peers.isEmpty { peers = [] }
        if !repairs.isEmpty { (repairs, takenBack) = ([], []) }
        if !handicaps.isEmpty { handicaps = [] }
        leaseExpiry = nil
        failureTolerance = nil
        copies = nil
        transfer = nil
        if !differingMembers.isEmpty { differingMembers = [] }
        comparedIndex = 0
        overload = nil
    }

    init(notStarted id: NodeID, cluster: String) {
        self.id = id
        self.cluster = cluster
        incarnation = Incarnation(rawValue: 0)
        role = .stopped
        currentTerm = 0
        last = .zero
        durableIndex = 0
        commitIndex = 0
        lastApplied = 0
        configurationID = .zero
        isRemoved = false
    }
}

extension NodeStatus: CustomStringConvertible {
    /// A single line for logs, such as
    /// `node 2: follower of 3 in term 9; log ends 5021@8, committed 5020, applied 5019`.
    public var description: String {
        let state = role == .follower || role == .learner ? leader.map { "\(role) of \($0.id)" } : nil
        let log = "log ends \(last), committed \(commitIndex), applied \(lastApplied)"
        let reason = stopReason.map { " (\($0.message))" } ?? ""
        let removal = isRemoved ? " (removed from the cluster)" : ""
        return "node \(id): \(state ?? role.rawValue)\(removal)\(reason) in term \(currentTerm); \(log)"
    }
}

/// A durable snapshot, never one that is still being built or received.
public struct SnapshotStatus: Sendable, Hashable {
    public var id: SnapshotID
    /// The last entry that the snapshot includes.
    public var last: LogID
    public var byteCount: UInt64

    init(_ manifest: SnapshotManifest) {
        id = manifest.id
        last = manifest.last
        byteCount = manifest.byteCount
    }
}

/// The progress of a leadership transfer.
public struct TransferStatus: Sendable, Hashable {
    public var target: NodeID
    /// Whether the target has been asked to start an election. Before that, it receives the rest of the log.
    public var isTold: Bool
    /// How many entries the target is missing.
    public var lag: UInt64
}

/// What a leader knows about another member.
public struct PeerStatus: Sendable, Hashable {
    public var id: NodeID
    /// The last entry that the peer is known to hold on disk, identical to the leader's.
    public var matchIndex: LogIndex
    /// The next entry to send to the peer.
    public var nextIndex: LogIndex
    /// How many append messages to the peer are unanswered.
    public var inflightCount: Int
    /// Whether the leader is still searching for the point where the two logs agree. It then sends one append at a
    /// time.
    public var isProbing: Bool
    /// Whether the peer is receiving a snapshot because the log no longer holds the entries that it needs.
    public var isReceivingSnapshot: Bool
    /// Whether a replication stream to the peer is open.
    public var isReachable: Bool
    /// Why the peer is unreachable; nil while it is reachable.
    public var lastFailure: String?
    /// The time since the peer last answered.
    public var sinceHeard: Duration
    /// How many entries of the leader's log the peer is not known to hold.
    public var lag: UInt64
    /// How long the peer has been steady: answering, and caught up with its log and its state, at every heartbeat. Nil if it is not
    /// steady. A new leader measures from the start.
    public var steadyFor: Duration?
    /// The shortest recent round trip to the peer; nil if none was measured.
    public var roundTrip: Duration?
    /// The newest cluster version that the peer can read; nil while it cannot be reached, or if the transport does not report
    /// it (``PeerLinkObserver/linkOpened(to:)``).
    public var version: ClusterVersion?
    /// Why the peer gets no entries although it can be reached: it is too old to read or to apply them. Completes a sentence
    /// that begins with the node. Nil if it gets them.
    public var incompatibility: String?
    /// Why the peer does not catch up although it answers. It does not count for ``NodeStatus/failureTolerance`` then.
    /// Completes a sentence that begins with the node. Nil if it catches up.
    public var stall: String?
    /// Whether the peer has a fault that the leader lacks; see ``LeaderRanking``.
    package var wouldLeadWorse = false
    /// Until when the peer counts as on probation, by this leader's clock. It is a time because a resting group's status stays.
    package var probationEnd: Instant?

    init(_ progress: Progress, last: LogIndex, now: Instant) {
        id = progress.peer
        matchIndex = progress.matchIndex
        nextIndex = progress.nextIndex
        inflightCount = progress.inflight.count
        isProbing = progress.state == .probe
        isReceivingSnapshot = if case .snapshot = progress.state { true } else { false }
        isReachable = progress.stream != nil
        lastFailure = progress.contact.lastFailure
        sinceHeard = now - progress.contact.answeredAt
        lag = progress.lag(behind: last)
        steadyFor = progress.contact.steadySince.map { now - $0 }
        roundTrip = progress.contact.roundTrip.shortest
        version = progress.facts.versions?.cluster
    }
}
