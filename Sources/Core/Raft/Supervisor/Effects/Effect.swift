/// A reply to a peer, with the path on which to send it.
struct AddressedReply: Sendable {
    let path: any ReplyPath
    let reply: PeerReply
}

/// Entries for one peer. They come from memory if the leader still has them there, and otherwise from disk.
struct OutgoingAppend: Sendable {
    var request: AppendRequest
    /// Set if the entries must be read from disk: those after `request.previous` through this index, as many as fit.
    var readThrough: LogIndex?
    /// Whether the commands are left out.
    var isForWitness = false
}

/// A run of committed entries for the state machine, with the callers that wait for their outputs.
struct CommittedRun: Sendable {
    var first: LogIndex
    var through: LogIndex
    /// The entries, or nil if they must be read from disk.
    var entries: [EntryBatch]?
    /// Sorted by index.
    var calls: [(index: LogIndex, call: PendingCall)]
    /// The entries whose commands are traced.
    var traced: [TracedEntry] = []
    /// Whether this is one of the ``slices(ofAtMost:)`` of a run, and not the last.
    var isContinued = false

    /// Splits a run that has its entries. Repeated cuts would copy the later callers each time.
    func slices(ofAtMost count: Int) -> [CommittedRun] {
        var slices: [CommittedRun] = []
        var laterEntries = (entries ?? [])[...]
        var laterCalls = calls[...]
        var start = first
        while start <= through {
            let end = min(start.advanced(by: count - 1), through)
            let batches = laterEntries.prefix { $0.firstIndex <= end }
            let callers = laterCalls.prefix { $0.index <= end }
            slices.append(
                CommittedRun(
                    first: start, through: end,
                    entries: batches.compactMap { $0.suffix(from: start)?.prefix(through: end) },
                    calls: Array(callers), isContinued: end < through))
            laterEntries = laterEntries.drop { $0.lastIndex <= end }
            laterCalls = laterCalls.dropFirst(callers.count)
            start = end.next
        }
        return slices
    }

    /// Splits this run in two after `end`.
    func cut(through end: LogIndex) -> (now: CommittedRun, later: CommittedRun) {
        let split = calls.firstIndex { $0.index > end } ?? calls.count
        return (
            CommittedRun(
                first: first, through: end, entries: entries?.compactMap { $0.prefix(through: end) },
                calls: Array(calls[..<split])),
            CommittedRun(
                first: end.next, through: through, entries: entries?.compactMap { $0.suffix(from: end.next) },
                calls: Array(calls[split...]))
        )
    }
}

/// An action that a step has decided on. Rules only create effects; ``EffectExecutor`` performs them.
enum Effect: Sendable {
    /// Passes these operations to the log writer in this order. Once they are durable, it sends `replies` and posts
    /// `.durable(id)`.
    case write([LogOperation], id: WriteID, replies: [AddressedReply])
    /// Sends a reply immediately. It depends on nothing that is not durable.
    case reply(AddressedReply)
    /// Sends a reply once everything that the log writer has received so far is durable. Immediate if the writer is
    /// idle.
    case replyAfterWrites(AddressedReply)
    case requestVotes([NodeID], VoteRequest)
    /// Opens one replication stream to each of these peers, and closes all others.
    case setStreams(to: [NodeID])
    /// Records on disk that this node's first entries came from a leader. Must be durable before any later effect.
    case rememberJoining
    /// Records on disk that this node is a witness. Must be durable before any later effect.
    case rememberWitness
    /// Records on disk the fingerprint of this node's ``ZoneSetting``.
    case rememberZone(UInt64)
    /// Connects anew to these members, which refuse a node that they know as removed.
    case greet([NodeID])
    /// Records on disk which cluster history this node's log belongs to.
    case keepHistoryID(UInt64)
    /// Records on disk that a leader has contradicted the entries that are committed through this index.
    case keepContradiction(LogIndex)
    case append(NodeID, StreamID, OutgoingAppend)
    indirect case heartbeat(NodeID, StreamID, HeartbeatRequest)
    case timeoutNow(NodeID, StreamID, TimeoutNowRequest)
    /// Passes a distant leader's entries on to a member of its zone.
    indirect case relay(AppendRequest, to: NodeID)
    case askReadIndex(NodeID, ReadIndexRequest)
    /// Checks whether anything listens at the leader's address. Posts `.found` if nothing does.
    case checkAddress(Suspicion)
    /// Opens connections to these members, or keeps them open, without sending a request.
    case prepareConnections(to: [NodeID])
    /// Forwards a caller's command to the leader, and returns the result to the caller.
    indirect case forward(LeaderHint, Proposal)
    case apply(CommittedRun)
    /// Builds a snapshot from a view of the current state, while the node continues to work.
    case buildSnapshot(SnapshotID)
    case abortBuild
    /// Replaces the state machine's state with this snapshot. Earlier orders to apply entries are void.
    indirect case installSnapshot(SnapshotManifest)
    /// Sends this snapshot beside the replication stream. If it is already being sent, the transfer continues.
    indirect case sendSnapshot(NodeID, OutgoingSnapshot)
    case endSnapshot(NodeID)
    indirect case receiveSnapshot(SnapshotPiece)
    /// Discards the part of this snapshot that was received.
    case endReceipt(SnapshotID)
    case discardSnapshot(SnapshotID)
    case pruneSnapshots(endingBefore: LogIndex)
    indirect case succeedSnapshot([PendingSnapshot], SnapshotManifest)
    /// Proposes to end the sessions that have been silent for too long.
    case sweepSessions
    /// Takes a digest of the state, which members compare. Posts `.digested` if the state machine provides one.
    case digestState
    /// Asks the Applier for a seal that reaches at least an entry.
    case seal(in: Term, reaching: LogIndex)
    /// Tells the Applier that its state is accepted, whatever the seals through this entry say.
    case acceptState(through: LogIndex)
    /// Keeps a difference reported until an operator clears it.
    case reportDivergence(String)
    /// Changes when the node serves.
    indirect case setGate(ServingGate.Setting)
    /// Answers these reads once the state machine has applied the entries through `index`.
    case serveReads([PendingCall], at: LogIndex)
    case fail([PendingCall], RaftError)
    case succeed(PendingCompletion)
    /// Logs something that an operator needs to see, such as a change of roles or a lost peer.
    case note(Diagnostic)
    /// Reports steps of traced commands.
    case trace([TracedStep])
}

