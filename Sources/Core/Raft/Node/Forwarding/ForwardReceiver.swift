internal import Logging

/// Receives the writes that other members forward to this node, and turns them into proposals. They are handled like
/// those of the node's own callers, except for where the result goes. A node that does not lead refuses them, so a
/// write is forwarded only once.
///
/// Another member is not trusted in this. It has authenticated the caller, but this node decides what that caller may
/// do. It also checks that its own state machine can decode the bytes: otherwise every member would have to stop at
/// them once they are committed.
struct ForwardReceiver: Sendable {
    let settings: Configuration
    let mailbox: MessageQueue<Message>
    let applier: any ApplierProtocol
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
        self.applier = applier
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

    func receive(
        _ request: ForwardRequest, from standing: PeerStanding, reply path: any ReplyPath,
        admitting admit: (CommandFeature) throws(RaftError) -> Void
    ) {
        let (id, sender, caller) = (request.id, request.sender, request.caller)
        @Sendable func answer(_ result: Result<[UInt8], RaftError>) {
            switch result {
            case .success: settings.reached(.forwardedWriteApplied)
            case .failure(let error): if error.code == .notLeader { settings.reached(.forwardedToOldLeader) }
            }
            path.send(.forward(ForwardReply(id: id, result: result)))
        }
        func refuse(_ code: RaftError.Code, _ message: String) { answer(.failure(RaftError(code, message))) }

        if let reason = standing.refusal(of: sender, forAdministrator: false) {
            // The caller is not at fault, and can ask another node.
            return refuse(.notLeader, reason)
        }
        if let reason = refusal(sender, caller) {
            let text = Self.text(refusing: request, reason)
            if Self.isNew(text, in: refused) { note(Diagnostic(weight: .warning, text: text)) }
            return refuse(.notAuthorized, reason)
        }
        if let timeout = request.timeout, timeout <= .zero {
            return refuse(.deadlineExceeded, "the timeout expired before the command reached node \(settings.id)")
        }
        let proposal: Proposal
        do throws(RaftError) {
            proposal = try applier.proposal(request, from: standing, admitting: admit, answer)
        } catch let error where error.isHeld || [.invalidConfiguration, .unsupportedByMembers].contains(error.code) {
            return answer(.failure(error))
        } catch {
            note(Diagnostic(weight: .warning, text: Self.text(refusing: request, error.message)))
            return refuse(error.code == .notAuthorized ? .notAuthorized : .corrupt, error.message)
        }
        if let span = request.trace, span.isSampled, settings.tracer != nil {
            proposal.call.trace = TracedCall(span, since: deadlines.loop.now)
        }
        log(sender, caller)
        let offer = mailbox.offer(.propose(proposal))
        if offer != .accepted { proposal.call.fail(offer.error(settings)) }
        deadlines.add(proposal.call, within: request.timeout, "there was no result", outcome: .unknown)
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
