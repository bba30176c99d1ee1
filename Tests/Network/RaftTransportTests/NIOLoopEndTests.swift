import Dispatch
import NIOCore
import NIOPosix
import Raft
import RaftTransport
import TestSupport
import Testing

@Suite("The end of a NIO loop", .live, .timeLimit(.minutes(20)))
struct NIOLoopEndTests {
    private let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    private let loop: NIOLoop

    init() { loop = NIOLoop(group.next()) }

    private func end() async throws {
        await withCheckedContinuation { task in loop.end { task.resume() } }
        try await group.shutdownGracefully()
    }

    @Test("Timers that are set, and later work, are told of the end")
    func told() async throws {
        let events = Locked<[String]>([])
        func unit(_ name: String) -> AwaitedBlock {
            AwaitedBlock {
                events.withLock { $0.append("\(name) ran") }
            } ifEnded: {
                events.withLock { $0.append(name) }
            }
        }
        loop.after(.seconds(3600), unit("early timer"))
        try await end()
        loop.post(unit("late post"))
        loop.after(.zero, unit("late timer"))
        #expect(events.withLock { $0 } == ["early timer", "late post", "late timer"])
    }

    @Test("Work that is posted during the end runs or is told of it, once", arguments: 0..<20)
    func duringTheEnd(round: Int) async throws {
        let (postedCount, answeredCount) = (Locked(0), Locked(0))
        let (isOver, hasReturned) = (Locked(false), Locked(false))
        let answer: @Sendable () -> Void = { answeredCount.withLock { $0 += 1 } }
        DispatchQueue(label: "poster").async { [loop] in
            while !isOver.withLock({ $0 }) {
                postedCount.withLock { $0 += 2 }
                loop.post(AwaitedBlock(answer, ifEnded: answer))
                loop.after(.milliseconds(round), AwaitedBlock(answer, ifEnded: answer))
            }
            hasReturned.withLock { $0 = true }
        }
        try await eventually("work is posted") { postedCount.withLock { $0 } > 0 }
        try await end()
        isOver.withLock { $0 = true }
        try await eventually("the last work is posted") { hasReturned.withLock { $0 } }
        #expect(answeredCount.withLock { $0 } == postedCount.withLock { $0 })
    }

    @Test("Tasks that sleep or keep the loop busy continue on the default pool")
    func tasks() async throws {
        let (startedCount, hasEnded) = (Locked(0), Locked(false))
        try await withThrowingTaskGroup(of: Void.self) { tasks in
            for sleeps in [false, true] {
                tasks.addTask(executorPreference: LoopTaskExecutor(loop)) {
                    startedCount.withLock { $0 += 1 }
                    while !hasEnded.withLock({ $0 }) {
                        if sleeps { try await Task.sleep(for: .milliseconds(1)) } else { await Task.yield() }
                    }
                }
            }
            try await eventually("both tasks run") { startedCount.withLock { $0 } == 2 }
            try await end()
            hasEnded.withLock { $0 = true }
            try await tasks.waitForAll()
        }
    }

    @Test("A node stops if its program shuts the event loop down")
    func underNode() async throws {
        // The other voter never answers, so the node always has a timer.
        let members = try ClusterConfiguration(voters: [.init(id: 1, address: "a:1"), .init(id: 2, address: "b:1")])
        let node = try RaftNode(
            configuration: Configuration(id: 1, cluster: "test"), machine: Idle(), store: MemoryLogStore(),
            transport: LocalNetwork().transport(for: 1, on: loop), loops: .with(loop), snapshots: nil,
            peers: MemoryPeerMemory())
        try await node.start()
        // This waits for the disk, whose answer SwiftNIO would drop with an error message.
        try await node.initialize(members)
        try await group.shutdownGracefully()
        #expect(node.status.stopReason?.message.contains("loops has ended") == true)
        await node.stop()
    }
}

private struct Idle: InMemoryStateMachine {
    struct Command: ReplicatedCommand {
        func encode(into bytes: inout [UInt8]) {}
        init(decoding bytes: ArraySlice<UInt8>) {}
    }
    func apply(_ command: Command, at id: LogID) -> Int { 0 }
}
