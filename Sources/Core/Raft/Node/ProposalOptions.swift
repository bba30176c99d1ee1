/// On what conditions a command is proposed, for ``RaftNode/propose(_:options:)``. Each has a default, which asks for nothing.
///
/// ```swift
/// var options = ProposalOptions()
/// options.timeout = .seconds(5)
/// options.forwarding = .toLeader()
/// let total = try await node.propose(command, options: options)
/// ```
public struct ProposalOptions: Sendable {
    /// How a command waits while the leader has more than it can apply.
    package enum Turn: UInt32, Sendable {
        /// At the leader, in order.
        case ordinary = 0
        /// Briefly. The leader then gives it back, because it can wait at its sender.
        case returnable = 1
        /// Not at all: the service or an operator depends on it, and there are few of them.
        case urgent = 2
        /// Not at all, because no caller would hear of its refusal. It takes the ordinary ones before it along.
        case unanswered = 3
    }

    /// How long the caller waits; nil for as long as it takes. Not above zero: nothing is proposed.
    public var timeout: Duration?
    /// The only term in which this node may take the command as leader; nil for any, or for that of ``RaftNode/whileLeader(_:)``.
    /// It does not prevent another write between a read and this command.
    public var term: Term?
    /// Which command of a session it is, so that it is applied once however often it is proposed; nil for none. See
    /// ``SessionNumbers``. If the outcome is unknown, propose the same command with the same request again, here or on the
    /// next leader: every attempt returns the output of the one that was applied.
    package var session: SessionRequest?
    /// What becomes of the command at a node that does not lead.
    public var forwarding: Forwarding
    /// The span that the command belongs to, if ``Configuration/tracer`` is set. Nil for that of the calling task, which the
    /// tracer knows.
    public var trace: TraceContext?
    package var turn = Turn.ordinary

    public init(timeout: Duration? = nil, term: Term? = nil, forwarding: Forwarding = .never) {
        self.init(timeout: timeout, term: term, session: nil, forwarding: forwarding)
    }

    package init(
        timeout: Duration? = nil, term: Term? = nil, session: SessionRequest?, forwarding: Forwarding = .never
    ) {
        self.timeout = timeout
        self.term = term
        self.session = session
        self.forwarding = forwarding
    }
}

extension ProposalOptions {
    package func taking(_ turn: Turn) -> Self {
        var options = self
        options.turn = turn
        return options
    }

    var isForwarded: Bool { if case .toLeader = forwarding { true } else { false } }

    /// Whether the output may have to be encoded.
    var encodesOutput: Bool { session != nil || isForwarded }

    var entryKind: EntryKind { session == nil ? .command : .sessionCommand }
}
