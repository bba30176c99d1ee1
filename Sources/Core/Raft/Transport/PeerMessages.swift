/// Identifies a replication stream. Ids never repeat within a process and start at a random number, so that a reply to
/// an earlier stream can be recognized (D10, R19).
package struct StreamID: Hashable, Sendable, RawRepresentable, CustomStringConvertible {
    package let rawValue: UInt64
    package init(rawValue: UInt64) { self.rawValue = rawValue }
    package var description: String { String(rawValue, radix: 16) }
}

/// The RequestVote message (Figure 2), also used for pre-votes (dissertation §9.6).
public struct VoteRequest: Hashable, Sendable {
    /// Whether the candidate asks if it would get a vote, or requests the vote.
    package enum Phase: UInt8, Sendable {
        /// Asks "Would you vote for me?". Changes nothing on either node.
        case preVote = 0
        case vote = 1
    }
    /// Whether this is a pre-vote or a real one.
    package var phase: Phase
    /// The term in which the candidate runs. In a pre-vote this is the next term, which no receiver adopts.
    package var term: Term
    package var candidate: NodeID
    /// The last entry of the candidate's log.
    package var lastLog: LogID
    /// The candidate's voting round. The reply repeats it.
    package var round: UInt64
    /// Whether the leader asked for this election (dissertation §3.10). The voter must then not refuse because it has
    /// heard from a leader.
    package var isTransfer: Bool
    package init(
        phase: Phase, term: Term, candidate: NodeID, lastLog: LogID, round: UInt64, isTransfer: Bool = false
    ) {
        self.phase = phase
        self.term = term
        self.candidate = candidate
        self.lastLog = lastLog
        self.round = round
        self.isTransfer = isTransfer
    }
}

/// The reply to a ``VoteRequest``.
public struct VoteReply: Hashable, Sendable {
    /// The phase of the request.
    package var phase: VoteRequest.Phase
    /// The round of the request. Replies to an earlier round do not count.
    package var round: UInt64
    /// The voter's term. In a *granted* pre-vote, the term of the request.
    package var term: Term
    package var isGranted: Bool
    /// The sender's wall clock in nanoseconds since 1970; 0 if it does not tell.
    package var wallClock: Int64 = 0
    package init(phase: VoteRequest.Phase, round: UInt64, term: Term, isGranted: Bool) {
        self.phase = phase
        self.round = round
        self.term = term
        self.isGranted = isGranted
    }
}

/// The AppendEntries message (Figure 2). Heartbeats are separate: see ``HeartbeatRequest``.
public struct AppendRequest: Hashable, Sendable {
    package var term: Term
    package var leader: NodeID
    package var stream: StreamID
    /// The number of this append in its stream. The reply repeats it, so that the leader can ignore outdated and
    /// duplicate replies.
    package var sequence: UInt64
    /// The entry directly before the first one in `entries`.
    package var previous: LogID
    package var leaderCommit: LogIndex
    /// The entries, in order and without gaps. Empty in a probe, which only checks `previous`.
    package var entries: [EntryBatch]
    /// The receiver's neighbours that need the same entries. The receiver passes them on, so that they cross a long way
    /// only once.
    package var relayTargets: [RelayTarget] = []
    /// The member that passes this message on; nil if it comes from the leader itself. The reply goes to the leader.
    package var relay: NodeID?
    /// Those of the entries whose commands are traced.
    package var traced: [TracedEntry] = []
    /// Whether the way to the receiver is so long that compressing the entries saves time. Not sent.
    package var isLongWay = false

    /// A member that gets the same entries, with its own stream and sequence number.
    package struct RelayTarget: Hashable, Sendable {
        package var node: NodeID
        package var stream: StreamID
        package var sequence: UInt64
        package init(node: NodeID, stream: StreamID, sequence: UInt64) {
            self.node = node
            self.stream = stream
            self.sequence = sequence
        }
    }

