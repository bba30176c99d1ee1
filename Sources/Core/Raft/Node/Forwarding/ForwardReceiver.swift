internal import Logging

/// Receives the writes that other members forward to this node, and turns them into proposals. They are handled like
/// those of the node's own callers, except for where the result goes. A node that does not lead refuses them, so a
/// write is forwarded only once.
///
/// Another member is not trusted in this. It has authenticated the caller, but this node decides what that caller may
/// do. It also checks that its own state machine can decode the bytes: otherwise every member would have to stop at
/// them once they are committed.
final class ForwardReceiver: Sendable {
    let settings: Configuration
    let mailbox: MessageQueue<Message>
    private let writes: any ForwardedWritesProtocol
    /// How many commands may share a proposal.
    private let limits: BatchLimits
    let deadlines: Deadlines
    /// Returns the reason why this node refuses writes that a member forwards for a caller, or nil to accept them.
    let refusal: @Sendable (NodeID, ForwardedCaller?) -> String?
    let logger: Logger
    let note: @Sendable (Diagnostic) -> Void
    /// The pairs of member and caller that were already logged.
    private let known = Locked<Set<Way>>([])
    /// The refusals that were already logged. A member may repeat a write twice a second.
    private let refused = Locked<Set<String>>([])

    private struct Way: Hashable, Sendable {
        var sender: NodeID
        var identity: String?
    }
    private static let maximumKnown = 256

    init(
        settings: Configuration, mailbox: MessageQueue<Message>, applier: any ApplierProtocol, deadlines: Deadlines,
        refusal: @escaping @Sendable (NodeID, ForwardedCaller?) -> String?, logger: Logger,
        note: @escaping @Sendable (Diagnostic) -> Void
    ) {
        self.settings = settings
        self.mailbox = mailbox
        writes = applier.forwardedWrites
        var limits = BatchLimits(settings)
        // The leader checks only the size of a command that is alone.
        limits.bytes = min(limits.bytes, settings.maximumCommandBytes)
        self.limits = limits
        self.deadlines = deadlines
        self.refusal = refusal
        self.logger = logger
        self.note = note
    }

    /// Logs every write at debug level, and one line at info level for each pair of member and caller.
    private func log(_ sender: NodeID, _ caller: ForwardedCaller?) {
        logger.debug("node \(sender) forwarded a write of \(caller?.description ?? "its program")")
        guard Self.isNew(Way(sender: sender, identity: caller?.identity), in: known) else { return }
        note(Diagnostic(weight: .info, text: "node \(sender) forwards writes of \(caller?.identity ?? "its program")"))
    }

    private static func isNew<Item: Sendable>(_ item: Item, in known: Locked<Set<Item>>) -> Bool {
        known.withLock { known in
            if known.count >= maximumKnown { known = [] }
            return known.insert(item).inserted
        }
    }

    private static func text(refusing request: ForwardRequest, _ reason: String) -> String {
        "refused a write that node \(request.sender) forwarded for \(request.caller?.description ?? "its program"): \(reason)"
    }

    /// Proposes the commands of a request together, as far as this node's limits allow. One that is refused gets its reply
    /// at once, and does not affect the others.
    func receive(_ request: ForwardRequest, from standing: PeerStanding, reply path: any ReplyPath) {
        var accepted = 0..<0
        var acceptedBytes = 0
        func proposeAccepted(continuingAt next: Int) {
            if !accepted.isEmpty { propose(request.part(accepted), reply: path) }
            accepted = next..<next
            acceptedBytes = 0
        }
        for position in 0..<request.commandCount {
            if let error = refusal(of: request, at: position, from: standing) {
                proposeAccepted(continuingAt: position + 1)
                send(ForwardReply(id: request.id &+ UInt64(position), result: .failure(error)), on: path)
                continue
            }
            let byteCount = request.range(at: position).count
            if !limits.allow(count: accepted.count + 1, payloadBytes: acceptedBytes + byteCount) {
                proposeAccepted(continuingAt: position)
            }
            accepted = accepted.lowerBound..<position + 1
            acceptedBytes += byteCount
        }
        proposeAccepted(continuingAt: request.commandCount)
    }

    private func refusal(of request: ForwardRequest, at position: Int, from standing: PeerStanding) -> RaftError? {
        if let reason = standing.refusal(of: request.sender, forAdministrator: false) {
            // The caller is not at fault, and can ask another node.
            return RaftError(.notLeader, reason)
        }
        if let reason = refusal(request.sender, request.caller) {
            let text = Self.text(refusing: request, reason)
            if Self.isNew(text, in: refused) { note(Diagnostic(weight: .warning, text: text)) }
            return RaftError(.notAuthorized, reason)
        }
        if let timeout = request.timeout, timeout <= .zero {
            return RaftError(.deadlineExceeded, "the timeout expired before the command reached node \(settings.id)")
        }
        do throws(RaftError) {
            try writes.check(request, at: position, from: standing)
            return nil
        } catch {
            return refusal(of: request, after: error)
        }
    }

    /// Logs an error that points to a fault of the sender, and returns the error for the caller.
    private func refusal(of request: ForwardRequest, after error: RaftError) -> RaftError {
        if error.isHeld || [.invalidConfiguration, .unsupportedByMembers].contains(error.code) { return error }
        note(Diagnostic(weight: .warning, text: Self.text(refusing: request, error.message)))
        return RaftError(error.code == .notAuthorized ? .notAuthorized : .corrupt, error.message)
    }

    private func propose(_ request: ForwardRequest, reply path: any ReplyPath) {
        let proposal: Proposal
        do throws(RaftError) {
            proposal = try writes.proposal(request) { [self] in send($0, on: path) }
        } catch {
            let results = repeatElement(refusal(of: request, after: error), count: request.commandCount)
            for reply in ForwardReply.replies(from: request.id, results.map { .failure($0) }) { send(reply, on: path) }
            return
        }
        if let span = request.trace, span.isSampled, settings.tracer != nil {
            proposal.call.trace = TracedCall(span, since: deadlines.loop.now)
        }
        log(request.sender, request.caller)
        if settings.followsWritesAfter != nil {
            mailbox.post(.local(.wrote(UInt32(clamping: request.commandCount), near: request.sender)))
        }
        let (count, offer) = mailbox.offer(all: [.client(.propose(proposal))]) { $0.callCount }
        if count == 0 { proposal.call.fail(offer.error(settings)) }
        deadlines.add(proposal.call, within: request.timeout, "there was no result", outcome: .unknown)
    }

    private func send(_ reply: ForwardReply, on path: any ReplyPath) {
        switch reply.result {
        case .success: settings.reached(.forwardedWriteApplied)
        case .failure(let error): if error.code == .notLeader { settings.reached(.forwardedToOldLeader) }
        }
        path.send(.forward(reply))
    }
}

extension MessageQueue<Raft.Message>.Offer {
    /// The error for a caller whose message was not accepted.
    func error(_ settings: Configuration) -> RaftError {
        guard self == .full else { return RaftError(.stopped, "node \(settings.id) has stopped") }
        return RaftError(
            .overloaded,
            "\(settings.maximumWaitingCalls) calls are waiting already (maximumWaitingCalls); try again soon")
    }
}
