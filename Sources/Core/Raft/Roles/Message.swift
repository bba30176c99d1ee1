/// A message to the node. All messages go through one mailbox to the current role.
enum Message: Sendable {
    // From callers.
    case propose(Proposal)
    case read(PendingCall, ReadConsistency = .linearizable)
    case initialize(ClusterConfiguration, PendingCompletion)
    case transfer(to: NodeID?, PendingCompletion)
    indirect case changeMembership(PendingMembershipChange)
    case stop(PendingCompletion?)
    case triggerSnapshot(PendingSnapshot)
    case pushSnapshot(to: NodeID?, PendingSnapshot)
    /// This member is to be the first leader of a new cluster, and need not wait for its election timer. Or it is
    /// its turn to campaign on its host.
    case campaign
    /// Waits until everything committed so far is on disk in the given number of zones.
    case awaitCopies(Int, PendingCompletion)
    /// Callers have begun or ceased to wait for new entries at this node.
    case commitWaiters(arePresent: Bool)

    // From peers.
    case request(PeerRequest, reply: any ReplyPath)
    case reply(PeerReply, from: NodeID)

    /// A connection from this member ended without a goodbye.
    case connectionBroke(from: NodeID)
    /// Nothing listens at the suspected leader's address.
    case found(Suspicion)
    /// A request to this member could not be delivered.
    case unreachable(NodeID, at: String, reason: String)
    /// This member was not found at its configured address, but at the one in ``Configuration/addresses``.
    case foundElsewhere(NodeID, at: String)
    /// This member has set its data aside, and asks to return as this incarnation.
    case rejoining(NodeID, Incarnation)
    /// This member has damaged data, and asks whether it may set that aside; see ``PeerHooks/takesBack``.
    case rejoinQuestion(NodeID, token: UInt64)

    // From this node's own disk, state machine and streams.
    case durable(WriteID)
    case writeFailed(RaftError)
    /// The log's disk is full or nearly full. Nil if there is room again.
    case logRoom(RaftError?)
    indirect case stateRoom(StateRoom.Change)
    case applied(through: LogIndex)
    /// The digest of the state machine's state after some entry.
    case digested(StateDigest)
    case applyFailed(RaftError)
    indirect case snapshotBuilt(SnapshotManifest)
    case snapshotFailed(SnapshotID, RaftError)
    /// One of this node's own snapshots was to be sent, but its bytes are damaged.
    case snapshotUnreadable(SnapshotID, RaftError)
    /// The log is damaged at or before this entry, and a verified snapshot covers it.
    case logUnreadable(through: LogIndex)
    indirect case snapshotPiece(SnapshotPieceResult)
    /// The state machine has switched to the state of this snapshot.
    indirect case snapshotInstalled(SnapshotManifest)
    /// A replication stream has opened, to this incarnation of the peer. Zero if the transport does not report
    /// incarnations, and nil if it does not report versions.
    case streamStarted(
        NodeID, StreamID, incarnation: Incarnation = Incarnation(rawValue: 0), versions: SupportedVersions? = nil,
        isWitness: Bool = false)
    case streamEnded(NodeID, StreamID, reason: String)
    /// The entries of an append message were read from disk and sent.
    case appendRead(ReadAppend)

    /// This member refused a connection because this node was removed from the cluster.
    case removed(by: NodeID)

    // From the clock.
    case tick
    /// The loop was blocked or suspended for this long after the time at which the role wanted to wake up.
    case overslept(Duration)
    /// A timer was this late, whether or not the role still needed it.
    case paused(Duration)

    /// How much the message counts towards ``Configuration/maximumWaitingCalls``.
    var callCount: Int { if case .propose(let proposal) = self { proposal.entryCount } else { 1 } }
}

/// An append message whose entries had to be read from disk, and how far they went.
struct ReadAppend: Sendable {
    var peer: NodeID
    var stream: StreamID
    var sequence: UInt64
    var last: LogIndex
    var bytes: Int
}

/// The result of storing one piece of a snapshot that a leader sent.
struct SnapshotPieceResult: Sendable {
    enum Outcome: Sendable {
        case written(through: UInt64)
        /// This was the last piece. The snapshot is complete and durable.
        case durable
        case failed(RaftError)
    }
    var manifest: SnapshotManifest
    var outcome: Outcome
    /// The leader's stream, and the path for the reply.
    var stream: StreamID
    var path: any ReplyPath
    /// Whether a relay has sent it for the leader.
    var isRelayed = false
}
