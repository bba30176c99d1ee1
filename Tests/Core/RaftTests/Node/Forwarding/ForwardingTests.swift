import Logging
import TestSupport
import Testing

@testable import Raft

/// Three nodes of one process that refuse forwarded writes of one caller.
private struct ForwardingCluster {
    let network = LocalNetwork()
    let nodes: [RaftNode<Counter>]
    /// The sender and the caller of each forwarded write, as its receiver saw them.
    let seen = Locked<[(from: NodeID, caller: ForwardedCaller?)]>([])
    let warnings = (1...3).map { _ in Locked<[String]>([]) }

    init(_ change: (inout Configuration) -> Void = { _ in }) async throws {
        var nodes: [RaftNode<Counter>] = []
        for id in 1...3 as ClosedRange<UInt64> {
            var configuration = LocalCluster.configuration(NodeID(id))
            change(&configuration)
            let loops = NodeLoops.threads(name: "forwarding-\(id)")
            let log = WarningLog(lines: warnings[nodes.count])
            nodes.append(
                try RaftNode(
                    configuration: configuration, machine: Counter(), store: MemoryLogStore(),
                    transport: network.transport(for: NodeID(id), on: loops.loop), loops: loops,
                    bootstrap: LocalCluster.members([1, 2, 3]), snapshots: nil, peers: MemoryPeerMemory(),
                    refusesForwarded: { [seen] from, caller in
                        seen.withLock { $0.append((from, caller)) }
                        return caller?.identity == "stranger" ? "this caller is not known here" : nil
                    }, logger: Logger(label: "test") { _ in log }))
        }
        self.nodes = nodes
        for node in nodes { try await node.start() }
    }

    /// The leader and one of its followers.
    func roles() async throws -> (leader: RaftNode<Counter>, follower: RaftNode<Counter>) {
        while true {
            let leader = try await nodes[0].untilLeader().id
            if let leading = nodes.first(where: { $0.status.id == leader && $0.status.role == .leader }),
                let follower = nodes.first(where: { $0.status.role == .follower && $0.status.leader?.id == leader })
            {
                return (leading, follower)
            }
            try await Task.sleep(for: .milliseconds(5))
        }
    }

    func stop() async { for node in nodes { await node.stop() } }
}

@Suite("Writes that a node forwards to its leader", .live, .timeLimit(.minutes(20)))
struct ForwardingTests {
    private let app = ForwardedCaller(identity: "raft://test/client/app", method: "put")

    /// Repeats a call until it succeeds, because an election may happen at any time.
    private func served<Value>(
        _ cluster: ForwardingCluster, _ body: (RaftNode<Counter>) async throws -> Value
    ) async throws -> Value {
        while true {
            do { return try await body(try await cluster.roles().follower) } catch let error as RaftError {
                guard error.outcome == .nothingHappened, error.code == .notLeader else { throw error }
            }
        }
    }

