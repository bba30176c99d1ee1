/// On what conditions a command is proposed, for ``RaftNode/propose(_:options:)``. Each has a default, which asks for nothing.
///
/// ```swift
/// var options = ProposalOptions()
/// options.timeout = .seconds(5)
/// options.forwarding = .toLeader()
/// let total = try await node.propose(command, options: options)
/// ```
public struct ProposalOptions: Sendable {
    /// How long the caller waits; nil for as long as it takes. Not above zero: nothing is proposed.
    public var timeout: Duration?
    /// The only term in which this node may take the command as leader; nil for any. See ``NodeStatus/currentTerm``.
    public var term: Term?
    /// Which command of a session it is, so that it is applied once however often it is proposed; nil for none. See
    /// ``SessionNumbers``.
    public var session: SessionRequest?
    /// What becomes of the command at a node that does not lead.
    public var forwarding: Forwarding
    /// The span that the command belongs to, if ``Configuration/tracer`` is set. Nil for that of the calling task, which the
    /// tracer knows.
    public var trace: TraceContext?

    public init(
        timeout: Duration? = nil, term: Term? = nil, session: SessionRequest? = nil, forwarding: Forwarding = .never
    ) {
        self.timeout = timeout
        self.term = term
        self.session = session
        self.forwarding = forwarding
    }
}

extension RaftNode where Machine.Output: ReplicatedOutput {
    /// Replicates a command and returns its output once it is committed and applied, on all conditions of `options`
    /// together. The other forms of `propose` are short for some of them.
    ///
    /// - Throws: as ``propose(_:)``, and by what the options ask for: ``RaftError/Code/deadlineExceeded``,
    ///   ``RaftError/Code/leaderChanged``, ``RaftError/Code/notAuthorized``, ``RaftError/Code/sessionExpired``,
    ///   ``RaftError/Code/replyDropped``. ``RaftError/outcome`` says whether it may have been applied.
    public func propose(
        _ command: Machine.Command, options: ProposalOptions
    ) async throws(RaftError) -> Machine.Output {
        try await output(of: command, options.write(for: Machine.Output.self))
    }

    /// As ``propose(_:options:)``, without a task. `completion` is called once, on any thread.
    public func propose(
        _ command: Machine.Command, options: ProposalOptions,
        completion: @escaping @Sendable (Result<Machine.Output, RaftError>) -> Void
    ) {
        post(command, options.write(for: Machine.Output.self), completion)
    }
}

extension ProposalOptions {
    fileprivate func write<Output: ReplicatedOutput>(for output: Output.Type) -> WriteOptions {
        WriteOptions(
            request: session, term: term, timeout: timeout, forward: forwarding.forward(output), trace: trace)
    }
}