    package init(
        term: Term, leader: NodeID, stream: StreamID, sequence: UInt64, previous: LogID, leaderCommit: LogIndex,
        entries: [EntryBatch]
    ) {
        self.term = term
        self.leader = leader
        self.stream = stream
        self.sequence = sequence
        self.previous = previous
        self.leaderCommit = leaderCommit
        self.entries = entries
    }
    public static func == (a: AppendRequest, b: AppendRequest) -> Bool {
        a.term == b.term && a.leader == b.leader && a.stream == b.stream && a.sequence == b.sequence
            && a.previous == b.previous && a.relayTargets == b.relayTargets && a.relay == b.relay
            && a.leaderCommit == b.leaderCommit && a.traced == b.traced
            && a.entries.lazy.flatMap(\.bytes).elementsEqual(b.entries.lazy.flatMap(\.bytes))
    }
    public func hash(into hasher: inout Hasher) {
        hasher.combine(term)
        hasher.combine(stream)
        hasher.combine(sequence)
        hasher.combine(previous)
    }
    /// The last entry up to which the follower's log equals the leader's once it has accepted this request.
    package var last: LogID { entries.last?.last ?? previous }
    package var byteCount: Int { entries.reduce(0) { $0 + $1.byteCount } }
}

/// The reply to an ``AppendRequest``.
public struct AppendReply: Hashable, Sendable {
    /// What happened to the entries.
    package enum Outcome: Hashable, Sendable {
        /// Everything through this index is in the follower's log, equal to the leader's log, and durable.
        case accepted(through: LogIndex)
        /// The follower does not have the entry `previous`, whose index this repeats.
        ///
        /// `hint` is the last entry of the follower's log that can still match the leader's. Neither its index nor its
        /// term is above that of `previous`.
        case conflict(previous: LogIndex, hint: LogID)
        /// The request is from an old term; see `term`.
        case rejected
    }
    /// The follower's term after it has handled the request.
    package var term: Term
    /// The stream of the request.
    package var stream: StreamID
    /// The sequence number of the request.
    package var sequence: UInt64
    package var outcome: Outcome
    /// Whether the sender can wait for the next append or heartbeat to learn that the accepted entries are committed.
    package var waivesNotice = false
    package init(term: Term, stream: StreamID, sequence: UInt64, outcome: Outcome) {
        self.term = term
        self.stream = stream
        self.sequence = sequence
        self.outcome = outcome
    }
}

/// Tells followers that the sender leads, so that they do not campaign. Carries the read round and the commit index,
/// but never entries.
public struct HeartbeatRequest: Hashable, Sendable {
    package var term: Term
    package var leader: NodeID
    package var stream: StreamID
    /// The newest round whose confirmation by a quorum reads are waiting for (dissertation §6.4).
    package var round: UInt64
    /// The index through which the receiver can safely commit: min(its matchIndex, the leader's commitIndex).
    package var commit: LogIndex
    /// The leader's full commitIndex. The receiver commits through it only if its log ends with an entry of `term`.
    package var leaderCommit: LogIndex
    /// The ``HeartbeatReply/mark`` that the leader had from the receiver when a round began which a quorum has
    /// confirmed since; 0 if there is no such round.
    package var freshMark: UInt64
    /// The leader's commitIndex at the beginning of that round.
    package var freshIndex: LogIndex
    /// What the members have stored. Empty in heartbeats that are sent for reads or commits.
    package var stored: [StoredIndex] = []
    /// A neighbour of the receiver that needs a snapshot, which the receiver sends for the distant leader. Repeated until
    /// the neighbour has it.
    package var snapshotFor: Recipient?
    /// Whether the leader looks for a successor that reaches enough zones; see ``HeartbeatReply/reached``.
    package var asksWhoIsReached = false
    /// The links that are not known to work, of the leader and of the followers that it hears. Nil where
    /// links are not watched, and in heartbeats that are sent for reads or commits.
    package var missingLinks: [BrokenLink]?
    /// Whether the leader will send no more heartbeats for as long as nothing happens.
    package var rests = false
    /// A digest of the receiver that has lost against that of a majority, or of the leader.
    package var outvoted: StateDigest?

    /// A member that needs a snapshot.
    package struct Recipient: Hashable, Sendable {
        package var node: NodeID
        /// The leader's replication stream to that member.
        package var stream: StreamID
        /// The snapshot must end at this entry or later, because the leader's log begins after it.
        package var least: LogIndex
        package init(node: NodeID, stream: StreamID, least: LogIndex) {
            self.node = node
            self.stream = stream
            self.least = least
        }
    }

