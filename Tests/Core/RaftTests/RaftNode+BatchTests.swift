import RaftPlatform
import TestSupport
import Testing

@testable import Raft

@Suite("Batches of commands", .live, .timeLimit(.minutes(20)))
struct RaftNodeBatchTests {
    @Test(
        "A batch that is cancelled halfway has a result for each command, and its commands are applied in order",
        arguments: CallerPlace.allCases)
    func cancelledHalfway(_ place: CallerPlace) async throws {
        var configuration = LocalCluster.configuration(1)
        configuration.maximumCommandBytes = 8
        let (loops, gate) = (NodeLoops.threads(name: "gated"), Gated.Gate())
        let node = try RaftNode(
            configuration: configuration, machine: Gated(gate), store: MemoryLogStore(),
            transport: LocalNetwork().transport(for: 1, on: loops.loop), loops: loops,
            bootstrap: LocalCluster.members([1]), snapshots: nil, peers: MemoryPeerMemory(), logger: .silent)
        try await node.start()
        try await node.untilLeader()
        let proposing = place.start { await node.propose(all: (1...10_000).map { Gated.Command(number: $0) }) }
        await gate.reached.wait()
        proposing.cancel()
        let results = try await proposing.value
        gate.isOpen.withLock { $0 = true }
        #expect(results.count == 10_000)
        var isCancelled = false
        // The cancellation may come before the last commands are encoded.
        var unproposed: Set<Int64> = []
        for (number, result) in zip(Int64(1)..., results) {
            switch result {
            case .success(let output):
                #expect(output == number && number < Gated.closed && !isCancelled)
            case .failure(let error) where error.code == .tooLarge:
                #expect(number % 10 == 0 && error.outcome == .nothingHappened)
            case .failure(let error):
                #expect(error.code == .cancelled)
                if error.outcome == .nothingHappened { unproposed.insert(number) }
                isCancelled = true
            }
        }
        try await node.barrier()
        // The leader drops cancelled commands that it has held while the state machine was blocked.
        let applied = try await node.read { $0.applied }
        let answered = results.compactMap { try? $0.get() }
        #expect(applied.starts(with: answered) && applied.count > answered.count)
        #expect(zip(applied, applied.dropFirst()).allSatisfy(<) && !applied.contains { $0 % 10 == 0 })
        #expect(unproposed.isDisjoint(with: applied))
        await node.stop()
    }
}

/// A state machine that stops at one command until its gate opens. Every tenth command is larger than the others.
private struct Gated: InMemoryStateMachine {
    final class Gate: Sendable {
        let reached = Latch(1)
        let isOpen = Locked(false)
    }
    struct Command: ReplicatedCommand {
        var number: Int64
        init(number: Int64) { self.number = number }
        init(decoding bytes: ArraySlice<UInt8>) { number = bytes.prefix(8).reduce(0) { $0 << 8 | Int64($1) } }
        func encode(into bytes: inout [UInt8]) {
            withUnsafeBytes(of: number.bigEndian) { bytes += $0 }
            if number % 10 == 0 { bytes.append(0) }
        }
    }
    static let closed: Int64 = 5001
    static var execution: StateMachineExecution { .worker }
    private let gate: Gate
    private(set) var applied: [Int64] = []

    init(_ gate: Gate) { self.gate = gate }

    mutating func apply(_ command: Command, at id: LogID) -> Int64 {
        if command.number == Self.closed {
            gate.reached.countDown()
            while !gate.isOpen.withLock({ $0 }) { usleep(200) }
        }
        applied.append(command.number)
        return command.number
    }
}
