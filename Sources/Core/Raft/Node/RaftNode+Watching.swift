extension RaftNode {
    // MARK: Sequences

    /// The node's current status, followed by each new status. A slow consumer sees only the latest one. The stream
    /// ends when the node ends or the reader's service group shuts down, and does not keep the node running.
    public var statuses: AsyncStream<NodeStatus> { statuses(awaitingCommits: settings.environment.knowsAllWaiters) }

    /// - Parameter awaitingCommits: whether the consumer counts among the ``CommitWaiters``.
    package func statuses(awaitingCommits: Bool) -> AsyncStream<NodeStatus> {
        let waiters = awaitingCommits ? commitWaiters : nil
        waiters?.beginWait()
        let (stream, continuation) = AsyncStream.makeStream(
            of: NodeStatus.self, bufferingPolicy: .bufferingNewest(1))
        let watcher = StatusSequence { [applier] status in
            var status = status
            status.sessions = applier.sessionCounts
            continuation.yield(status)
        } finish: {
            continuation.finish()
        }
        continuation.onTermination = { _ in
            watcher.end()
            waiters?.endWait()
        }
        handle.watch(watcher)
        return endingAtShutdown(stream, continuation)
    }

    /// The events of this node from here on, one for each change, in order. Up to 1024 events are buffered. A slow
    /// consumer misses the events that do not fit; ``NodeEvent/missed(_:)`` then gives their number. The stream ends
    /// like ``statuses``.
    public var events: AsyncStream<NodeEvent> { events(keeping: 1024) }

    func events(keeping count: Int) -> AsyncStream<NodeEvent> {
        let (stream, continuation) = AsyncStream.makeStream(
            of: NodeEvent.self, bufferingPolicy: .bufferingOldest(count))
        let watcher = EventSequence { event in
            if case .dropped = continuation.yield(event) { return false }
            return true
        } finish: { last in
            for event in last { continuation.yield(event) }
            continuation.finish()
        }
        continuation.onTermination = { _ in watcher.end() }
        handle.watch(watcher)
        return endingAtShutdown(stream, continuation)
    }

    /// Publishes in ``events`` that certificates were reloaded, which the node cannot detect itself.
    ///
    /// - Parameters:
    ///   - text: What was loaded, or why it was rejected.
    ///   - isUsed: Whether the new certificates are in use.
    package func announceCertificates(_ text: String, isUsed: Bool) {
        handle.notify(.certificates(text, isUsed: isUsed))
    }

    // MARK: Leadership

    /// Calls `body` each time this node gains or loses leadership.
    ///
    /// Gains and losses always alternate. The first call is a gain, made immediately if the node already leads. If the
    /// node ends while it leads, the last call is a loss.
    ///
    /// By the time of a call, another node may already lead. For work that only one member should do, use `whileLeader`,
    /// whose writes end with its term.
    ///
    /// - Parameter body: Called on the node's loop, one call at a time. It must not block.
    /// - Returns: An observation that can cancel the calls. After a cancellation `body` may still be called once. The
    ///   observation need not be kept.
    @discardableResult
    public func onLeadershipChange(_ body: @escaping @Sendable (LeadershipChange) -> Void) -> Observation {
        let watcher = LeadershipWatcher { [loop] change in loop.post(Block { body(change) }) }
        handle.watch(watcher)
        return Observation(watcher)
    }

    // MARK: Waits

    /// Waits until the node's status satisfies a condition.
    ///
    /// - Parameters:
    ///   - timeout: The longest time to wait; nil waits as long as the node runs.
    ///   - isDue: The condition, checked for each new status. It must return quickly, because the node waits for it,
    ///     and it must not call this node.
    /// - Returns: The first status that satisfies the condition.
    /// - Throws: ``RaftError/Code/deadlineExceeded``, ``RaftError/Code/stopped``, ``RaftError/Code/cancelled``, or the
    ///   ``RaftError`` that `isDue` throws. It throws `stopped` also a second after the task's service group begins to shut down.
    @discardableResult
    public func until(
        within timeout: Duration? = nil, _ isDue: @escaping @Sendable (NodeStatus) throws -> Bool
    ) async throws(RaftError) -> NodeStatus {
        try await until(within: timeout, endsAtShutdown: true, isDue)
    }

    /// - Parameter endsAtShutdown: false for the library's own work that goes on during a shutdown.
    @discardableResult
    package func until(
        within timeout: Duration?, endsAtShutdown: Bool, _ isDue: @escaping @Sendable (NodeStatus) throws -> Bool
    ) async throws(RaftError) -> NodeStatus {
        let slot = PendingCallSlot()
        let shutdown = endsAtShutdown ? serviceShutdown.withLock { $0 } : nil
        commitWaiters.beginWait()
        defer {
            commitWaiters.endWait()
            handle.watchers.noteAbandoned()
        }
        return try await shutdown.limiting(isGraceful: true) { onShutdown throws(RaftError) in
            try await waiting(slot) { done in
                let call = PendingStatus(done)
                handle.watch(StatusWait(call, isDue))
                slot.set(call)
                deadlines.add(call, within: timeout, "the condition was not met")
                onShutdown { call.fail($0) }
            }
        }
    }

    /// For a condition that a removed node will not come to meet.
    @discardableResult
    private func untilAsMember(within timeout: Duration?, _ isDue: @escaping @Sendable (NodeStatus) -> Bool)
        async throws(RaftError) -> NodeStatus
    {
        try await until(within: timeout) { status in
            if isDue(status) { return true }
            if status.isRemoved { throw RaftError(removed: status.id) }
            return false
        }
    }

    /// Waits until this node knows a leader, which may be itself.
    ///
    /// - Throws: The errors of ``until(within:_:)``, and ``RaftError/Code/notLeader`` once the node is removed.
    @discardableResult
    public func untilLeader(within timeout: Duration? = nil) async throws(RaftError) -> LeaderHint {
        let status = try await untilAsMember(within: timeout) { $0.leader != nil }
        guard let leader = status.leader else { throw RaftError(.notLeader, "no leader is known") }
        return leader
    }

    /// Waits until this node has applied the entry at this index.
    ///
    /// - Throws: The errors of ``until(within:_:)``, and ``RaftError/Code/notLeader`` once the node is removed.
    public func untilApplied(_ index: LogIndex, within timeout: Duration? = nil) async throws(RaftError) {
        try await untilAsMember(within: timeout) { $0.lastApplied >= index }
    }

    /// Waits until every member can apply commands of this version (``Configuration/applicationVersion``), so that they may be
    /// proposed. Members that are added later must be able to apply them, too.
    ///
    /// ``NodeStatus/applicationVersion`` says the same without waiting. `docs/library/change-your-program.md` shows how to add a command, or a field to
    /// one, while the cluster runs.
    ///
    /// - Throws: The errors of ``until(within:_:)``, and ``RaftError/Code/notLeader`` once the node is removed.
    public func untilEveryMemberApplies(version: UInt32, within timeout: Duration? = nil) async throws(RaftError) {
        try await untilAsMember(within: timeout) { $0.applicationVersion >= version }
    }

    /// Waits until this node knows that a configuration is committed, or that a later one has replaced it.
    ///
    /// `entry` holds the configuration; see ``NodeStatus/configurationID`` and ``Membership/currentID``.
    /// - Throws: ``RaftError/Code/membershipChanged`` if the configuration can no longer be committed, because another
    ///   leader has overwritten its entry. Otherwise the same errors as ``until(within:_:)``.
    package func untilCommitted(configuration entry: LogID, within timeout: Duration? = nil) async throws(RaftError) {
        try await until(within: timeout, endsAtShutdown: false) { status in
            guard status.commitIndex >= entry.index else { return false }
            guard status.configurationID.index > entry.index || status.configurationID == entry else {
                throw RaftError(
                    .membershipChanged,
                    "the configuration of entry \(entry) was never committed; the current one is that of entry \(status.configurationID)"
                )
            }
            return true
        }
    }
}

/// A registration for leadership changes. It lasts until it is cancelled or the node ends.
public final class Observation: Sendable {
    private let watcher: Watcher
    init(_ watcher: Watcher) { self.watcher = watcher }
    /// Ends the registration.
    public func cancel() { watcher.end() }
}
