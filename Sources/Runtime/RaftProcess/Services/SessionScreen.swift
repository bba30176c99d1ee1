package import Raft

/// Keeps a client to its own sessions. Their ids are easy to guess, so another client could read their replies, or end them.
///
/// The check comes before the log, which is enough because an owner never changes. A session that this node does not know
/// may be new, so the node refuses only after a linearizable read.
package struct SessionScreen<Machine: StateMachine>: Sendable {
    private let node: RaftNode<Machine>
    private let client: String

    /// - Parameter client: the name in its certificate.
    package init(_ node: RaftNode<Machine>, for client: String) {
        self.node = node
        self.client = client
    }

    /// Whether this node knows that the client may use the sessions of these commands.
    package func admits(_ requests: some Sequence<SessionRequest?>) -> Bool {
        // The commands of a batch share their session.
        var admitted: SessionID?
        for case let request? in requests where request.session != admitted {
            guard admits(request.session) else { return false }
            admitted = request.session
        }
        return true
    }

    package func admits(_ session: SessionID) -> Bool {
        // A member of 0.8.0 registers sessions without an owner, and their clients go on through an upgrade.
        node.sessions.owners[session].map { $0 == client || $0.isEmpty } ?? false
    }

    /// Returns a refusal or nil for each session, after this node has caught up.
    package func check(
        _ sessions: [SessionID?], within timeout: Duration,
        completion: @escaping @Sendable (Result<[RaftError?], RaftError>) -> Void
    ) {
        node.readState(.linearizable, timeout: timeout) { _ in
            completion(.success(sessions.map { $0.flatMap(refusal) }))
        } failure: {
            completion(.failure($0))
        }
    }

    /// Another client's session counts as ended: a restored cluster repeats ids, and the earlier holder must register again.
    package func refusal(of session: SessionID) -> RaftError? {
        guard !admits(session) else { return nil }
        return RaftError(
            .sessionExpired,
            "session \(session) has expired, was closed, or is not this client's. This attempt was not applied, but an earlier one may have been. Register a new session",
            outcome: .unknown)
    }
}
