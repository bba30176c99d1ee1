import RaftProtocol
import RaftStorage
import RaftTransport
import TestSupport
import Testing

@testable import Raft
@testable import RaftProcess

@Suite("The calls of a program on its own node")
struct ProgramCallsTests {
    private typealias Add = EmbeddedPair.Sum.Add

    /// Makes four writes and three reads, each in another form.
    private func callInEveryForm(_ node: RaftNode<EmbeddedPair.Sum>) async throws {
        let options = ProposalOptions(forwarding: .toLeader())
        try await node.write(Add())
        _ = try await node.writeWithID(Add())
        _ = try await node.propose(Add(), options: options)
        _ = try await waiting { node.propose(Add(), options: options, completion: $0) }
        _ = try await node.query { $0.total }
        _ = try await node.read { $0.total }
        _ = try await waiting { done in node.read(.local, { $0.total }, completion: done) }
    }

    @Test("Each write and read counts once, at the node where the program makes it")
    func countsOnce() async throws {
        try await EmbeddedPair.run { pair in
            try await callInEveryForm(pair.follower.node)
            let follower = pair.follower.activity
            #expect([follower.writeCount, follower.writes.count] == [4, 4])
            #expect([follower.readCount, follower.reads.count] == [3, 3])
            #expect([pair.leader.activity.writeCount, pair.leader.activity.readCount] == [0, 0])

            try await callInEveryForm(pair.leader.node)
            _ = await pair.leader.node.propose(all: Array(repeating: Add(), count: 100))
            let leader = pair.leader.activity
            #expect([leader.writeCount, leader.readCount, leader.failureCount] == [104, 3, 0])
            let page = pair.leader.server.shared.listeners.metrics?.metrics.backend.text.split(separator: "\n") ?? []
            #expect(page.contains(#"raft_requests_total{method="raft.client.program/Write",status="ok"} 104"#))
            #expect(page.contains(#"raft_request_seconds_count{method="raft.client.program/Read"} 3"#))
        }
    }

    @Test("The forms that serve clients and the node's own duties do not count")
    func otherForms() async throws {
        try await EmbeddedPair.run { pair in
            let node = pair.leader.node
            _ = try await waiting { node.proposeUncounted(Add(), options: ProposalOptions(), completion: $0) }
            await withCheckedContinuation { task in
                node.propose([EncodedCommand([1], requiredVersion: 0, session: nil)], options: ProposalOptions()) { _ in
                    .success([])
                } completion: { _ in
                    task.resume()
                }
            }
            try await node.saveBackup(to: pair.directory.file("backup"))
            #expect([pair.leader.activity.writeCount, pair.leader.activity.readCount] == [0, 0])
        }
    }

    @Test("A server counts only at its listener")
    func server() async throws {
        try await EmbeddedPair.run(as: .server) { pair in
            try await callInEveryForm(pair.leader.node)
            #expect([pair.leader.activity.writeCount, pair.leader.activity.readCount] == [0, 0])
        }
    }

    @Test("A call that runs out of time is a failure, and one that is referred to the leader is none")
    func failures() async throws {
        try await EmbeddedPair.run { pair in
            let node = pair.follower.node
            await #expect(throws: RaftError.self) { try await node.propose(Add()) }
            #expect(pair.follower.activity.failureCount == 0)

            await pair.leader.node.stop()
            await #expect(throws: RaftError.self) { try await node.write(Add(), timeout: .milliseconds(20)) }
            await #expect(throws: RaftError.self) {
                try await node.query(.atLeast(.init(1 << 60)), timeout: .milliseconds(20)) { $0.total }
            }
            let activity = pair.follower.activity
            #expect([activity.writeCount, activity.readCount, activity.failureCount] == [0, 0, 2])
        }
    }
}
