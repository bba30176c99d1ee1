import Logging
import TestSupport
import Testing

@testable import Raft

/// Checks, for each way in which a call can end, the error and what became of the command.
@Suite("Every failed call says whether nothing happened or the outcome is unknown", .live, .timeLimit(.minutes(20)))
struct OutcomeTests {
    private func error<Value>(_ body: () async throws -> Value) async -> RaftError? {
        await #expect(throws: RaftError.self) { _ = try await body() }
    }

    private func expect(_ error: RaftError?, _ code: RaftError.Code, _ outcome: RaftError.Outcome) {
        #expect(error?.code == code, "\(String(describing: error))")
        #expect(error?.outcome == outcome, "\(String(describing: error))")
        #expect(error?.message.isEmpty == false)
    }

    @Test(
        "A deadline that passes leaves the outcome unknown; one that had passed before the call means nothing happened"
    )
    func deadline() async throws {
        let lone = try await LoneNode()
        lone.store.stall()
        expect(
            await error { try await lone.node.propose(.init(1), options: ProposalOptions(timeout: .milliseconds(20))) },
            .deadlineExceeded,
            .unknown)
        expect(
            await error { try await lone.node.propose(.init(2), options: ProposalOptions(timeout: .zero)) },
            .deadlineExceeded, .nothingHappened)
        lone.store.resume()
        #expect(try await lone.history() == [1])
        await lone.node.stop()
    }

    @Test("Cancelling leaves a command's outcome unknown; a cancelled read did nothing")
    func cancelled() async throws {
        let lone = try await LoneNode()
        lone.store.stall()
        let writing = Task { try await lone.node.propose(.init(1)) }
        let batch = Task { await lone.node.propose(all: [.init(2), .init(3)]) }
        // They are in the log before they are cancelled; any later command would exceed the limit.
        try await lone.node.until { $0.last.index >= 5 }
        writing.cancel()
        batch.cancel()
        expect(await error { try await writing.value }, .cancelled, .unknown)
        for result in await batch.value { expect(await error { try result.get() }, .cancelled, .unknown) }
        let reading = Task { try await lone.node.read(.atLeast(1000)) { $0.total } }
        reading.cancel()
        expect(await error { try await reading.value }, .cancelled, .nothingHappened)
        lone.store.resume()
        #expect(try await lone.history().sorted() == [1, 2, 3])
        await lone.node.stop()
    }

    @Test("Above the limit on uncommitted bytes a command did not happen, and the one before it is applied")
    func uncommitted() async throws {
        let lone = try await LoneNode { $0.maximumUncommittedBytes = 60 }
        lone.store.stall()
        let results = Results()
        lone.node.propose(.init(1), completion: results.note(1))
        expect(await error { try await lone.node.propose(.init(2)) }, .overloaded, .nothingHappened)
        lone.store.resume()
        // It follows the members and the leader's own entry. Until it is committed there is no room for a barrier.
        try await lone.node.untilApplied(3)
        #expect(try await lone.history() == [1])
        await lone.node.stop()
    }

