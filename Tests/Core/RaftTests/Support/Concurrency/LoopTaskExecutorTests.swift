import Testing

@testable import Raft

@Suite("Tasks on a loop")
struct LoopTaskExecutorTests {
    @Test("Tasks run on the loop's thread in the order they were added, also after a suspension")
    func order() async {
        let (loop, other) = (ThreadLoop(name: "test"), ThreadLoop(name: "other"))
        let executor = LoopTaskExecutor(loop)
        let seen = Locked<[Int]>([])
        await withTaskGroup(of: Void.self) { group in
            for number in 0..<100 {
                group.addTask(executorPreference: executor) {
                    loop.checkIsolated()
                    seen.withLock { $0.append(number) }
                    await withUnsafeContinuation { continuation in other.post(Block { continuation.resume() }) }
                    loop.checkIsolated()
                }
            }
        }
        #expect(seen.withLock { $0 } == Array(0..<100))
        loop.stop()
        other.stop()
    }

    @Test("A task on the node's own executor gets its answers on that thread")
    func node() async throws {
        let loops = NodeLoops.threads()
        let node = try RaftNode(
            configuration: .init(id: 1), machine: Tally(), store: MemoryLogStore(),
            transport: LocalNetwork().transport(for: 1, on: loops.loop), loops: loops,
            bootstrap: ClusterConfiguration(voters: [.init(id: 1, address: "local:1")]), snapshots: nil,
            peers: MemoryPeerMemory())
        try await node.start()
        _ = try await node.untilLeader(within: .seconds(60))
        let total = try await Task(executorPreference: node.taskExecutor) {
            for _ in 0..<9 { _ = try await node.propose(.init()) }
            let total = try await node.propose(.init())
            loops.loop.checkIsolated()
            return total
        }.value
        #expect(total == 10)
        await node.stop()
    }
}

private struct Tally: InMemoryStateMachine {
    struct Add: ReplicatedCommand {
        init() {}
        init(decoding bytes: ArraySlice<UInt8>) {}
        func encode(into bytes: inout [UInt8]) {}
    }
    private var total = 0
    mutating func apply(_ command: Add, at id: LogID) -> Int {
        total += 1
        return total
    }

    @Test("Tasks on the executor of a node that stops get their errors, and run to their end")
    func afterStop() async throws {
        let lone = try await LoneNode()
        let (node, begun) = (lone.node, Latch(100))
        let write: @Sendable () async -> RaftError.Code = {
            while true {
                do throws(RaftError) { _ = try await node.propose(.init(1)) } catch { return error.code }
            }
        }
        let tasks = (0..<100).map { _ in
            Task(executorPreference: node.taskExecutor) {
                begun.countDown()
                _ = await write()
                // The loop ends some time after the node.
                try await Task.sleep(for: .milliseconds(50))
                return await write()
            }
        }
        await begun.wait()
        await node.stop()
        for task in tasks { #expect(try await task.value == .stopped) }
    }
}
