extension RaftNode {
    /// The current leader, the members' leadership preferences, and leadership transfer.
    public var leadership: Leadership { Leadership(node: self) }

    /// Leadership of the cluster (dissertation §3.10). Only the leader can transfer it.
    public struct Leadership: Sendable {
        let node: RaftNode

        /// The leader, as far as this node knows.
        public var current: LeaderHint? { node.status.leader }

        /// The leadership preference of a member, in the configuration that this node uses.
        public func preference(of id: NodeID) -> LeadershipPreference {
            node.status.configuration?.preference(of: id) ?? .ordinary
        }

        /// Transfers leadership to `target`, or to the most up-to-date other voter if `target` is nil. Returns once
        /// this node has stepped down: the target has started an election, and a later term has begun.
        ///
        /// The transfer takes at most the minimum election timeout (``Configuration/electionTimeout``). Meanwhile
        /// writes are refused and reads wait. If the time runs out, this node continues to lead and throws. The target
        /// may still start an election later if the request reaches it late.
        ///
        /// - Throws:
        ///   - ``RaftError/Code/alreadyLeader``, ``RaftError/Code/unknownNode``, ``RaftError/Code/notAVoter``,
        ///     ``RaftError/Code/mayNotLead``, ``RaftError/Code/targetSilent``, ``RaftError/Code/targetLags``,
        ///     ``RaftError/Code/noSuccessor``, ``RaftError/Code/transferInProgress``,
        ///     ``RaftError/Code/changeInProgress``, ``RaftError/Code/transferTimedOut``: this node continues to lead.
        ///   - ``RaftError/Code/notLeader``, ``RaftError/Code/overloaded``, ``RaftError/Code/stopped``: nothing
        ///     happened.
        ///   - ``RaftError/Code/transferFailed``: this node lost leadership for another reason during the transfer.
        public func transfer(to target: NodeID? = nil) async throws(RaftError) {
            try await waiting { done in transfer(to: target, completion: done) }
        }

        /// Like ``transfer(to:)``, with a completion handler. `completion` is called once, on any thread.
        public func transfer(
            to target: NodeID? = nil, completion: @escaping @Sendable (Result<Void, RaftError>) -> Void
        ) {
            let call = PendingCompletion(completion)
            node.offer(.transfer(to: target, call), call)
        }

        /// Sets whether a member is preferred as leader, may lead, or should never lead. Returns once the setting is
        /// committed. Leadership may move later; see ``LeadershipPreference``.
        ///
        /// Every member must run a version that supports preferences, because older versions cannot read the entry.
        ///
        /// - Throws: ``RaftError/Code/invalidConfiguration`` if no remaining voter could lead. Otherwise the same
        ///   errors as ``RaftNode/Membership/changeAddress(of:to:ifUnchangedSince:timeout:)``.
        public func prefer(
            _ id: NodeID, _ preference: LeadershipPreference = .preferred, timeout: Duration? = nil
        ) async throws(RaftError) {
            try await node.membership.perform(.prefer(id, preference), timeout: timeout)
        }
    }
}