    package init(
        term: Term, leader: NodeID, stream: StreamID, round: UInt64, commit: LogIndex, leaderCommit: LogIndex,
        freshMark: UInt64 = 0, freshIndex: LogIndex = 0
    ) {
        self.freshMark = freshMark
        self.freshIndex = freshIndex
        self.term = term
        self.leader = leader
        self.stream = stream
        self.round = round
        self.commit = commit
        self.leaderCommit = leaderCommit
    }
}

/// The reply to a ``HeartbeatRequest``. Says nothing about the log. It waits for the disk only if the heartbeat brought
/// a new term.
public struct HeartbeatReply: Hashable, Sendable {
    package var term: Term
    package var stream: StreamID
    package var round: UInt64
    /// Whether the request was from an old term; see `term`.
    package var isRejected: Bool
    /// A token that tells the follower when it sent this reply. It has no meaning for other nodes; 0 if there is none.
    package var mark: UInt64
    /// Whether the log has no room for more entries, or soon will have none. Another member should then lead.
    package var isFull: Bool
    /// Whether the sender's program waits after a trap, or hangs. It stores entries, but another member should lead.
    package var isTrapped = false
    /// Whether the sender wants no entries until it has applied more of those that it has.
    package var isBacklogged = false
    /// The last entry that the sender's state machine has applied.
    package var lastApplied: LogIndex?
    /// The longest recent pause of the sender; 0 if none was long enough to matter.
    package var pauseMilliseconds: UInt16 = 0
    /// A learner's ``StateBudget/capacity``; 0 if it has none.
    package var capacity: UInt64 = 0
    /// The newest digest of the sender's state, or nil if it has none.
    package var digest: StateDigest?
    /// The sender's zone, while its configuration has none for it or its setting has changed. On a host, also while the
    /// configuration has another one.
    package var zone: String?
    /// Whether ``zone`` is a changed setting; see ``ZoneSetting``.
    package var hasChangedZone = false
    /// Whether the leader's entries may come through a relay in the sender's zone.
    package var acceptsRelayed: Bool
    /// Whether the sender is a witness.
    package var isWitness = false
    /// The members that the sender reaches, itself among them. Empty unless the heartbeat has asked for that.
    package var reached: [NodeID] = []
    /// The sender's ``MemberLinks/missing``. Nil unless it watches its links, and the heartbeat has told of the others.
    package var missingPeers: [NodeID]?
    /// The sender's round trips. They accompany ``missingPeers``.
    package var roundTrips = QuorumDistances.Report()
    /// Whether the sender is on probation; see ``Probations``.
    package var declinesLeadership = false
    /// During a probation: how many of the sender's links to voters flapped while it led.
    package var failedLinkCount: UInt8 = 0
    /// How long the sender's disk takes for a write.
    package var writeMilliseconds: UInt16 = 0
    /// The sender's wall clock in nanoseconds since 1970; 0 if it does not tell.
    package var wallClock: Int64 = 0
    /// Set if the sender's state is outvoted: it asks for a snapshot that includes this entry.
    package var neededState: LogIndex?
    package var state = StateReport()
    package init(
        term: Term, stream: StreamID, round: UInt64, isRejected: Bool, mark: UInt64 = 0, isFull: Bool = false,
        digest: StateDigest? = nil, zone: String? = nil, acceptsRelayed: Bool = false
    ) {
        self.acceptsRelayed = acceptsRelayed
        self.zone = zone
        self.isFull = isFull
        self.digest = digest
        self.mark = mark
        self.term = term
        self.stream = stream
        self.round = round
        self.isRejected = isRejected
    }
}

/// Tells a voter to start an election at once, without a pre-vote (dissertation §3.10). The voter obeys only if it is
/// in this term, follows this leader and has this entry. There is no reply; the vote requests that follow serve as one.
public struct TimeoutNowRequest: Hashable, Sendable {
    package var term: Term
    package var leader: NodeID
    package var lastLog: LogID
    /// Whether an operator or a program has asked for this transfer.
    package var isRequested = false
    package init(term: Term, leader: NodeID, lastLog: LogID) {
        self.term = term
        self.leader = leader
        self.lastLog = lastLog
    }
}

/// Asks the leader for the index from which a linearizable read can be served (ReadIndex for followers, dissertation
/// §6.4). Any member can ask the leader that it follows. The leader replies only after a quorum has confirmed it since
/// the reads began. The request itself is the asker's confirmation.
public struct ReadIndexRequest: Hashable, Sendable {
    /// The id with which a member that has started asks what is committed. It follows the ids of the tests of links.
    package static let surveyID: UInt64 = 1025

