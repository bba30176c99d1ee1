package import NIOCore
internal import NIOPosix
internal import Raft
internal import RaftTransport

/// The event loops that every hosted node has.
package struct ProcessLoops: Sendable {
    /// Runs the node and its connections to other members.
    package let node: any EventLoop
    /// Performs the TLS handshakes, so that a flood of them uses at most one thread and delays no other calls. Its
    /// priority is not lowered, because reconnecting members use it too.
    let handshakes: any EventLoop
    /// Sends and receives snapshots, with a lower priority than the other threads.
    let bulk: any EventLoop
    /// Run the connections of a host's clients; nil if they share `node`.
    let clients: (any EventLoopGroup)?
    private let group = MultiThreadedEventLoopGroup(numberOfThreads: 3)

    init(clientLoopCount: Int) {
        clients = clientLoopCount > 0 ? MultiThreadedEventLoopGroup(numberOfThreads: clientLoopCount) : nil
        (node, handshakes, bulk) = (group.next(), group.next(), group.next())
        bulk.execute { ThreadLoop.lowerPriorityOfThisThread() }
    }

    /// The clients' loops end first, because they pass work to the others.
    func shutDown() async {
        try? await clients?.shutdownGracefully()
        try? await group.shutdownGracefully()
    }

    func beginShutdown() {
        guard let clients else { return group.shutdownGracefully { _ in } }
        clients.shutdownGracefully { [group] _ in group.shutdownGracefully { _ in } }
    }
}
