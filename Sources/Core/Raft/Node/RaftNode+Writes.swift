extension RaftNode {
    /// Proposes a command without waiting for its result. Nothing reports whether the command is applied.
    ///
    /// - Throws: Errors that are known immediately: ``RaftError/Code/overloaded``, ``RaftError/Code/tooLarge``,
    ///   ``RaftError/Code/corrupt``, ``RaftError/Code/unsupportedByMembers``, ``RaftError/Code/stopped``. The command then
    ///   had no effect. If this node turns out not to be the leader, the command may be dropped without an error.
    public func submit(_ command: Machine.Command) throws(RaftError) {
        let refusal = Locked<RaftError?>(nil)
        propose(command, options: ProposalOptions().taking(.unanswered).fenced(for: mailbox)) { result in
            if case .failure(let error) = result { refusal.withLock { $0 = error } }
        }
        if let error = refusal.withLock({ $0 }) { throw error }
    }

    /// Commits an entry without a command, and returns once this node has applied it.
    ///
    /// Every earlier entry of the log is then applied here, even if its caller has not received an answer. Reads do not
    /// need a barrier: a linearizable read sees every acknowledged command.
    ///
    /// - Returns: The index of the entry. To wait for the same state on another node, read there with
    ///   ``ReadConsistency/atLeast(_:)``.
    /// - Throws: The same errors as ``propose(_:options:)``. A barrier changes no state, so it is always safe
    ///   to repeat.
    @discardableResult
    public func barrier(within timeout: Duration? = nil) async throws(RaftError) -> LogIndex {
        let slot = PendingCallSlot()
        return try await waiting(slot) { done in
            let call = PendingBarrier(done)
            self.offer(.client(.propose(Proposal(kind: .blank, payload: [], call: call))), call)
            self.deadlines.add(call, within: timeout, "there was no result")
            slot.set(call)
        }
    }
}

extension RaftNode {
    /// Returns once everything that is committed so far is on disk in the given number of zones (``ClusterConfiguration/Member/zone``).
    /// Call it on the leader after a write that must survive the loss of a whole zone, if the cluster does not ask for that
    /// anyway (``ClusterConfiguration/Policy/durableZones``).
    ///
    /// - Throws: ``RaftError/Code/notLeader``, ``RaftError/Code/deadlineExceeded``,
    ///   ``RaftError/Code/invalidConfiguration`` if the members are in fewer zones, ``RaftError/Code/stopped``. None of them
    ///   changes what is committed.
    public func untilDurable(inZones count: Int, timeout: Duration? = nil) async throws(RaftError) {
        let slot = PendingCallSlot()
        try await waiting(slot) { done in slot.set(self.awaitCopies(in: count, timeout, done)) }
    }

    /// Like ``untilDurable(inZones:timeout:)``, with a completion handler. `completion` is called once, on any thread.
    package func untilDurable(
        inZones count: Int, timeout: Duration? = nil,
        completion: @escaping @Sendable (Result<Void, RaftError>) -> Void
    ) {
        _ = awaitCopies(in: count, timeout, completion)
    }

    private func awaitCopies(
        in zones: Int, _ timeout: Duration?, _ done: @escaping @Sendable (Result<Void, RaftError>) -> Void
    ) -> PendingCompletion {
        let call = PendingCompletion(done)
        guard zones > 0 else {
            call.fail(RaftError(.invalidConfiguration, "copies in \(zones) zones were asked for; ask for at least 1"))
            return call
        }
        offer(.client(.awaitCopies(zones, call)), call)
        deadlines.add(call, within: timeout, "there are not enough copies yet")
        return call
    }
}

extension RaftNode {
    /// The reason why a command of this version must not be proposed yet; nil if every member can apply it.
    ///
    /// Only a committed configuration proves that: it comes before every entry that any leader appends from now on.
    package func refusal(ofVersion version: UInt32) -> RaftError? {
        handle.withStatus { status in
            guard status.applicationVersion < version else { return nil }
            // Before its first commit, a cluster has yet to record its versions.
            guard status.commitIndex > 0, (status.configuration?.policy.applicationVersion ?? 0) < version else {
                return status.uncommittedConfiguration
            }
            let advice =
                settings.raisesClusterVersion
                ? "update all members first (applicationVersion). If they are updated, the leader holds the version, or a member does not answer"
                : "node \(status.id) holds that version (--hold-cluster-version, raisesClusterVersion). When all members are updated, raise it: raft program version \(version), or raiseProgramVersion(to:)"
            return RaftError(
                .unsupportedByMembers,
                "the command needs version \(version) of the program on every member, and the cluster uses version \(status.applicationVersion); \(advice)"
            )
        }
    }
}

extension NodeStatus {
    /// The refusal of a command that needs the versions of a configuration which may not be committed.
    var uncommittedConfiguration: RaftError {
        RaftError(
            .notLeader,
            "node \(id) does not know yet whether configuration \(configurationID) is committed; try again soon",
            leader: leader?.id == id ? nil : leader)
    }
}