/// A snapshot to send to one peer, with the fields that every piece repeats.
struct OutgoingSnapshot: Sendable, Equatable {
    var term: Term
    var leader: NodeID
    var stream: StreamID
    var manifest: SnapshotManifest
    /// This node, if it sends the snapshot for its leader.
    var relay: NodeID?
    var isLongWay = false
}

/// A piece of a snapshot to store, with the path for the reply.
struct SnapshotPiece: Sendable {
    var request: SnapshotRequest
    /// Whether this is the first piece. Anything received earlier is discarded.
    var begins: Bool
    var path: any ReplyPath
}

/// A line for the log.
struct Diagnostic: Sendable {
    enum Weight: Sendable { case info, warning, error }
    let weight: Weight
    let text: String
}

/// The effects that a step has decided on so far, in order.
struct Effects: Sendable {
    private(set) var list: [Effect] = []

    mutating func add(_ effect: Effect) { list.append(effect) }
    mutating func info(_ text: String) { list.append(.note(Diagnostic(weight: .info, text: text))) }
    mutating func warn(_ text: String) { list.append(.note(Diagnostic(weight: .warning, text: text))) }
    mutating func alarm(_ text: String) { list.append(.note(Diagnostic(weight: .error, text: text))) }
    /// Drops every effect of a step that has broken an invariant, and fails all its callers with `error`.
    mutating func abandon(_ error: RaftError) {
        list = list.compactMap { effect in
            switch effect {
            case .fail, .note: effect
            case .succeed(let call): .fail([call], error)
            case .succeedSnapshot(let calls, _): .fail(calls, error)
            case .apply(let order): .fail(order.calls.map(\.call), error)
            case .serveReads(let calls, _): .fail(calls, error)
            case .forward(_, let proposal): .fail([proposal.call], error)
            case .write, .reply, .replyAfterWrites, .requestVotes, .setStreams, .append, .heartbeat, .timeoutNow,
                .relay, .askReadIndex, .checkAddress, .prepareConnections, .rememberJoining, .keepHistoryID,
                .keepContradiction, .rememberWitness, .rememberZone, .greet, .buildSnapshot, .abortBuild,
                .installSnapshot,
                .sendSnapshot, .endSnapshot, .receiveSnapshot, .endReceipt, .discardSnapshot, .pruneSnapshots,
                .sweepSessions, .digestState, .seal, .acceptState, .reportDivergence, .setGate, .trace:
                nil
            }
        }
    }
    mutating func takeAll() -> [Effect] {
        defer { list = [] }
        return list
    }
    /// Moves all effects into `empty`, which must be empty. Its storage is reused for the next step.
    mutating func takeAll(into empty: inout [Effect]) { swap(&list, &empty) }
}
