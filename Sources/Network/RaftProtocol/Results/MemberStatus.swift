public import Raft

/// The status of one node, and its view of the cluster.
public struct MemberStatus: Hashable, Sendable {
    /// A member in the node's newest configuration.
    public struct Member: Hashable, Sendable {
        public let id: NodeID
        public let address: String
        /// The address of its separate listener for members; nil if it has none.
        public var peerAddress: String?
        public let isVoter: Bool
        /// The incarnation of the node that is this member; nil while none is bound to it.
        public let incarnation: Incarnation?
        /// Whether the member is preferred as leader, or must never lead.
        public let preference: LeadershipPreference
        /// Whether a learner is promoted automatically once it is ready.
        public let isPromotedWhenReady: Bool
        /// The data center, rack or cloud zone of the member; nil if it is not known.
        public var zone: String?
        /// On the leader: the member's new setting, if that contradicts ``zone``. The member then counts for no zone.
        package var changedZone: String?
        /// Whether the member is a witness: it votes, but keeps no data and never leads.
        public var isWitness = false
        /// Whether the learner replaces a silent voter of its zone.
        public var isStandby = false
        package init(
            id: NodeID, address: String, isVoter: Bool, incarnation: Incarnation? = nil,
            preference: LeadershipPreference = .ordinary, isPromotedWhenReady: Bool = false
        ) {
            self.preference = preference
            self.isPromotedWhenReady = isPromotedWhenReady
            self.id = id
            self.address = address
            self.isVoter = isVoter
            self.incarnation = incarnation
        }
    }

    /// A leader's view of another member.
    public struct Peer: Hashable, Sendable {
        public let id: NodeID
        /// The last entry that the member is known to have.
        public let matchIndex: LogIndex
        public let isReachable: Bool
        /// The time since the member last answered.
        public let heardBefore: Duration
        /// How long the member has answered every heartbeat and stayed near the end of the log; nil if it does not.
        public let steadyFor: Duration?
        /// Why the leader cannot reach the member; nil while it can.
        public var failure: String?
        /// The shortest recent round trip from the leader to the member; nil if none was measured.
        public var roundTrip: Duration?
        /// Why the member gets no entries although it can be reached: it is too old to read or apply them. Completes a sentence
        /// that begins with the node. Nil if it gets them.
        public var incompatibility: String?
        /// Why the member does not catch up although it answers. Completes a sentence that begins with the node. Nil if it does.
        public var stall: String?
        package init(
            id: NodeID, matchIndex: LogIndex, isReachable: Bool, heardBefore: Duration = .zero,
            steadyFor: Duration? = nil
        ) {
            self.heardBefore = heardBefore
            self.steadyFor = steadyFor
            self.id = id
            self.matchIndex = matchIndex
            self.isReachable = isReachable
        }
    }

    /// The progress of a leadership transfer.
    public struct Transfer: Hashable, Sendable {
        public let target: NodeID
        /// Whether the leader has asked the target to start an election. Before that, the target catches up.
        public let isTold: Bool
        /// The number of entries that the target is behind.
        public let lag: UInt64
        package init(target: NodeID, isTold: Bool, lag: UInt64) {
            self.target = target
            self.isTold = isTold
            self.lag = lag
        }
    }

    /// The certificates that a node uses and trusts, and when they expire. Times are seconds since 1970-01-01 UTC.
    public struct Certificates: Hashable, Sendable {
        /// The identity in the node's certificate.
        public var identity: String
        /// When the certificate, or one above it, expires.
        public var notAfter: Int64
        /// Whole days until ``notAfter``, by the node's clock; negative after it has passed.
        public var daysLeft: Int
        /// When the first of its trusted authorities expires; 0 if none is valid any more.
        public var authorityNotAfter: Int64
        /// When the first of its revocation lists must be renewed; nil without lists.
        public var listNextUpdate: Int64?
        public var revokedCount: UInt64
        /// The number of successful reloads since the node started.
        public var reloadCount: UInt64
        /// The number of failed reloads since the node started.
        public var failureCount: UInt64
        /// The number of connections closed by reloads since the node started.
        public var droppedCount: UInt64
        /// A problem that needs an operator's attention; nil if there is none.
        public var problem: String?
        /// The texts of the `CertificateID`s that its listeners present.
        package var inUse: [String] = []
        /// Whether it knows that one of those is revoked.
        package var isRevoked = false

        package init(
            identity: String, notAfter: Int64, daysLeft: Int, authorityNotAfter: Int64, listNextUpdate: Int64? = nil,
            revokedCount: UInt64 = 0, reloadCount: UInt64 = 0, failureCount: UInt64 = 0, droppedCount: UInt64 = 0,
            problem: String? = nil
        ) {
            self.identity = identity
            self.notAfter = notAfter
            self.daysLeft = daysLeft
            self.authorityNotAfter = authorityNotAfter
            self.listNextUpdate = listNextUpdate
            self.revokedCount = revokedCount
            self.reloadCount = reloadCount
            self.failureCount = failureCount
            self.droppedCount = droppedCount
            self.problem = problem
        }
    }

