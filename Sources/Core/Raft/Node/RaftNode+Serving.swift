// What the modules above this one need to serve a node's state.

extension RaftNode {
    /// Reads the state machine, and the index of the last entry that it has applied.
    package typealias IndexedRead = @Sendable (borrowing Machine, LogIndex) -> Void

    /// Like ``readState(_:timeout:forClient:_:failure:)``, with the index. Returns a function that cancels the read.
    @discardableResult
    package func readStateWithIndex(
        _ consistency: ReadConsistency, timeout: Duration?, forClient: Bool = false, _ body: @escaping IndexedRead,
        failure: @escaping @Sendable (RaftError) -> Void
    ) -> @Sendable () -> Void {
        let call = makeIndexedRead(body, failure: failure)
        post(call, consistency, timeout, forClient: forClient)
        return { if !call.isSettled { call.fail(RaftError(.cancelled, "the caller no longer waits")) } }
    }

    /// Reads the state machine as soon as it has applied an entry after `index`. The node's own loop has no work with it.
    package func readState(
        after index: LogIndex, _ body: @escaping IndexedRead, failure: @escaping @Sendable (RaftError) -> Void
    ) {
        applier.serve([makeIndexedRead(body, failure: failure)], at: index.next)
    }

    /// Returns a read of the type that the applier serves.
    func makeIndexedRead(_ body: @escaping IndexedRead, failure: @escaping @Sendable (RaftError) -> Void) -> PendingCall
    {
        if let engine { return engine.makeIndexedRead(body, failure: failure) }
        return PendingIndexedRead<Machine>(body, failure)
    }

    /// Calls `expired` after `timeout`. Unlike a timer of the loop, it is released when the returned function is called.
    package func setDeadline(
        within timeout: Duration, _ text: StaticString, expired: @escaping @Sendable (RaftError) -> Void
    ) -> @Sendable () -> Void {
        let call = PendingCompletion { if case .failure(let error) = $0 { expired(error) } }
        deadlines.add(call, within: timeout, text)
        return { call.succeed() }
    }

    /// See ``Hello/bootstrap``.
    package var clusterGenerationID: UInt64? { handle.hello.bootstrap }
    package var generation: ClusterGeneration { handle.generation }

    /// Makes the node stop when it meets a member of a generation that has superseded its own.
    ///
    /// - Parameter reason: Returns the error with which it stops. Called on any thread, perhaps more than once.
    package func stopsForSuccessor(_ reason: @escaping @Sendable (NodeID) -> RaftError) {
        handle.successors.set { [mailbox] peer in mailbox.post(.local(.applyFailed(reason(peer)))) }
    }

    /// See ``PeerHooks/takesBack``.
    package func takesBack(_ peer: NodeID, token: UInt64) -> Bool { handle.takesBack(peer, token: token) }

    /// See ``PeerHooks/report``.
    package var reportForRecovery: OldMember { handle.reportForRecovery }

    /// Begins an election at once, if the cluster has never had one.
    package func campaignFirst() { mailbox.post(.local(.campaign)) }

    /// Makes the node build a snapshot in place of one that cannot be read.
    package func replaceSnapshot(_ id: SnapshotID, because error: RaftError) {
        mailbox.post(.local(.snapshotUnreadable(id, error)))
    }

    /// Calls `body` once the node has stopped.
    package func onEnd(_ body: @escaping @Sendable () -> Void) { supervisor.lifecycle.endWaiters.add(body) }
}

private final class PendingIndexedRead<Machine: StateMachine>: PendingStateRead<Machine>, @unchecked Sendable {
    // @unchecked: as its superclass. Only the thread that has claimed this call reads or clears the closures.
    // They are released with the answer, because they may refer to the node whose ``Deadlines`` still keep this call.
    private var body: RaftNode<Machine>.IndexedRead?
    private var failure: (@Sendable (RaftError) -> Void)?

    init(_ body: @escaping RaftNode<Machine>.IndexedRead, _ failure: @escaping @Sendable (RaftError) -> Void) {
        self.body = body
        self.failure = failure
    }

    override func failed(_ error: RaftError) {
        let callback = failure
        body = nil
        failure = nil
        callback?(error)
    }

    override func serve(_ machine: borrowing Machine, at applied: LogIndex) {
        let run = body
        body = nil
        failure = nil
        run?(machine, applied)
    }
}
