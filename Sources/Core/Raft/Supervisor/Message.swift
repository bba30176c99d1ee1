/// A message to the node, by its sender. All messages go through one mailbox, and the ``Supervisor`` routes them.
enum Message: Sendable {
    case client(ClientRequest)
    case admin(AdminRequest)
    case peer(PeerEvent)
    case local(LocalEvent)

    /// A request to use the replicated state.
    enum ClientRequest: Sendable {
        case propose(Proposal)
        case read(PendingCall, ReadConsistency = .linearizable)
        /// Waits until everything committed so far is on disk in the given number of zones.
        case awaitCopies(Int, PendingCompletion)

        var call: PendingCall {
            switch self {
            case .propose(let proposal): proposal.call
            case .read(let call, _): call
            case .awaitCopies(_, let call): call
            }
        }
    }

    /// A request to operate the node or its cluster.
    enum AdminRequest: Sendable {
        case initialize(ClusterConfiguration, PendingCompletion)
        case transfer(to: NodeID?, PendingCompletion)
        indirect case changeMembership(PendingMembershipChange)
        case triggerSnapshot(PendingSnapshot)
        case pushSnapshot(to: NodeID?, PendingSnapshot)
        case resumeWrites(PendingCompletion)
        case acceptState(PendingCompletion)
        case stop(PendingCompletion?)

        var call: PendingCall? {
            switch self {
            case .initialize(_, let call), .transfer(_, let call), .resumeWrites(let call), .acceptState(let call): call
            case .changeMembership(let order): order.call
            case .triggerSnapshot(let call), .pushSnapshot(_, let call): call
            case .stop(let call): call
            }
        }
    }

    /// What another member has sent, or what the transport has found out about it.
    enum PeerEvent: Sendable {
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
        /// This member refused a connection because this node was removed from the cluster.
        case removed(by: NodeID)
        /// This node is its cluster's only member, but another one has data of a time when that cluster was larger.
        case outgrown(knownBy: NodeID)
    }

    /// What the node's own parts report.
    enum LocalEvent: Sendable {
        // From the log.
        case durable(WriteID)
        case writeFailed(RaftError)
        /// The log's disk is full or nearly full. Nil if there is room again.
        case logRoom(RaftError?)
        /// The log is damaged at or before this entry, and a verified snapshot covers it.
        case logUnreadable(through: LogIndex)

        // From the state machine.
        indirect case stateRoom(StateRoom.Change)
        case applied(through: LogIndex)
        /// The digest of the state machine's state after some entry.
        case digested(StateDigest)
        indirect case seals(SealEvent)
        case applyFailed(RaftError)
        /// Callers have begun or ceased to wait for new entries at this node.
        case commitWaiters(arePresent: Bool)

        // From the work on snapshots.
        indirect case snapshotBuilt(SnapshotManifest)
        case snapshotFailed(SnapshotID, RaftError)
        /// One of this node's own snapshots was to be sent, but its bytes are damaged.
        case snapshotUnreadable(SnapshotID, RaftError)
        indirect case snapshotPiece(SnapshotPieceResult)
        /// The state machine has switched to the state of this snapshot.
        indirect case snapshotInstalled(SnapshotManifest)

        // From the StreamSupervisor.
        /// A replication stream has opened, to this incarnation of the peer. Zero if the transport does not report
        /// incarnations, and nil if it does not report the hello.
        case streamStarted(
            NodeID, StreamID, incarnation: Incarnation = Incarnation(rawValue: 0), versions: SupportedVersions? = nil,
            isWitness: Bool? = false)
        case streamEnded(NodeID, StreamID, reason: String)
        /// The entries of an append message were read from disk and sent.
        case appendRead(ReadAppend)

        /// This many writes came from a member, or from callers near it; see ``WriteOrigins``.
        case wrote(UInt32, near: NodeID)

        // From the clock, and from whoever schedules this node's elections.
        case tick
        /// The loop was blocked or suspended for this long after the time at which the role wanted to wake up.
        case overslept(Duration)
        /// A timer was this late, whether or not the role still needed it.
        case paused(Duration)
        /// This member is to be the first leader of a new cluster, and need not wait for its election timer. Or it is
        /// its turn to campaign on its host.
        case campaign
    }

    /// How much the message counts towards ``Configuration/maximumWaitingCalls``.
    var callCount: Int { if case .client(.propose(let proposal)) = self { proposal.entryCount } else { 1 } }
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
