import TestSupport
import Testing

@testable import Raft

@Suite("The life cycle of a node's loops", .live, .timeLimit(.minutes(20)))
struct NodeLoopsTests {
    private func node(_ loops: NodeLoops) throws -> RaftNode<Counter> {
        try RaftNode(
            configuration: LocalCluster.configuration(1), machine: Counter(), store: MemoryLogStore(),
            transport: LocalNetwork().transport(for: 1, on: loops.loop), loops: loops,
            bootstrap: LocalCluster.members([1]), snapshots: nil, peers: MemoryPeerMemory(), logger: .silent)
    }

    @Test("Several nodes can share loops until the last node ends; after that the loops are refused")
    func shared() async throws {
        let loops = NodeLoops.threads(name: "shared")
        let (first, second) = (try node(loops), try node(loops))
        try await first.start()
        try await second.start()
        try await second.untilLeader()
        await first.stop()
        #expect(try await second.propose(.init(3)) == 3)
        let third = try node(loops)
        await second.stop()
        try await third.start()
        try await third.untilLeader()
        await third.stop()
        do {
            _ = try node(loops)
            Issue.record("ended loops were accepted")
        } catch let error as RaftError {
            #expect(error.code == .invalidConfiguration && error.message.contains("new ones for each node"))
        }
    }

    @Test("If a node's loop ends first, all waiting and later callers are answered")
    func endsUnderNode() async throws {
        let loop = ThreadLoop(name: "short-lived")
        let loops = NodeLoops.with(loop, name: "short-lived")
        let store = StallingStore()
        let node = try RaftNode(
            configuration: LocalCluster.configuration(1), machine: Counter(), store: store,
            transport: LocalNetwork().transport(for: 1, on: loop), loops: loops,
            bootstrap: LocalCluster.members([1]), snapshots: nil, peers: MemoryPeerMemory(), logger: .silent)
        try await node.start()
        try await node.untilLeader()
        let results = Results()
        let waiting = Latch(1)
        store.stall()
        node.propose(.init(1)) { result in
            results.note(1)(result)
            waiting.countDown()
        }
        loop.stop()
        await waiting.wait()
        store.resume()
        let result = try #require(results[1])
        #expect(throws: RaftError.self) { try result.get() }
        await #expect(throws: RaftError.self) { try await node.propose(.init(2)) }
        #expect(node.status.role == .stopped && node.status.stopReason?.message.contains("loop") == true)
        await node.stop()
        await #expect(throws: RaftError.self) { try await node.start() }
    }

    @Test("Calls at a node that is never started wait for a moment and then fail")
    func neverStarted() throws {
        let bench = try Bench()
        let (write, read, late, stop) = (Caller(), Caller(), Caller(), Caller())
        bench.node?.propose(.init(1)) { write.note($0) }
        bench.node?.read(.local, { $0.total }, completion: { read.note($0) })
        bench.loop.advance(.ms(4900))
        #expect(write.answerCount == 0 && read.answerCount == 0)
        bench.loop.advance(.ms(200))
        for caller in [write, read] {
            #expect(caller.error?.code == .stopped && caller.error?.message.contains("never started") == true)
        }
        bench.node?.propose(.init(1)) { late.note($0) }
        bench.loop.run()
        #expect(late.error?.code == .stopped, "at once, because the wait is over")
        // A later start still works.
        bench.start()
        bench.elect()
        #expect(bench.node?.status.role == .leader)
        bench.node?.stop { stop.note($0) }
        bench.loop.advance(.seconds(3))
        #expect(stop.answerCount == 1 && stop.error == nil)
    }

    @Test("Calls that arrive just before the start are served")
    func beforeStart() throws {
        let bench = try Bench(members: [1])
        let (write, read) = (Caller(), Caller())
        bench.node?.read(.local, { $0.total }, completion: { read.note($0) })
        bench.loop.run()
        bench.start()
        bench.loop.run()
        #expect(read.answerCount == 1 && read.error == nil)
        bench.node?.propose(.init(1)) { write.note($0) }
        bench.loop.run()
        #expect(write.answerCount == 1 && write.error == nil)
    }
}
