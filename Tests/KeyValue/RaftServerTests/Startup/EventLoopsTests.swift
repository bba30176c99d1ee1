import NIOCore
import NIOPosix
import RaftTransport
import Testing

@testable import RaftServer

@Suite("The event loops of a node")
struct EventLoopsTests {
    @Test("Clients of etcd, watches and large requests never run on the node's loop", arguments: [1, 2, 4])
    func apart(processorCount: Int) async {
        let loops = EventLoops(processorCount: processorCount)
        #expect(!loops.clients.makeIterator().contains { $0 === loops.watches })
        // Without loops of their own, our clients use the node's.
        #expect((loops.ownProtocol == nil) == (processorCount < 4))
        for work in [loops.largeWork, loops.longReads] {
            let isShared = await withCheckedContinuation { task in
                work.run {
                    task.resume(
                        returning: loops.watches.inEventLoop || loops.clients.makeIterator().contains { $0.inEventLoop }
                    )
                }
            }
            #expect(!isShared)
        }
        await loops.shutDown()
    }
}
