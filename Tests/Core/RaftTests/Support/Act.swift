@testable import Raft

/// What a step decided, in a form that tests can compare. There is one case for each `Effect`.
enum Act: Equatable {
    case write([Operation], replies: [PeerReply] = [])
    case reply(PeerReply)
    case replyAfterWrites(PeerReply)
    case requestVotes([NodeID], VoteRequest)
    case setStreams(to: [NodeID])
    case rememberJoining
    case rememberWitness
    case rememberZone
    case greet([NodeID])
    case keepHistoryID
    case keepContradiction(LogIndex)
    case append(NodeID, StreamID, AppendRequest, readThrough: LogIndex? = nil)
    case heartbeat(NodeID, HeartbeatRequest)
    case timeoutNow(NodeID, TimeoutNowRequest)
    case relay(AppendRequest, to: NodeID)
    case askReadIndex(NodeID, mayUseLease: Bool)
    case forward(NodeID)
    case checkAddress(Suspicion)
    case prepareConnections(to: [NodeID])
    case apply(from: LogIndex, through: LogIndex, calls: Int = 0)
    case buildSnapshot
    case abortBuild
    case installSnapshot(LogID)
    case sendSnapshot(NodeID, LogID, on: StreamID)
    case endSnapshot(NodeID)
    case receiveSnapshot(from: UInt64, to: UInt64, begins: Bool = false)
    case endReceipt
    case discardSnapshot
    case pruneSnapshots(endingBefore: LogIndex)
    case succeedSnapshot(Int, LogID)
    case sweepSessions
    case digestState
    case seal
    case acceptState
    case reportDivergence
    case setGate(ServingGate.Setting)
    case serveReads(Int, at: LogIndex)
    case fail(Int, RaftError.Code)
    case succeed
    case note(Diagnostic.Weight)
    case trace([TracedStep.Name])

    enum Operation: Equatable {
        case hardState(HardState)
        case truncate(LogID)
        case append(EntryBatch)
        case purge(LogID)
        case reset(LogID)
    }

    init(_ effect: Effect) {
        switch effect {
        case .write(let operations, _, let replies):
            self = .write(operations.map(Operation.init), replies: replies.map { Self.unmarked($0.reply) })
        case .reply(let held): self = .reply(Self.unmarked(held.reply))
        case .replyAfterWrites(let held): self = .replyAfterWrites(Self.unmarked(held.reply))
        case .requestVotes(let voters, let request): self = .requestVotes(voters, request)
        case .setStreams(to: let peers): self = .setStreams(to: peers)
        case .rememberJoining: self = .rememberJoining
        case .rememberWitness: self = .rememberWitness
        case .rememberZone: self = .rememberZone
        case .greet(let members): self = .greet(members)
        case .keepHistoryID: self = .keepHistoryID
        case .keepContradiction(let index): self = .keepContradiction(index)
        case .append(let peer, let stream, let order):
            self = .append(peer, stream, order.request, readThrough: order.readThrough)
        case .heartbeat(let peer, _, let request): self = .heartbeat(peer, request)
        case .timeoutNow(let peer, _, let request): self = .timeoutNow(peer, request)
        case .relay(let request, let neighbour): self = .relay(request, to: neighbour)
        case .askReadIndex(let leader, let request):
            self = .askReadIndex(leader, mayUseLease: request.mayUseLease)
        case .forward(let leader, _): self = .forward(leader.id)
        case .prepareConnections(to: let peers): self = .prepareConnections(to: peers)
        case .checkAddress(let suspicion): self = .checkAddress(suspicion)
        case .apply(let order): self = .apply(from: order.first, through: order.through, calls: order.calls.count)
        case .buildSnapshot: self = .buildSnapshot
        case .abortBuild: self = .abortBuild
        case .installSnapshot(let manifest): self = .installSnapshot(manifest.last)
        case .sendSnapshot(let peer, let order): self = .sendSnapshot(peer, order.manifest.last, on: order.stream)
        case .endSnapshot(let peer): self = .endSnapshot(peer)
        case .receiveSnapshot(let piece):
            self = .receiveSnapshot(from: piece.request.offset, to: piece.request.end, begins: piece.begins)
        case .endReceipt: self = .endReceipt
        case .discardSnapshot: self = .discardSnapshot
        case .pruneSnapshots(let index): self = .pruneSnapshots(endingBefore: index)
        case .succeedSnapshot(let calls, let manifest): self = .succeedSnapshot(calls.count, manifest.last)
        case .sweepSessions: self = .sweepSessions
        case .digestState: self = .digestState
        case .seal: self = .seal
        case .acceptState: self = .acceptState
        case .reportDivergence: self = .reportDivergence
        case .setGate(let setting): self = .setGate(setting)
        case .serveReads(let calls, let index): self = .serveReads(calls.count, at: index)
        case .fail(let calls, let error): self = .fail(calls.count, error.code)
        case .succeed: self = .succeed
        case .note(let note): self = .note(note.weight)
        case .trace(let steps): self = .trace(steps.map(\.name))
        }
    }

