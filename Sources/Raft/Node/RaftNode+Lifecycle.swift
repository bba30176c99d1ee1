extension RaftNode {
    /// Starts the node and returns once it has stopped. If the calling task is cancelled, the node shuts down as with
    /// ``stop()``. Use this to run the node beside other services.
    ///
    /// - Throws: The reason why the node could not start, or why it stopped on its own.
    public func run() async throws(RaftError) {
        try await start()
        await withTaskCancellationHandler {
            await untilClosed(nil)
        } onCancel: {
            beginGracefulShutdown()
        }
        if let reason = status.stopReason { throw reason }
    }

    /// Begins to stop the node like ``stop()``, without waiting for it.
    public func beginGracefulShutdown() { stop { _ in } }

    /// Waits until everything is closed. With a slot, also returns when the task is cancelled.
    fileprivate func untilClosed(_ slot: PendingCallSlot?) async {
        try? await waiting(slot) { (done: @escaping @Sendable (Result<Void, RaftError>) -> Void) in
            let call = PendingCompletion(done)
            supervisor.succeedAtEnd(call)
            slot?.set(call)
        }
    }
}

/// Starts a node, runs `body`, and stops the node again, even if `body` throws.
///
/// ```swift
/// let total = try await withRaftNode(try RaftNode(configuration: …)) { node in
///     try await node.propose(.init(5))
/// }
/// ```
///
/// If the node stops on its own, for example because its disk fails, the task of `body` is cancelled.
///
/// The node must not have been started.
/// - Returns: The result of `body`.
/// - Throws: The reason why the node could not start or why it stopped on its own, or the error that `body` throws.
public func withRaftNode<Machine: StateMachine, Value: Sendable>(
    _ node: RaftNode<Machine>, _ body: @escaping @Sendable (RaftNode<Machine>) async throws -> Value
) async throws -> Value {
    try await node.start()
    do {
        let value = try await withThrowingTaskGroup(of: Value?.self) { group in
            group.addTask { try await body(node) }
            group.addTask {
                await node.untilClosed(PendingCallSlot())
                // No reason means a cancellation or a requested stop. `body` notices either by itself.
                if let reason = node.status.stopReason { throw reason }
                return nil
            }
            defer { group.cancelAll() }
            while let value = try await group.next() {
                if let value { return value }
            }
            throw RaftError(.stopped, "node \(node.settings.id) has stopped")
        }
        await node.stop()
        return value
    } catch {
        await node.stop()
        throw node.status.stopReason ?? error
    }
}