    @Test("Above the limit on waiting calls a command did not happen")
    func crowded() async throws {
        let lone = try await LoneNode(starts: false) { $0.maximumWaitingCalls = 2 }
        let results = Results()
        for number in 1...2 { lone.node.propose(.init(1), completion: results.note(number)) }
        expect(await error { try await lone.node.propose(.init(1)) }, .overloaded, .nothingHappened)
        await lone.node.stop()
        for number in 1...2 { expect(await error { try #require(results[number]).get() }, .stopped, .nothingHappened) }
    }

    @Test("Nothing happened if the node does not lead, the command is too large or the disk is full")
    func refused() async throws {
        let learner = try await LoneNode(bootstraps: false)
        expect(await error { try await learner.node.propose(.init(1)) }, .notLeader, .nothingHappened)
        expect(await error { try await learner.node.read { $0.total } }, .notLeader, .nothingHappened)
        expect(
            await error { try await learner.node.read(.noOlderThan(.seconds(1))) { $0.total } }, .tooStale,
            .nothingHappened)
        expect(
            await error { try await learner.node.read(.atLeast(9), timeout: .milliseconds(5)) { $0.total } },
            .deadlineExceeded, .nothingHappened)
        await learner.node.stop()
        let small = try await LoneNode { $0.maximumCommandBytes = 7 }
        expect(await error { try await small.node.propose(.init(1)) }, .tooLarge, .nothingHappened)
        await small.node.stop()
        let full = try await LoneNode()
        full.store.fill()
        // The disk reports it with the next write.
        _ = try await full.node.propose(.init(1))
        try await full.node.until { $0.logShortage != nil }
        expect(await error { try await full.node.propose(.init(2)) }, .outOfSpace, .nothingHappened)
        #expect(try await full.node.read { $0.history } == [1])
        await full.node.stop()
    }

    @Test("When the node stops, commands in its log have an unknown outcome; later ones did not happen")
    func stopped() async throws {
        let lone = try await LoneNode()
        lone.store.stall()
        let results = Results()
        lone.node.propose(.init(1), completion: results.note(1))
        try await lone.node.until { $0.last.index >= 3 }
        lone.node.beginGracefulShutdown()
        await #expect(throws: RaftError.self) { try await lone.node.until { _ in false } }
        expect(await error { try await lone.node.propose(.init(2)) }, .stopped, .nothingHappened)
        lone.store.resume()
        await lone.node.stop()
        expect(await error { try #require(results[1]).get() }, .outcomeUnknown, .unknown)
    }

    @Test("When the state machine fails the outcome is unknown, and the node stops with that reason")
    func machine() async throws {
        struct Failing: InMemoryStateMachine {
            struct Failure: Error {}
            // A value without fields gets the address of its actor, which ThreadSanitizer then reports as written.
            var padding = 0
            mutating func apply(_ command: Counter.Add, at id: LogID) throws { throw Failure() }
        }
        let loops = NodeLoops.threads(name: "failing")
        let node = try RaftNode(
            configuration: LocalCluster.configuration(1), machine: Failing(), store: MemoryLogStore(),
            transport: LocalNetwork().transport(for: 1, on: loops.loop), loops: loops,
            bootstrap: LocalCluster.members([1]), snapshots: nil, peers: MemoryPeerMemory(), logger: .silent)
        try await node.start()
        try await node.untilLeader()
        expect(await error { try await node.propose(.init(1)) }, .outcomeUnknown, .unknown)
        await #expect(throws: RaftError.self) { try await node.until { _ in false } }
        #expect(node.status.stopReason?.code == .stateMachine)
        await node.stop()
    }

    @Test("A repeated session command gets its first reply; an acknowledged or expired one has an unknown outcome")
    func sessions() async throws {
        let lone = try await LoneNode()
        let session = try await lone.node.sessions.register()
        let request = SessionRequest(session: session, sequence: 1, lowestUnanswered: 1)
        #expect(try await lone.node.propose(.init(5), options: ProposalOptions(session: request)) == 5)
        #expect(try await lone.node.propose(.init(5), options: ProposalOptions(session: request)) == 5)
        try await lone.node.sessions.keepAlive(session, lowestUnanswered: 2)
        expect(
            await error { try await lone.node.propose(.init(5), options: ProposalOptions(session: request)) },
            .replyDropped, .unknown)
        try await lone.node.sessions.close(session)
        expect(
            await error { try await lone.node.propose(.init(5), options: ProposalOptions(session: request)) },
            .sessionExpired, .unknown)
        #expect(try await lone.history() == [5])
        await lone.node.stop()
    }

    @Test("After a lost election the outcome of logged commands is unknown, because the next leader may apply them")
    func leadershipLost() throws {
        let bench = try Bench()
        bench.start()
        bench.elect()
        let (caller, late) = (Caller(), Caller())
        bench.node?.propose(.init(1)) { caller.note($0) }
        bench.loop.run()
        #expect(caller.answerCount == 0)
        // The other nodes no longer answer it.
        for _ in 0..<30 { bench.loop.advance(.ms(100)) }
        expect(caller.error, .outcomeUnknown, .unknown)
        bench.node?.propose(.init(2)) { late.note($0) }
        bench.loop.run()
        expect(late.error, .notLeader, .nothingHappened)
        #expect(caller.answerCount == 1 && late.answerCount == 1)
    }

    @Test("During a leadership transfer a command is refused with a hint to the next leader")
    func transferring() throws {
        let bench = try Bench()
        bench.start()
        bench.elect()
        for _ in 0..<3 {
            bench.answer()
            bench.loop.advance(.ms(100))
        }
        let (transfer, caller) = (Caller(), Caller())
        bench.node?.leadership.transfer(to: 2) { transfer.note($0) }
        bench.node?.propose(.init(1)) { caller.note($0) }
        bench.loop.run()
        expect(caller.error, .notLeader, .nothingHappened)
        #expect(caller.error?.leader?.id == 2)
        #expect(transfer.answerCount == 0, "\(String(describing: transfer.error))")
    }

    @Test("When the disk fails, commands being written have an unknown outcome; later ones did not happen")
    func storage() throws {
        let bench = try Bench(members: [1])
        bench.start()
        bench.loop.advance(.seconds(3))
        #expect(bench.node?.status.role == .leader)
        let (caller, late) = (Caller(), Caller())
        bench.store.failWrites()
        bench.node?.propose(.init(1)) { caller.note($0) }
        bench.loop.run()
        expect(caller.error, .outcomeUnknown, .unknown)
        #expect(bench.node?.status.stopReason?.code == .storage)
        bench.node?.propose(.init(2)) { late.note($0) }
        bench.loop.run()
        expect(late.error, .stopped, .nothingHappened)
    }

    @Test(
        "A forwarded command has an unknown outcome if the link breaks after it was sent; before that nothing happened"
    )
    func passedOn() throws {
        /// Node 1 follows node 2, which the test plays.
        func follower() throws -> (Bench, (Duration?) -> Caller) {
            let bench = try Bench()
            bench.start()
            bench.transport.receiver?.receive(
                .heartbeat(
                    HeartbeatRequest(
                        term: 1, leader: 2, stream: StreamID(rawValue: 3), round: 1, commit: 0, leaderCommit: 0)),
                reply: Path())
            bench.loop.run()
            #expect(bench.node?.status.leader?.id == 2)
            return (
                bench,
                { timeout in
                    let caller = Caller()
                    bench.node?.propose(.init(1), options: ProposalOptions(timeout: timeout, forwarding: .toLeader())) {
                        caller.note($0)
                    }
                    bench.loop.run()
                    return caller
                }
            )
        }
        func sent(_ bench: Bench) -> [ForwardRequest] {
            bench.transport.takeSent(to: 2).compactMap { if case .forward(let request) = $0 { request } else { nil } }
        }
        let (bench, propose) = try follower()
        let answered = propose(nil)
        let request = try #require(sent(bench).first)
        bench.transport.reply(
            .forward(ForwardReply(id: request.id, result: .failure(RaftError(.outOfSpace, "full")))), from: 2)
        expect(answered.error, .outOfSpace, .nothingHappened)
        let late = propose(.milliseconds(10))
        bench.loop.advance(.milliseconds(10))
        expect(late.error, .deadlineExceeded, .unknown)
        let lost = propose(nil)
        bench.transport.links.last { $0.peer == 2 }?.observer.linkClosed(LinkFailure("reset"))
        expect(lost.error, .outcomeUnknown, .unknown)
        bench.transport.setOpens(false)
        _ = sent(bench)
        let unsent = propose(nil)
        bench.transport.links.last { $0.peer == 2 }?.observer.linkClosed(LinkFailure("refused"))
        expect(unsent.error, .notLeader, .nothingHappened)
        #expect(sent(bench).isEmpty)
        let over = propose(.zero)
        expect(over.error, .deadlineExceeded, .nothingHappened)
    }
}