    package var term: Term
    package var asker: NodeID
    /// The id of the request. The reply repeats it.
    package var id: UInt64
    /// Whether the leader's lease is sufficient, because all waiting reads rely on clocks anyway.
    package var mayUseLease: Bool
    /// The asker's incarnation. Without it, the request confirms nothing.
    package var incarnation: Incarnation?
    package init(term: Term, asker: NodeID, id: UInt64, mayUseLease: Bool = false) {
        self.term = term
        self.asker = asker
        self.id = id
        self.mayUseLease = mayUseLease
    }
}

/// The reply to a ``ReadIndexRequest``.
public struct ReadIndexReply: Hashable, Sendable {
    /// The leader's term.
    package var term: Term
    /// The id of the request.
    package var id: UInt64
    /// An index that covers every write acknowledged before the request. Nil if this node does not lead in the term of
    /// the request.
    package var index: LogIndex?
    /// The answer to a member that has just started; nil for other requests.
    package var knowledge: Knowledge?

    package struct Knowledge: Hashable, Sendable {
        /// The last entry that the sender knows to be committed.
        package var committed: LogID
        /// The last entry of the sender's log.
        package var last: LogID
        package init(committed: LogID, last: LogID) {
            self.committed = committed
            self.last = last
        }
    }

    package init(term: Term, id: UInt64, index: LogIndex?) {
        self.term = term
        self.id = id
        self.index = index
    }
}

/// One piece of a snapshot (InstallSnapshot, Figure 13), for a peer whose next entry the leader has purged. Every piece
/// identifies its snapshot, because any of them can arrive first.
public struct SnapshotRequest: Hashable, Sendable {
    package var term: Term
    package var leader: NodeID
    /// The replication stream that the snapshot transfer replaces.
    package var stream: StreamID
    package var manifest: SnapshotManifest
    /// The offset of ``bytes`` in the snapshot.
    package var offset: UInt64
    /// The CRC-32C of ``bytes``.
    package var checksum: UInt32
    /// Part of the snapshot. Empty only if the snapshot is.
    package var bytes: [UInt8]
    /// The member that sends its own snapshot for the leader; nil if the leader sends it.
    package var relay: NodeID?
    /// Whether compressing the bytes saves time. Not sent.
    package var isLongWay = false
    package init(
        term: Term, leader: NodeID, stream: StreamID, manifest: SnapshotManifest, offset: UInt64, checksum: UInt32,
        bytes: [UInt8]
    ) {
        self.term = term
        self.leader = leader
        self.stream = stream
        self.manifest = manifest
        self.offset = offset
        self.checksum = checksum
        self.bytes = bytes
    }
    /// Whether the bytes match the checksum.
    package var isIntact: Bool { SnapshotChecksum.of(bytes[...]) == checksum }
    /// The offset of the next piece.
    package var end: UInt64 { offset.addingReportingOverflow(UInt64(bytes.count)).partialValue }
}

/// The reply to a ``SnapshotRequest``.
public struct SnapshotReply: Hashable, Sendable {
    /// What happened to the piece.
    package enum Outcome: Hashable, Sendable {
        /// The bytes before this offset are written. Continue from there.
        case received(through: UInt64)
        /// Nothing more is needed: the receiver has everything through this index, committed and durable.
        case installed(through: LogIndex)
        /// The receiver cannot accept the snapshot at the moment; its log says why. Start again later.
        case unable
        /// The request is from an old term; see `term`.
        case rejected
    }
    /// The member's term after it has handled the request.
    package var term: Term
    /// The stream of the request.
    package var stream: StreamID
    package var snapshot: SnapshotID
    package var outcome: Outcome
    package init(term: Term, stream: StreamID, snapshot: SnapshotID, outcome: Outcome) {
        self.term = term
        self.stream = stream
        self.snapshot = snapshot
        self.outcome = outcome
    }
}