    /// The id of the node, and the name of its cluster.
    public var id: NodeID
    public var cluster: String
    /// `follower`, `candidate`, `leader`, `learner` or `stopped`.
    public var role: String
    public var term: Term
    /// The leader, as far as the node knows.
    public var leader: LeaderHint?
    /// The last entry of its log.
    public var last: LogID
    public var commit: LogIndex
    public var applied: LogIndex
    /// The last entry in its newest snapshot; zero if it has none.
    public var snapshot: LogIndex
    /// The members of the newest configuration in its log, sorted by id.
    public var members: [Member]
    /// The log entry with that configuration. Pass it to
    /// `ClusterAdministration.changeMembership(_:waiting:forced:ifUnchangedSince:timeout:)`.
    public var configuration: LogID
    /// The cluster's timers, and where it should be led and keep its entries.
    public var policy = ClusterConfiguration.Policy()
    /// For how long voters elect no other leader after they have heard from one, so that it can answer reads by its lease.
    /// Nil if leases are forbidden.
    public var leaseWindow: Duration?
    /// The newest cluster version that the node can read.
    public var supportedVersion = ClusterVersion.first
    /// Whether the node, as leader, raises the versions only on request (`--hold-cluster-version`).
    public var holdsVersion = false
    /// The `Configuration.applicationVersion` of its program.
    package var programVersion: UInt32?
    /// The version and the build of its program, as `raft --version` prints them.
    public var release: String?
    /// Whether the configuration is joint: a change of voters is in progress.
    public var isJoint: Bool
    /// Whether the node was removed from the cluster.
    public var isRemoved: Bool
    /// The other members as the leader sees them, sorted by id. Empty on other nodes.
    public var peers: [Peer]
    /// The number of further voters that may fail before nothing can be committed; negative if too few answer. Set only
    /// by a leader.
    public var failureTolerance: Int?
    /// On which disks the acknowledged writes are. Set only by the leader of a cluster in which a witness votes.
    public var copies: CopyStatus?
    /// What the leader does about standbys and members that rejoin, or why it waits. Set only by a leader.
    public var repairs: [String] = []
    /// See ``NodeStatus/handicaps``.
    package var handicaps: [String] = []
    /// The leadership transfer in progress; nil if there is none. Set only by a leader.
    public var transfer: Transfer?
    /// The members whose state differs from that of most others, although they have applied the same entries. Set only
    /// by a leader.
    public var differingMembers: [NodeID] = []
    /// See ``NodeStatus/currentWriteStop``.
    package var writeStop: String?
    /// See ``NodeStatus/overload``.
    package var overload: String?
    /// Whether the node serves nothing because its state differs. ``unavailableReason`` says where.
    package var isClosed = false
    package var differsOnPurpose = false
    /// The last entry after which the leader has compared the members' states; 0 if it has not yet. Set only by a
    /// leader.
    public var comparedIndex: LogIndex = 0
    /// The reason why the log has, or soon will have, no space: the disk is full. Meanwhile the node accepts no
    /// commands as leader. Nil while there is enough space.
    public var logShortage: String?
    /// Why the node finds no leader; nil while it knows one, or no reason.
    public var noLeaderReason: String?
    /// Why the node's last snapshot could not be made; nil once one has been.
    package var snapshotProblem: String?
    /// Grows while the node's process writes or verifies snapshots.
    package var snapshotProgress: UInt64?
    /// Why the node serves no clients; nil while it does.
    public var unavailableReason: String?
    /// The reason why the node has stopped; nil while it runs.
    public var stopReason: String?
    /// The node's certificates; nil if it does not report them.
    public var certificates: Certificates?
    /// What the node has done since it started; nil if it does not report it.
    package var activity: Activity?
    /// The node's regular backups; nil if it makes none.
    package var backups: Backups?
    package var safeguards: Safeguards?
    /// The members that the node reaches. Nil unless it is a single node that leads or follows.
    package var links: MemberLinks?
    /// Set only by the leader of an application.
    package var application: ApplicationStatus?

    package init(
        id: NodeID, cluster: String, role: String, term: Term, leader: LeaderHint?, last: LogID, commit: LogIndex,
        applied: LogIndex, snapshot: LogIndex, members: [Member], configuration: LogID = .zero, isJoint: Bool = false,
        isRemoved: Bool = false, peers: [Peer], failureTolerance: Int? = nil, transfer: Transfer? = nil,
        logShortage: String? = nil, stopReason: String?, certificates: Certificates? = nil
    ) {
        self.certificates = certificates
        self.logShortage = logShortage
        self.failureTolerance = failureTolerance
        self.transfer = transfer
        self.configuration = configuration
        self.isJoint = isJoint
        self.isRemoved = isRemoved
        self.id = id
        self.cluster = cluster
        self.role = role
        self.term = term
        self.leader = leader
        self.last = last
        self.commit = commit
        self.applied = applied
        self.snapshot = snapshot
        self.members = members
        self.peers = peers
        self.stopReason = stopReason
    }
}
