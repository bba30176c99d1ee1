extension RaftNode {
    // MARK: Writes with conditions

    /// Like ``propose(_:)``, with a required term and a timeout.
    ///
    /// - Parameters:
    ///   - term: Propose the command only if this node leads in this term. Pass the ``NodeStatus/currentTerm`` that you
    ///     read earlier: no other leader can have committed anything since then.
    ///   - timeout: How long to wait for the output; nil waits without limit.
    /// - Throws: The same errors as ``propose(_:)``. Also ``RaftError/Code/leaderChanged``: the command had no effect.
    ///   And ``RaftError/Code/deadlineExceeded``: the command may have been applied, unless `timeout` was zero or
    ///   negative.
    public func propose(
        _ command: Machine.Command, onlyInTerm term: Term? = nil, within timeout: Duration?
    ) async throws(RaftError) -> Machine.Output {
        try await output(of: command, WriteOptions(term: term, timeout: timeout))
    }

    /// Like ``propose(_:onlyInTerm:within:)``, with a completion handler. `completion` is called once, on the same
    /// threads as that of ``propose(_:completion:)``.
    public func propose(
        _ command: Machine.Command, onlyInTerm term: Term? = nil, within timeout: Duration?,
        completion: @escaping @Sendable (Result<Machine.Output, RaftError>) -> Void
    ) {
        post(command, WriteOptions(term: term, timeout: timeout), completion)
    }

    /// Proposes several commands in this order, and returns their results in the same order.
    ///
    /// The commands are independent: other callers' commands may come between them, and a later one may succeed after
    /// an earlier one was refused.
    ///
    /// - Parameters:
    ///   - term: See ``propose(_:onlyInTerm:within:)``. If a leader refuses one command because of its term, it also
    ///     refuses all that follow.
    ///   - timeout: The time for all commands together.
    @inlinable
    public func propose(
        all commands: [Machine.Command], onlyInTerm term: Term? = nil, within timeout: Duration? = nil
    ) async -> [Result<Machine.Output, RaftError>] {
        // Inlinable, because here each use of the type of the results would look it up at run time.
        var results: [Result<Machine.Output, RaftError>] = []
        results.reserveCapacity(commands.count)
        await propose(commands, term, timeout) {
            results.append(.success($0))
        } failure: {
            results.append(.failure($0))
        }
        return results
    }

    /// Proposes a command without waiting for its result. Nothing reports whether the command is applied.
    ///
    /// - Throws: Errors that are known immediately: ``RaftError/Code/overloaded``, ``RaftError/Code/tooLarge``,
    ///   ``RaftError/Code/corrupt``, ``RaftError/Code/unsupportedByMembers``, ``RaftError/Code/stopped``. The command then
    ///   had no effect. If this node turns out not to be the leader, the command may be dropped without an error.
    public func submit(_ command: Machine.Command) throws(RaftError) {
        let refusal = Locked<RaftError?>(nil)
        post(command, WriteOptions()) { result in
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
    /// - Throws: The same errors as ``propose(_:onlyInTerm:within:)``. A barrier changes no state, so it is always safe
    ///   to repeat.
    @discardableResult
    public func barrier(within timeout: Duration? = nil) async throws(RaftError) -> LogIndex {
        let slot = PendingCallSlot()
        return try await waiting(slot) { done in
            let call = PendingBarrier(done)
            self.offer(.propose(Proposal(kind: .blank, payload: [], call: call)), call)
            self.deadlines.add(call, within: timeout, "there was no result")
            slot.set(call)
        }
    }
}

extension RaftNode {
    /// Returns once everything that is committed so far is on disk in so many zones (``ClusterConfiguration/Member/zone``).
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
    public func untilDurable(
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
        offer(.awaitCopies(zones, call), call)
        deadlines.add(call, within: timeout, "there are not enough copies yet")
        return call
    }
}

extension RaftNode {
    /// The reason why a command of this version must not be proposed yet; nil if every member can apply it.
    ///
    /// Only a committed configuration proves that: it comes before every entry that any leader appends from now on.
    func refusal(ofVersion version: UInt32) -> RaftError? {
        handle.withStatus { status in
            guard status.applicationVersion < version else { return nil }
            guard (status.configuration?.policy.applicationVersion ?? 0) < version else {
                return RaftError(
                    .notLeader,
                    "node \(status.id) does not know yet whether configuration \(status.configurationID) is committed; try again soon",
                    leader: status.leader?.id == status.id ? nil : status.leader)
            }
            let advice =
                settings.raisesClusterVersion
                ? "update all members first (applicationVersion). If they are updated, the leader holds the version, or a member does not answer"
                : "node \(status.id) holds that version (--hold-cluster-version, raisesClusterVersion). When all members are updated, raise it: raft cluster version \(max(status.clusterVersion, .places)), or raiseVersion()"
            return RaftError(
                .unsupportedByMembers,
                "the command needs version \(version) of the program on every member, and the cluster uses version \(status.applicationVersion); \(advice)"
            )
        }
    }
}

/// The conditions under which a command is proposed.
///
/// Not generic, because each write would then look up its type.
struct WriteOptions: Sendable {
    /// The command's place in a client session; nil without a session.
    var request: SessionRequest?
    /// Propose the command only in this term; nil accepts any.
    var term: Term?
    /// How long the caller waits; nil for no limit.
    var timeout: Duration?
    /// Creates what is needed to forward the command to the leader, from its pending call and its deadline. Nil if it
    /// must not be forwarded.
    var forward: (@Sendable (PendingCall, Instant?) -> ForwardCall)?
    /// The span that proposes the command; nil for that of the calling task.
    var trace: TraceContext?
}
