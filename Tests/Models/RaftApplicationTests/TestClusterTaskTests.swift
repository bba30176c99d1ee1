import Raft
import RaftApplication
import RaftSimulation
import Testing

private struct Line: ReplicatedCommand, Codable { var text: String }

private struct Diary: ReplicatedApplication, Codable {
    private(set) var texts: [String] = []

    mutating func apply(_ line: Line, in context: inout Context) { texts.append(line.text) }
}

/// Counts its instances.
private final class CountedMachine: InMemoryStateMachine {
    private let count: Locked<Int>

    init(_ count: Locked<Int>) {
        self.count = count
        count.withLock { $0 += 1 }
    }

    deinit { count.withLock { $0 -= 1 } }

    func apply(_ line: Line, at id: LogID) {}
}

/// Writes five times a second, until it is cancelled.
@Sendable private func keepWriting<Machine>(on node: RaftNode<Machine>, in term: Term) async
where Machine.Command == Line {
    while !Task.isCancelled {
        _ = try? await node.write(Line(text: "node \(node.status.id) in term \(term)"))
        _ = try? await node.until(within: .milliseconds(200)) { _ in false }
    }
}

@Suite("The leader's task in a test")
struct TestClusterTaskTests {
    @Test("Each leader runs the task, also after its restart")
    func eachLeader() throws {
        let cluster = try TestCluster { Diary() }
        cluster.whileLeader { node, _ in try await node.write(Line(text: "\(node.status.id)")) }
        var leaders: [String] = []
        for _ in 1...5 {
            let leader = try cluster.leader()
            leaders.append("\(leader)")
            try cluster.advance(by: .seconds(1))
            #expect(try cluster.query { $0.texts } == leaders)
            try cluster.restart(leader)
        }
    }

    @Test("A crash ends the task at once, and a partition once the node stops leading", arguments: [false, true])
    func ending(crashes: Bool) throws {
        let cluster = try TestCluster { Diary() }
        let running = Locked<Set<NodeID>>([])
        cluster.whileLeader { node, _ in
            let id = node.status.id
            running.withLock { _ = $0.insert(id) }
            defer { running.withLock { _ = $0.remove(id) } }
            try await node.until { _ in false }
        }
        let first = try cluster.leader()
        try cluster.advance(by: .seconds(1))
        #expect(running.withLock { $0 } == [first])

        if crashes { try cluster.crash(first) } else { try cluster.isolate(first) }
        #expect(running.withLock { $0.isEmpty } == crashes)
        try cluster.advance(by: .seconds(10))
        let second = try cluster.leader()
        #expect(running.withLock { $0 } == [second])
    }

    @Test("An error of the task fails the test")
    func failing() throws {
        struct Failure: Error {}
        let cluster = try TestCluster { Diary() }
        cluster.whileLeader { _, _ in throw Failure() }
        #expect(throws: Failure.self) { try cluster.advance(by: .seconds(5)) }
    }

    @Test("The same seed gives the same run")
    func repeatable() throws {
        func run() throws -> [String] {
            let cluster = try TestCluster(seed: 3) { Diary() }
            cluster.whileLeader { await keepWriting(on: $0, in: $1) }
            try cluster.runWithFaults(for: .seconds(15)) { _ in Line(text: "test") }
            return try cluster.query { $0.texts }
        }
        let first = try run()
        #expect(Set(first).count > 2)
        #expect(try run() == first)
    }

    @Test("A crash cancels a real sleep")
    func sleeping() throws {
        let cluster = try TestCluster { Diary() }
        let hasEnded = Locked(false)
        cluster.whileLeader { _, _ in
            defer { hasEnded.withLock { $0 = true } }
            try await Task.sleep(for: .seconds(3600))
        }
        let leader = try cluster.leader()
        try cluster.advance(by: .seconds(1))
        #expect(!hasEnded.withLock { $0 })
        try cluster.crash(leader)
        #expect(hasEnded.withLock { $0 })
    }

    @Test("No state machine outlives its cluster", arguments: 1...4 as ClosedRange<UInt64>)
    func released(seed: UInt64) throws {
        let count = Locked(0)
        do {
            let cluster = try TestCluster(seed: seed) { CountedMachine(count) }
            cluster.whileLeader { await keepWriting(on: $0, in: $1) }
            try cluster.runWithFaults(for: .seconds(20)) { _ in Line(text: "test") }
            // Leaves a write of the task open.
            let leader = try cluster.leader()
            for node in cluster.members where node != leader { try cluster.crash(node) }
            try cluster.advance(by: .milliseconds(300))
            withExtendedLifetime(cluster) { #expect(count.withLock { $0 } > 0) }
        }
        #expect(count.withLock { $0 } == 0)
    }
}
