internal import NIOCore
internal import NIOPosix
internal import Raft
internal import RaftTransport

/// The server's event loops besides those of every process. No work whose size a client chooses runs on the one that sends
/// heartbeats.
struct EventLoops: Sendable {
    /// The connections of etcd's clients. One read from such a connection can bring many thousands of frames or
    /// messages, so they never share the node's loop.
    let clients: MultiThreadedEventLoopGroup
    /// The connections of our own clients. With few processors they share the node's loop (nil), because the threads for the
    /// disk and the state already keep two of them busy. (With two processors, puts of 64 clients then cost 12 % less.)
    /// Their number of calls is limited, and their large transactions and watches run elsewhere.
    let ownProtocol: (any EventLoopGroup)?
    /// Sends the events of watches, and cleans up after them.
    let watches: any EventLoop
    let largeWork: LargeWork
    /// Reads many keys while commands are applied.
    let longReads: LargeWork
    /// The threads of `watches`, `largeWork` and `longReads`.
    private let singles = MultiThreadedEventLoopGroup(numberOfThreads: 3)

    init(processorCount: Int = System.coreCount) {
        watches = singles.next()
        largeWork = LargeWork(on: singles.next())
        longReads = LargeWork(on: singles.next())
        clients = MultiThreadedEventLoopGroup(numberOfThreads: processorCount >= 4 ? 2 : 1)
        ownProtocol = processorCount >= 4 ? clients : nil
    }

    func shutDown() async {
        // In this order, because large work returns to the loop of its connection.
        try? await singles.shutdownGracefully()
        try? await clients.shutdownGracefully()
    }
}
