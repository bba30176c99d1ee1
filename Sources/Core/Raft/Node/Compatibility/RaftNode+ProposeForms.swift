// Released forms of `propose`. Each is short for some of ``ProposalOptions``; new code uses those.

extension RaftNode {
    /// ``propose(_:options:)`` with a term and a timeout.
    public func propose(
        _ command: Machine.Command, onlyInTerm term: Term? = nil, within timeout: Duration?
    ) async throws(RaftError) -> Machine.Output {
        try await output(of: command, ProposalOptions(timeout: timeout, term: term))
    }

    /// ``propose(_:options:completion:)`` with a term and a timeout.
    public func propose(
        _ command: Machine.Command, onlyInTerm term: Term? = nil, within timeout: Duration?,
        completion: @escaping @Sendable (Result<Machine.Output, RaftError>) -> Void
    ) {
        post(command, ProposalOptions(timeout: timeout, term: term), completion)
    }

    /// ``propose(all:options:)`` with a term and a timeout.
    @inlinable
    public func propose(
        all commands: [Machine.Command], onlyInTerm term: Term? = nil, within timeout: Duration? = nil
    ) async -> [Result<Machine.Output, RaftError>] {
        await propose(all: commands, options: ProposalOptions(timeout: timeout, term: term))
    }
}

extension RaftNode where Machine.Output: ReplicatedOutput {
    /// ``propose(_:options:)`` with a term, forwarding and a timeout.
    public func propose(
        _ command: Machine.Command, onlyInTerm term: Term? = nil, forwarding: Forwarding,
        within timeout: Duration? = nil
    ) async throws(RaftError) -> Machine.Output {
        try await output(of: command, ProposalOptions(timeout: timeout, term: term, forwarding: forwarding))
    }

    /// ``propose(_:options:completion:)`` with a term, forwarding and a timeout.
    public func propose(
        _ command: Machine.Command, onlyInTerm term: Term? = nil, forwarding: Forwarding,
        within timeout: Duration? = nil,
        completion: @escaping @Sendable (Result<Machine.Output, RaftError>) -> Void
    ) {
        post(command, ProposalOptions(timeout: timeout, term: term, forwarding: forwarding), completion)
    }

    /// ``propose(_:options:)`` with a session, forwarding and a timeout.
    public func propose(
        _ command: Machine.Command, in request: SessionRequest, forwarding: Forwarding = .never,
        within timeout: Duration? = nil
    ) async throws(RaftError) -> Machine.Output {
        try await output(of: command, ProposalOptions(timeout: timeout, session: request, forwarding: forwarding))
    }

    /// ``propose(_:options:completion:)`` with a session, forwarding and a timeout.
    public func propose(
        _ command: Machine.Command, in request: SessionRequest, forwarding: Forwarding = .never,
        within timeout: Duration? = nil,
        completion: @escaping @Sendable (Result<Machine.Output, RaftError>) -> Void
    ) {
        post(command, ProposalOptions(timeout: timeout, session: request, forwarding: forwarding), completion)
    }
}
