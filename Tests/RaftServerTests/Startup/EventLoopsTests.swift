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
        #expect(!loops.clients.makeIterator().contains { $0 === loops.node })
        #expect(loops.watches !== loops.node)
        #expect(loops.ownProtocol.makeIterator().contains { $0 === loops.node } == (processorCount < 4))
        let isShared = await withCheckedContinuation { continuation in
            loops.largeWork.run { continuation.resume(returning: loops.node.inEventLoop || loops.watches.inEventLoop) }
        }
        #expect(!isShared)
        let isReadShared = await withCheckedContinuation { continuation in
            loops.longReads.run { continuation.resume(returning: loops.node.inEventLoop || loops.watches.inEventLoop) }
        }
        #expect(!isReadShared)
        await loops.shutDown()
    }
}
