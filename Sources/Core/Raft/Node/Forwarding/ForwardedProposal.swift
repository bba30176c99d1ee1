/// A proposal on its way to the leader, and the results that its commands have so far.
///
/// Each command has an id of its own on the link, so the leader may answer them in any order and in any grouping. Their
/// callers get the results in order, once all are there.
final class ForwardedProposal: @unchecked Sendable {
    // @unchecked: the variables are used under the lock of the link, and by the one thread that has taken the proposal from
    // the link.
    private typealias CommandResult = Result<ArraySlice<UInt8>, RaftError>

    let ids: Range<UInt64>
    let byteCount: Int
    let call: PendingCall
    private let forward: ForwardCall
    /// Nil once it was sent. From then on the leader may have it.
    private var unsent: Proposal?
    private var results: BatchReplies<CommandResult>

    init(_ proposal: Proposal, _ forward: ForwardCall, firstID: UInt64) {
        ids = firstID..<firstID + UInt64(proposal.entryCount)
        byteCount = proposal.payloadBytes
        call = proposal.call
        self.forward = forward
        unsent = proposal
        results = BatchReplies(count: ids.count)
    }

    var isSent: Bool { unsent == nil }
    var isAnswered: Bool { results.missingCount == 0 }

    /// Marks the proposal as sent, and returns its request. Returns nil if it was sent before, or is of a kind that no
    /// member forwards.
    func takeRequest(from sender: NodeID, now: Instant) -> ForwardRequest? {
        guard let proposal = unsent, let kind = proposal.isNote ? .session : ForwardRequest.Kind(proposal.kind) else {
            return nil
        }
        unsent = nil
        var request = ForwardRequest(
            sender: sender, id: ids.lowerBound, kind: kind, onlyInTerm: proposal.term,
            timeout: forward.deadline.map { $0 - now }, caller: forward.caller, payload: proposal.payload)
        request.ends = proposal.ends
        request.turn = proposal.turn
        request.trace = call.trace?.span
        request.wantsEntry = call.entry != nil
        return request
    }

    /// Keeps the results in a reply whose id is one of ``ids``. Each command keeps the first one that it gets.
    func note(_ reply: ForwardReply) {
        if let entry = reply.entry { call.entry?.set(entry) }
        let first = Int(reply.id - ids.lowerBound)
        for position in first..<min(first + reply.commandCount, ids.count) {
            results.set(reply.result(at: position - first), at: position)
        }
    }

    /// Answers the callers. Call it once, outside the link's lock.
    ///
    /// - Parameter error: for the commands without a result.
    func settle(leader: NodeID, otherwise error: @autoclosure () -> RaftError) {
        guard results.missingCount < ids.count else { return call.fail(error()) }
        for position in 0..<ids.count {
            switch results[position] ?? .failure(error()) {
            case .failure(let error): call.part(at: position).fail(error)
            case .success(let bytes):
                do { try forward.succeed(bytes, position) } catch {
                    let text =
                        "node \(leader) has applied the command, but this node cannot decode the result of \(bytes.count) bytes: \(error)"
                    call.part(at: position).fail(RaftError(.outcomeUnknown, text, outcome: .unknown))
                }
            }
        }
    }
}

extension ForwardRequest.Kind {
    /// Nil for kinds that a node proposes only on its own.
    init?(_ kind: EntryKind) {
        switch kind {
        case .command: self = .command
        case .sessionCommand: self = .sessionCommand
        case .session: self = .session
        case .blank, .configuration: return nil
        }
    }
}