/// Forwards a client's write from a member to the leader that it follows. The leader never forwards it again. It names
/// no term and no entry: for the leader it is an ordinary proposal.
public struct ForwardRequest: Hashable, Sendable {
    /// The kind of the payload.
    package enum Kind: UInt8, Sendable {
        case command = 0
        /// A command in a client session.
        case sessionCommand = 1
        /// Begins a session, keeps it alive, or ends it.
        case session = 2
    }
    /// The member that forwards the write.
    package var sender: NodeID
    /// The id of this write at the sender. The reply repeats it.
    package var id: UInt64
    package var kind: Kind
    /// The only term in which the leader may accept the write; nil for any term.
    package var onlyInTerm: Term?
    /// How long the caller was still willing to wait when this was sent; nil if there is no limit.
    package var timeout: Duration?
    /// The client that the sender serves; nil for the program in which the sender runs. Only a member can set this.
    package var caller: ForwardedCaller?
    /// The span in which the sender forwards the write, if it is traced.
    package var trace: TraceContext?
    package var payload: [UInt8]
    /// Set if `payload` holds several commands, back to back: where each one ends. Their ids count up from `id`, and they
    /// may be answered in several replies. Only for a link with ``Hello/takesForwardedBatches``.
    package var ends: [Int]?
    /// Whether the reply must name the entry that has applied the command. Only for a single command.
    package var wantsEntry = false
    package var turn = ProposalOptions.Turn.ordinary

    package init(
        sender: NodeID, id: UInt64, kind: Kind, onlyInTerm: Term? = nil, timeout: Duration? = nil,
        caller: ForwardedCaller? = nil, payload: [UInt8]
    ) {
        self.sender = sender
        self.id = id
        self.kind = kind
        self.onlyInTerm = onlyInTerm
        self.timeout = timeout
        self.caller = caller
        self.payload = payload
    }
}

/// The reply to a ``ForwardRequest``.
public struct ForwardReply: Hashable, Sendable {
    /// The id of the request.
    package var id: UInt64
    /// The command's output, as encoded by its state machine, or the number of a session. On failure, the error that
    /// the caller would have received from the replying node.
    package var result: Result<[UInt8], RaftError>
    /// Set if `result` holds the outputs of several commands, back to back: where each one ends. Their ids count up from
    /// `id`.
    package var ends: [Int]?
    /// The entry that has applied the command, if the request has asked for it.
    package var entry: LogID?

    package init(id: UInt64, result: Result<[UInt8], RaftError>) {
        self.id = id
        self.result = result
    }
}

/// A request from one member to another.
public enum PeerRequest: Hashable, Sendable {
    case vote(VoteRequest)
    indirect case append(AppendRequest)
    indirect case heartbeat(HeartbeatRequest)
    case timeoutNow(TimeoutNowRequest)
    indirect case snapshot(SnapshotRequest)
    case readIndex(ReadIndexRequest)
    /// Unlike the others, this request must not arrive twice. If it may have been lost, the link must close.
    indirect case forward(ForwardRequest)

    /// The sender's term. In a pre-vote, the next term. 0 for requests without a term.
    package var term: Term {
        switch self {
        case .vote(let request): request.term
        case .append(let request): request.term
        case .heartbeat(let request): request.term
        case .timeoutNow(let request): request.term
        case .snapshot(let request): request.term
        case .readIndex(let request): request.term
        case .forward: 0
        }
    }
    /// The node that claims to send this. The transport has checked it against the certificate.
    public var sender: NodeID {
        switch self {
        case .vote(let request): request.candidate
        case .append(let request): request.relay ?? request.leader
        case .heartbeat(let request): request.leader
        case .timeoutNow(let request): request.leader
        case .snapshot(let request): request.relay ?? request.leader
        case .readIndex(let request): request.asker
        case .forward(let request): request.sender
        }
    }
}

/// A reply from one member to another.
public enum PeerReply: Hashable, Sendable {
    case vote(VoteReply)
    case append(AppendReply)
    indirect case heartbeat(HeartbeatReply)
    case snapshot(SnapshotReply)
    case readIndex(ReadIndexReply)
    indirect case forward(ForwardReply)

    /// The sender's term. In a granted pre-vote, the term of the request. 0 for replies without a term.
    package var term: Term {
        switch self {
        case .vote(let reply): reply.term
        case .append(let reply): reply.term
        case .heartbeat(let reply): reply.term
        case .snapshot(let reply): reply.term
        case .readIndex(let reply): reply.term
        case .forward: 0
        }
    }
}
