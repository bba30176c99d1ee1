package import NIOCore
internal import NIOPosix
internal import Raft
internal import RaftTransport

/// The event loops that every hosted node has.
package struct ProcessLoops: Sendable {
    /// Runs the node and its connections to other members.
    package let node: any EventLoop
    /// The only wrapper of `node`.
    let nodeLoop: NIOLoop
    /// Performs the TLS handshakes, so that a flood of them uses at most one thread and delays no other calls. Its
    /// priority is not lowered, because reconnecting members use it too.
    let handshakes: any EventLoop
    /// Sends and receives snapshots, with a lower priority than the other threads.
    let bulk: any EventLoop
    /// Run the connections of a host's clients, and those over HTTP; nil if they share `node`.
    let clients: (any EventLoopGroup)?
    private let group = MultiThreadedEventLoopGroup(numberOfThreads: 3)

    init(clientLoopCount: Int) {
        clients = clientLoopCount > 0 ? MultiThreadedEventLoopGroup(numberOfThreads: clientLoopCount) : nil
        (node, handshakes, bulk) = (group.next(), group.next(), group.next())
        nodeLoop = NIOLoop(node)
        bulk.execute { ThreadLoop.lowerPriorityOfThisThread() }
    }

    func shutDown() async {
        await withCheckedContinuation { task in beginShutdown { task.resume() } }
    }

    /// The clients' loops end first, because they pass work to the others.
    func beginShutdown(_ done: @escaping @Sendable () -> Void = {}) {
        let endOthers: @Sendable () -> Void = { [nodeLoop, group] in
            nodeLoop.end { group.shutdownGracefully { _ in done() } }
        }
        guard let clients else { return endOthers() }
        clients.shutdownGracefully { _ in endOthers() }
    }
}
