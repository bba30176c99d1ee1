public import Raft
public import ServiceLifecycle

/// Runs a node as a service of swift-service-lifecycle. When the service group shuts down, the node transfers its
/// leadership and stops cleanly.
///
/// ```swift
/// let node = try RaftNode(configuration: …)
/// let group = ServiceGroup(
///     services: [RaftService(node), web], gracefulShutdownSignals: [.sigterm, .sigint], logger: logger)
/// try await group.run()
/// ```
///
/// If the node stops on its own, the group ends with the node's error.
public struct RaftService<Machine: StateMachine>: Service {
    /// The node that the service runs.
    public let node: RaftNode<Machine>

    /// - Parameter node: A node that was not started yet.
    public init(_ node: RaftNode<Machine>) {
        self.node = node
        node.endWaitsWithServiceGroups()
    }

    /// Runs the node until the group shuts down or the task is cancelled.
    ///
    /// - Throws: The error that kept the node from starting, or that made it stop.
    public func run() async throws {
        try await withGracefulShutdownHandler {
            do throws(RaftError) {
                try await node.run()
            } catch {
                guard error.code == .stopped, Task.isShuttingDownGracefully else { throw error }
                // The shutdown has interrupted the start, or has come before it.
                await node.stop()
                if let reason = node.status.stopReason { throw reason }
            }
        } onGracefulShutdown: {
            node.beginGracefulShutdown()
        }
    }
}

extension RaftNode {
    /// From now on, a wait ends when the service group of its task shuts down.
    package func endWaitsWithServiceGroups() {
        let shutdown = ServiceShutdown(on: loop) { handler, body in
            await withGracefulShutdownHandler(operation: body, onGracefulShutdown: handler)
        }
        serviceShutdown.withLock { $0 = shutdown }
    }
}
