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
    private let group = MultiThreadedEventLoopGroup(numberOfThreads: 3)

    init() {
        (node, handshakes, bulk) = (group.next(), group.next(), group.next())
        bulk.execute { ThreadLoop.lowerPriorityOfThisThread() }
    }

    func shutDown() async { try? await group.shutdownGracefully() }
    func beginShutdown() { group.shutdownGracefully { _ in } }
}
