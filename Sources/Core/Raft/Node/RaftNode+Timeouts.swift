// Calls of the node that can wait for long, with a limit. A call that is given up may still take effect.

extension RaftNode {
    /// As ``triggerSnapshot()``, with a timeout. The node goes on with the snapshot when the caller gives up.
    ///
    /// - Throws: ``RaftError/Code/deadlineExceeded``; ``RaftError/Code/cancelled``; and as ``triggerSnapshot()``.
    @discardableResult
    public func triggerSnapshot(timeout: Duration) async throws(RaftError) -> SnapshotManifest {
        try await waiting(timeout, { PendingSnapshot($0) }, { .admin(.triggerSnapshot($0)) })
    }

    /// As ``pushSnapshot(to:)``, with a timeout.
    ///
    /// - Throws: ``RaftError/Code/deadlineExceeded``; and as ``pushSnapshot(to:)``.
    @discardableResult
    public func pushSnapshot(to peer: NodeID? = nil, timeout: Duration) async throws(RaftError) -> SnapshotManifest {
        try await waiting(timeout, { PendingSnapshot($0) }, { .admin(.pushSnapshot(to: peer, $0)) })
    }

    /// As ``initialize(_:)``, with a timeout.
    ///
    /// - Throws: ``RaftError/Code/deadlineExceeded`` with an unknown outcome; ``RaftError/Code/cancelled``; and as
    ///   ``initialize(_:)``.
    public func initialize(_ configuration: ClusterConfiguration, timeout: Duration) async throws(RaftError) {
        try await waiting(timeout, { PendingCompletion($0) }, { .admin(.initialize(configuration, $0)) })
    }

    private func waiting<Value: Sendable, Call: PendingCall>(
        _ timeout: Duration, _ make: (@escaping @Sendable (Result<Value, RaftError>) -> Void) -> Call,
        _ message: (Call) -> Message
    ) async throws(RaftError) -> Value {
        let slot = PendingCallSlot(outcomeIfCancelled: .unknown)
        return try await Raft.waiting(slot) { (done: @escaping @Sendable (Result<Value, RaftError>) -> Void) in
            let call = make(done)
            offer(message(call), call)
            deadlines.add(call, within: timeout, "the call was not finished", outcome: .unknown)
            slot.set(call)
        }
    }
}