    /// Sets the random time mark of a heartbeat reply to zero. Only the node that created it can interpret it.
    /// Also leaves out the node's build, and what it has applied, which `ServingTests` checks.
    private static func unmarked(_ reply: PeerReply) -> PeerReply {
        guard case .heartbeat(var reply) = reply else { return reply }
        reply.mark = 0
        reply.lastApplied = nil
        reply.state.build = 0
        return .heartbeat(reply)
    }

    /// The name of the case alone, for `TableTests`, whose cells name the kind of each effect.
    var kind: String {
        switch self {
        case .write(let operations, let replies):
            "write(\(operations.map(\.kind).joined(separator: "+"))\(replies.isEmpty ? "" : ", then reply"))"
        case .reply: "reply"
        case .replyAfterWrites: "reply after writes"
        case .requestVotes(_, let request): request.phase == .preVote ? "ask for pre-votes" : "ask for votes"
        case .setStreams(to: let peers): peers.isEmpty ? "end streams" : "set streams"
        case .rememberJoining: "remember joining"
        case .rememberWitness: "remember witness"
        case .rememberZone: "remember zone"
        case .greet: "greet"
        case .keepHistoryID: "keep history id"
        case .keepContradiction: "keep contradiction"
        case .append: "append"
        case .heartbeat: "heartbeat"
        case .timeoutNow: "timeout-now"
        case .relay: "pass on"
        case .askReadIndex: "ask for read index"
        case .forward: "forward"
        case .prepareConnections: "prepare connections"
        case .checkAddress: "check address"
        case .apply: "apply"
        case .sweepSessions: "sweep sessions"
        case .digestState: "digest state"
        case .seal: "seal"
        case .acceptState: "accept state"
        case .reportDivergence: "report divergence"
        case .setGate: "set gate"
        case .serveReads: "serve reads"
        case .buildSnapshot: "build snapshot"
        case .abortBuild: "abort build"
        case .installSnapshot: "install snapshot"
        case .sendSnapshot: "send snapshot"
        case .endSnapshot: "end snapshot"
        case .receiveSnapshot: "receive snapshot"
        case .endReceipt: "end receipt"
        case .discardSnapshot: "discard snapshot"
        case .pruneSnapshots: "prune snapshots"
        case .succeedSnapshot: "succeed snapshot"
        case .fail(_, let code): "fail \(code)"
        case .succeed: "succeed"
        case .note(let weight): "\(weight)"
        case .trace: "trace"
        }
    }
}

extension Act.Operation {
    init(_ operation: LogOperation) {
        switch operation {
        case .hardState(let state): self = .hardState(state)
        case .truncate(let id): self = .truncate(id)
        case .append(let batch): self = .append(batch)
        case .purge(let id): self = .purge(id)
        case .reset(let id): self = .reset(id)
        }
    }
    var kind: String {
        switch self {
        case .hardState(let state): state.votedFor == nil ? "term" : "vote"
        case .truncate: "truncate"
        case .append: "append"
        case .purge: "purge"
        case .reset: "reset"
        }
    }
}

extension LogID {
    init(_ index: LogIndex, _ term: Term) { self.init(term: term, index: index) }
}

/// Entries with these terms, starting at `first`. The payload differs between entries with equal index and different
/// terms.
func batch(from first: LogIndex, _ terms: [Term], kind: EntryKind = .command) -> EntryBatch {
    var bytes: [UInt8] = []
    var index = first
    for term in terms {
        let payload = Array("\(index)@\(term)".utf8)
        payload.withUnsafeBytes {
            EntryFormat.append(to: &bytes, group: 0, kind: kind, id: LogID(index, term), payload: $0)
        }
        index = index.next
    }
    do { return try EntryBatch(parsing: bytes) } catch { preconditionFailure("invalid test batch: \(error)") }
}
