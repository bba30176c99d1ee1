import Logging
import Raft
import TestSupport
import Testing

private enum Refusal: Error, Codable, Equatable { case unknown(String) }

private struct Job: Codable, Equatable {
    var worker: NodeID
    var claimed: LogID
}

/// Returns the same output for each command.
private struct Constant<Output: Sendable>: InMemoryStateMachine {
    struct Ping: ReplicatedCommand, Codable {}
    let output: Output
    func apply(_ command: Ping, at id: LogID) -> Output { output }
}

@Suite("Writes with outputs that are only Codable", .live, .timeLimit(.minutes(20)))
struct CodableWriteTests {
    /// Runs `body` at both members of a cluster, before and after their writes have sessions.
    private func atEachMember<Output: Sendable>(
        returning output: Output, _ body: (RaftNode<Constant<Output>>) async throws -> Void
    ) async throws {
        let network = LocalNetwork()
        let members = try ClusterConfiguration(voters: [1, 2].map { .init(id: $0, address: "local:\($0)") })
        var logger = Logger(label: "test")
        logger.logLevel = .error
        let nodes = try members.voters.map { id in
            let loops = NodeLoops.threads()
            return try RaftNode(
                configuration: .init(id: id), machine: Constant(output: output), store: MemoryLogStore(),
                transport: network.transport(for: id, on: loops.loop), loops: loops, bootstrap: members, snapshots: nil,
                peers: MemoryPeerMemory(), logger: logger)
        }
        for node in nodes { try await node.start() }
        for node in nodes { try await body(node) }
        for node in nodes { try await body(node) }
        #expect(nodes.contains { $0.status.sessions.sessions > 0 })
        for node in nodes { await node.stop() }
    }

    @Test("A value of the program, with ids in it")
    func value() async throws {
        let jobs = [Job(worker: 3, claimed: LogID(term: 2, index: 9))]
        try await atEachMember(returning: jobs) { node in
            let (first, second) = try await (node.write(.init()), node.writeWithID(.init()).output)
            #expect(first == jobs && second == jobs)
        }
    }

    @Test("Both cases of a Result", arguments: [true, false])
    func result(succeeds: Bool) async throws {
        let result: Result<[String], Refusal> = succeeds ? .success(["a"]) : .failure(.unknown("b"))
        try await atEachMember(returning: result) { node in
            let output = try await node.write(.init())
            #expect(output == result)
        }
    }

    @Test("A Result without a value")
    func emptyResult() async throws {
        try await atEachMember(returning: Result<Void, Refusal>.success(())) { node in
            let output = try await node.write(.init())
            #expect(output.failure == nil)
        }
    }

    @Test("An output whose encoder throws is reported as applied")
    func unencodable() async throws {
        struct Stubborn: Codable {
            func encode(to encoder: any Encoder) throws { throw Unexpected("not today") }
        }
        try await atEachMember(returning: Stubborn()) { node in
            let error = await #expect(throws: RaftError.self) { try await node.write(.init()) }
            #expect(error?.outcome == .unknown && error?.message.contains("was applied") == true)
            #expect(error?.message.contains("not today") == true)
        }
    }
}
