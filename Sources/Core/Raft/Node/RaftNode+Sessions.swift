extension RaftNode {
    /// The client sessions of the cluster.
    package var sessions: Sessions { Sessions(node: self) }

    /// Registers, keeps alive, closes and lists client sessions. Every method except ``list(completion:)`` needs the
    /// leader and writes an entry to the log.
    package struct Sessions: Sendable {
        let node: RaftNode

        /// Registers a session. If the outcome is unknown, a session may exist that nobody uses; it expires.
        ///
        /// - Parameters:
        ///   - forwarding: Whether a node that does not lead forwards the registration to the leader.
        ///   - timeout: How long to wait for the session; nil waits without limit.
        /// - Throws: The same errors as ``RaftNode/propose(_:options:)``.
        package func register(
            forwarding: Forwarding = .never, within timeout: Duration? = nil
        ) async throws(RaftError) -> SessionID {
            try await perform(.register(SessionLimits(node.settings)), forwarding, timeout)
        }

        /// Keeps a session from expiring, and acknowledges every reply below `lowestUnanswered`. Every command of the
        /// session does both as well.
        ///
        /// - Throws: ``RaftError/Code/sessionExpired``, or the same errors as ``register(forwarding:within:)``.
        package func keepAlive(
            _ session: SessionID, lowestUnanswered: UInt64, forwarding: Forwarding = .never,
            within timeout: Duration? = nil
        ) async throws(RaftError) {
            _ = try await perform(.keepAlive(session, lowestUnanswered: lowestUnanswered), forwarding, timeout)
        }

        /// Closes a session. Closing a session that has already ended is harmless.
        package func close(
            _ session: SessionID, forwarding: Forwarding = .never, within timeout: Duration? = nil
        ) async throws(RaftError) { _ = try await perform(.close(session), forwarding, timeout) }

        /// Like ``register(forwarding:within:)``, with a completion handler.
        package func register(
            for owner: SessionOwner? = nil, forwarding: Forwarding = .never, within timeout: Duration? = nil,
            completion: @escaping @Sendable (Result<SessionID, RaftError>) -> Void
        ) {
            _ = node.post(.register(SessionLimits(node.settings, owner: owner)), forwarding, timeout, completion)
        }

        /// Like ``keepAlive(_:lowestUnanswered:forwarding:within:)``, with a completion handler.
        package func keepAlive(
            _ session: SessionID, lowestUnanswered: UInt64, forwarding: Forwarding = .never,
            within timeout: Duration? = nil,
            completion: @escaping @Sendable (Result<SessionID, RaftError>) -> Void
        ) {
            _ = node.post(.keepAlive(session, lowestUnanswered: lowestUnanswered), forwarding, timeout, completion)
        }

        /// Like ``close(_:forwarding:within:)``, with a completion handler.
        package func close(
            _ session: SessionID, forwarding: Forwarding = .never, within timeout: Duration? = nil,
            completion: @escaping @Sendable (Result<SessionID, RaftError>) -> Void
        ) {
            _ = node.post(.close(session), forwarding, timeout, completion)
        }

        /// Lists the sessions that this node knows, ordered by id. The node may lag behind the leader.
        package func list(completion: @escaping @Sendable ([SessionSummary]) -> Void) {
            node.applier.readSessions { completion($0.summaries) }
        }

        /// The owners of the sessions that this node has applied; empty for one without. A session never changes its owner.
        package var owners: [SessionID: String] { node.applier.sessionOwners }

        private func perform(
            _ order: SessionOperation, _ forwarding: Forwarding, _ timeout: Duration?
        ) async throws(RaftError) -> SessionID {
            let slot = PendingCallSlot(outcomeIfCancelled: .unknown)
            return try await waiting(slot) { done in slot.set(node.post(order, forwarding, timeout, done)) }
        }
    }
}

extension RaftNode {
    package var sessionCounts: SessionCounts { applier.sessionCounts }

    /// Tells of each request whether it repeats a command that this node has applied. Such a command changes nothing.
    package func findRepetitions(among requests: [SessionRequest?], completion: @escaping @Sendable ([Bool]) -> Void) {
        applier.readSessions { table in completion(requests.map { $0.map(table.remembers) ?? false }) }
    }

    fileprivate func post(
        _ order: SessionOperation, _ forwarding: Forwarding, _ timeout: Duration?,
        _ completion: @escaping @Sendable (Result<SessionID, RaftError>) -> Void
    ) -> PendingSessionCall {
        let call = PendingSessionCall(completion)
        let proposal = Proposal(
            kind: .session, payload: order.encoded, call: call,
            forward: forwarding.forward(call, deadline: timeout.map { loop.now + $0.bounded }))
        offer(.client(.propose(proposal)), call)
        deadlines.add(call, within: timeout, "there was no result", outcome: .unknown)
        return call
    }
}

extension SessionLimits {
    /// The limits that a leader with these settings gives to a new session.
    init(_ settings: Configuration, owner: SessionOwner? = nil) {
        self.init(
            sessions: UInt32(clamping: settings.maximumSessions),
            replies: UInt32(clamping: settings.maximumSessionReplies),
            replyBytes: UInt32(clamping: settings.maximumSessionReplyBytes + settings.maximumSharedReplyBytes),
            owner: owner)
    }
}
