import Dispatch
import Raft
import TestSupport
import Testing

@Suite("Nodes that share their loops", .timeLimit(.minutes(20)))
struct SharedLoopsTests {
    private struct Slow: InMemoryStateMachine {
        struct Tick: ReplicatedCommand {
            init() {}
            init(decoding bytes: ArraySlice<UInt8>) {}
            func encode(into bytes: inout [UInt8]) { bytes.append(1) }
        }
        let hasBegun: Locked<Bool>
        let gate: DispatchSemaphore

        static var makesSnapshots: Bool { true }
        func apply(_ command: Tick, at id: LogID) {}
        func restore(_ contents: inout SnapshotContents, through last: LogID) throws { _ = try contents.all() }

        func snapshot() -> StateSnapshot {
            StateSnapshot { [hasBegun, gate] _ in
                hasBegun.withLock { $0 = true }
                gate.wait()
            }
        }
    }

    @Test("A node stops while another one writes a snapshot")
    func stopping() async throws {
        let (loops, hasBegun, gate) = (NodeLoops.threads(), Locked(false), DispatchSemaphore(value: 0))
        var nodes: [RaftNode<Slow>] = []
        for _ in 1...2 {
            let node = try RaftNode(
                configuration: .init(id: 1), machine: Slow(hasBegun: hasBegun, gate: gate), store: MemoryLogStore(),
                transport: LocalNetwork().transport(for: 1, on: loops.loop), loops: loops,
                bootstrap: ClusterConfiguration(voters: [.init(id: 1, address: "local:1")]),
                snapshots: MemorySnapshotStore(), peers: MemoryPeerMemory())
            try await node.start()
            try await node.untilLeader()
            try await node.propose(.init())
            nodes.append(node)
        }
        nodes[0].triggerSnapshot { _ in }
        try await eventually("the snapshot begins", limit: .seconds(300)) { hasBegun.withLock { $0 } }
        await nodes[1].stop()
        gate.signal()
        await nodes[0].stop()
    }
}