    @Test("A follower forwards a write with its caller's name and returns the leader's result")
    func passesOn() async throws {
        let cluster = try await ForwardingCluster()
        let first = try await served(cluster) {
            try await $0.propose(
                .init(4), options: ProposalOptions(timeout: .seconds(30), forwarding: .toLeader(for: app)))
        }
        #expect(first == 4)
        #expect(
            try await served(cluster) {
                try await $0.propose(.init(3), options: ProposalOptions(forwarding: .toLeader()))
            } == 7)
        let seen = cluster.seen.withLock { $0 }
        #expect(seen.contains { $0.caller == app } && seen.contains { $0.caller == nil })
        let leader = try await cluster.roles().leader
        #expect(try await leader.read { $0.history } == [4, 3])
        // The leader itself handles it like any other write.
        let count = cluster.seen.withLock { $0.count }
        #expect(try await leader.propose(.init(1), options: ProposalOptions(forwarding: .toLeader(for: app))) == 8)
        #expect(cluster.seen.withLock { $0.count } == count)
        await cluster.stop()
    }

    @Test("A follower does not forward unless asked to, and names the leader")
    func never() async throws {
        let cluster = try await ForwardingCluster()
        let (_, follower) = try await cluster.roles()
        let error = await #expect(throws: RaftError.self) {
            try await follower.propose(.init(1), options: ProposalOptions(forwarding: .never))
        }
        #expect(error?.code == .notLeader && error?.outcome == .nothingHappened)
        #expect(cluster.seen.withLock { $0.isEmpty })
        await cluster.stop()
    }

    @Test("A session can be opened, used and closed at a follower, and each command is applied once")
    func sessions() async throws {
        let cluster = try await ForwardingCluster()
        let session = try await served(cluster) { try await $0.sessions.register(forwarding: .toLeader(for: app)) }
        let request = SessionRequest(session: session, sequence: 1, lowestUnanswered: 1)
        for _ in 0..<3 {
            let output = try await served(cluster) {
                try await $0.propose(
                    .init(5),
                    options: ProposalOptions(timeout: .seconds(30), session: request, forwarding: .toLeader(for: app)))
            }
            #expect(output == 5)
        }
        try await served(cluster) {
            try await $0.sessions.keepAlive(session, lowestUnanswered: 2, forwarding: .toLeader(for: app))
        }
        try await served(cluster) { try await $0.sessions.close(session, forwarding: .toLeader(for: app)) }
        let error = await #expect(throws: RaftError.self) {
            _ = try await served(cluster) {
                try await $0.propose(
                    .init(5), options: ProposalOptions(session: request, forwarding: .toLeader(for: app)))
            }
        }
        #expect(error?.code == .sessionExpired)
        let leader = try await cluster.roles().leader
        #expect(try await leader.read { $0.history } == [5])
        await cluster.stop()
    }

    @Test("A caller whom the leader refuses is also refused through a follower, and logged once")
    func refused() async throws {
        let cluster = try await ForwardingCluster()
        for method in ["put", "put", "put", "delete"] {
            let caller = ForwardedCaller(identity: "stranger", method: method)
            let error = await #expect(throws: RaftError.self) {
                _ = try await served(cluster) {
                    try await $0.propose(.init(1), options: ProposalOptions(forwarding: .toLeader(for: caller)))
                }
            }
            #expect(error?.code == .notAuthorized && error?.outcome == .nothingHappened)
            #expect(error?.message.contains("not known here") == true)
        }
        var logs: [[String]] { cluster.warnings.map { $0.withLock { $0.filter { $0.contains("stranger") } } } }
        while !logs.joined().contains(where: { $0.contains("delete") }) { try await Task.sleep(for: .milliseconds(5)) }
        #expect(logs.allSatisfy { Set($0).count == $0.count })
        await cluster.stop()
    }

    @Test("The leader checks the term of a forwarded command that is limited to one term")
    func onlyInTerm() async throws {
        let cluster = try await ForwardingCluster()
        let (leader, _) = try await cluster.roles()
        let term = leader.status.currentTerm
        let error = await #expect(throws: RaftError.self) {
            _ = try await served(cluster) {
                try await $0.propose(.init(1), options: ProposalOptions(term: Term(0), forwarding: .toLeader()))
            }
        }
        #expect(error?.code == .leaderChanged, "it is term \(term)")
        await cluster.stop()
    }

    @Test("Followers and learners forward only what may be forwarded, and only when they know a leader")
    func rules() {
        func proposal(_ mayForward: Bool) -> Message {
            .propose(
                Proposal(
                    payload: [1], call: PendingCall(),
                    forward: mayForward ? ForwardCall(app, deadline: nil) { _, _ in } : nil))
        }
        let follower = Desk(FollowerRules(), log: [1], leader: 3)
        #expect(follower.step([proposal(true)]).acts == [.forward(3)])
        #expect(follower.step([proposal(false)]).acts == [.fail(1, .notLeader)])
        #expect(Desk(FollowerRules(), log: [1]).step([proposal(true)]).acts == [.fail(1, .notLeader)])
        #expect(Desk(FollowerRules(), log: [1], leader: 9).step([proposal(true)]).acts == [.fail(1, .notLeader)])
        let learner = Desk(LearnerRules(), log: [1], voters: [2, 3], learners: [1], leader: 2)
        #expect(learner.step([proposal(true)]).acts == [.forward(2)])
        let candidate = Desk(CandidateRules(), log: [1])
        candidate.begin()
        #expect(candidate.step([proposal(true)]).acts == [.fail(1, .notLeader)])
    }

    @Test("A caller's name that cannot be sent is replaced by a placeholder that can")
    func names() {
        for name in [String(repeating: "ä", count: 128), "admin\u{0}x", "admin\n", "\u{7F}"] {
            let caller = ForwardedCaller(identity: name, method: name)
            #expect(caller.identity.contains("not passed on") && caller.method == caller.identity)
            #expect(ForwardedCaller(identity: caller.identity, method: caller.method) == caller)
        }
        #expect("\(ForwardedCaller(identity: "a", method: "b"))" == "a (b)")
        #expect(ForwardedCaller(identity: "ä", method: "").identity == "ä")
    }

    @Test("A text that is too long is cut between characters, and cutting it again changes nothing")
    func cut() {
        let long = String(repeating: "ä", count: 200)
        #expect(long.cut(toBytes: 255).utf8.count == 254 && long.hasPrefix(long.cut(toBytes: 255)))
        #expect("abc".cut(toBytes: 3) == "abc" && "abc".cut(toBytes: 0).isEmpty)
    }
}
