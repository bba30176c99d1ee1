import Raft
import TestSupport
import Testing

/// Its output cannot be sent between nodes.
private struct Echo: InMemoryStateMachine {
    struct Output { let amount: Int64 }
    /// ThreadSanitizer reports false races for a machine without any property.
    var factor: Int64 = 1
    func apply(_ command: Counter.Add, at id: LogID) -> Output { Output(amount: command.amount * factor) }
}

@Suite("Options of a proposal", .live, .timeLimit(.minutes(20)))
struct ProposalOptionsTests {
    @Test("A timeout and a term work with any output; forwarding is refused with the reason")
    func anyOutput() async throws {
        let loops = NodeLoops.threads()
        let node = try RaftNode(
            configuration: LocalCluster.configuration(1), machine: Echo(), store: MemoryLogStore(),
            transport: LocalNetwork().transport(for: 1, on: loops.loop), loops: loops,
            bootstrap: LocalCluster.members([1]), snapshots: nil, peers: MemoryPeerMemory(), logger: .silent)
        try await node.start()
        try await node.untilLeader()
        let options = ProposalOptions(timeout: .seconds(60), term: node.status.currentTerm)
        #expect(try await node.propose(.init(3), options: options).amount == 3)
        #expect(
            try await node.propose(all: [.init(4), .init(5)], options: options).map { try $0.get().amount } == [4, 5])
        let forwarded = ProposalOptions(forwarding: .toLeader())
        let error = await #expect(throws: RaftError.self) { try await node.propose(.init(3), options: forwarded) }
        #expect(error?.code == .invalidConfiguration && error?.message.contains("make it Codable") == true)
        let batch = await node.propose(all: [.init(4)], options: forwarded)
        let refusal = #expect(throws: RaftError.self) { try batch[0].get() }
        #expect(refusal?.code == .invalidConfiguration)
        await node.stop()
    }
}
