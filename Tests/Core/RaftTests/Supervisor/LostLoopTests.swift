import TestSupport
import Testing

@testable import Raft

/// A store that lets a test act in the middle of an operation.
private final class InterruptedStore: LogStore {
    enum Operation { case open, write, close }

    private let inner = MemoryLogStore()
    let interruption = Locked<(@Sendable (Operation) -> Void)?>(nil)
    let closeCount = Locked(0)
    var shortage: RaftError? { nil }

    private func interrupt(_ operation: Operation) { interruption.withLock { $0 }?(operation) }

    func open() throws -> RecoveredLog {
        interrupt(.open)
        return try inner.open()
    }
    func write(_ operations: [LogOperation]) throws {
        interrupt(.write)
        try inner.write(operations)
    }
    func read(from first: LogIndex, through last: LogIndex, maximumBytes: Int) throws -> EntryBatch {
        try inner.read(from: first, through: last, maximumBytes: maximumBytes)
    }
    func close() {
        interrupt(.close)
        inner.close()
        closeCount.withLock { $0 += 1 }
    }
}

@Suite("A program ends its own loops while a node opens or closes", .live, .timeLimit(.minutes(20)))
struct LostLoopTests {
    private static let names = ["node", "disk", "reads"]

    private let threads = Dictionary(uniqueKeysWithValues: names.map { ($0, ThreadLoop(name: $0)) })
    private let store = InterruptedStore()
    private let releaseCount = Locked(0)

    private func makeNode() throws -> RaftNode<Counter> {
        let all = Self.names.compactMap { threads[$0] }
        let loops = NodeLoops(loop: all[0], disk: all[1], apply: all[0], reads: all[2]) { [releaseCount] in
            releaseCount.withLock { $0 += 1 }
            for thread in all { thread.stop() }
        }
        return try RaftNode(
            configuration: LocalCluster.configuration(1), machine: Counter(), store: store,
            transport: LocalNetwork().transport(for: 1, on: loops.loop), loops: loops,
            bootstrap: LocalCluster.members([1]), snapshots: nil, peers: MemoryPeerMemory(), logger: .silent)
    }

    private func expectClosedOnce() async throws {
        try await eventually("the store is closed") { store.closeCount.withLock { $0 } > 0 }
        try await eventually("the loops are released") { releaseCount.withLock { $0 } > 0 }
        #expect(store.closeCount.withLock { $0 } == 1)
        #expect(releaseCount.withLock { $0 } == 1)
    }

    @Test("The start returns, and an early call is answered", arguments: names)
    func opening(name: String) async throws {
        let node = try makeNode()
        let thread = threads[name]
        store.interruption.withLock { $0 = { if $0 == .open { thread?.stop() } } }
        let answered = Latch(1)
        node.read(.local, { $0.total }, completion: { _ in answered.countDown() })
        // Only without its own loop is the node certain to fail.
        do { try await node.start() } catch { #expect(error.code == .stopped) }
        await node.stop()
        await answered.wait()
        try await expectClosedOnce()
    }

    @Test("The stop returns if a loop has ended before", arguments: names)
    func beforeClosing(name: String) async throws {
        let node = try makeNode()
        try await node.start()
        try await node.untilLeader()
        threads[name]?.stop()
        await node.stop()
        try await eventually("the loops are released") { releaseCount.withLock { $0 } > 0 }
    }

    @Test("The stop returns if the node's loop ends while the store closes")
    func closing() async throws {
        let node = try makeNode()
        let thread = threads["node"]
        store.interruption.withLock { $0 = { if $0 == .close { thread?.stop() } } }
        try await node.start()
        await node.stop()
        try await expectClosedOnce()
    }

    @Test("The stop returns if the node's loop ends while it waits for the last write")
    func lastWrite() async throws {
        let node = try makeNode()
        try await node.start()
        try await node.untilLeader()
        _ = try await node.propose(.init(1))
        let thread = threads["node"]
        let (writing, stopped) = (Latch(1), Latch(1))
        store.interruption.withLock { interruption in
            interruption = { operation in
                guard operation == .write else { return }
                writing.countDown()
                while node.status.role != .stopped {}
                thread?.stop()
            }
        }
        node.propose(.init(2)) { _ in }
        await writing.wait()
        node.stop { _ in stopped.countDown() }
        await stopped.wait()
        try await expectClosedOnce()
        store.interruption.withLock { $0 = nil }
    }
}
