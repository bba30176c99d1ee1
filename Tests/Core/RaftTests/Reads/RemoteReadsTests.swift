import Testing

@testable import Raft

@Suite("Linearizable reads at a follower")
struct RemoteReadsTests {
    func follower() -> Desk<FollowerRules> {
        let desk = Desk(FollowerRules(), term: 2, log: [1, 2], leader: 2, lastContact: .seconds(100))
        desk.begin()
        return desk
    }
    func question(_ desk: Desk<FollowerRules>) -> ReadIndexRequest? {
        for case .askReadIndex(_, let request) in desk.effects { return request }
        return nil
    }
    func answer(_ id: UInt64, _ index: LogIndex?, from: NodeID = 2, term: Term = 2) -> Message {
        .reply(.readIndex(ReadIndexReply(term: term, id: id, index: index)), from: from)
    }

    @Test(
        "Waiting reads share one request, later ones wait for the next, and all are served from the leader's index on"
    )
    func asks() throws {
        let desk = follower()
        let (_, acts) = desk.step([.read(PendingCall(), .lease), .read(PendingCall(), .lease)])
        #expect(acts == [.askReadIndex(2, mayUseLease: true)])
        let first = try #require(question(desk))
        desk.expect(.read(PendingCall()))
        desk.expect(answer(first.id &+ 1, 9))
        desk.expect(answer(first.id, 9, from: 3))
        desk.expect(answer(first.id, 9, term: 1))
        desk.expect(
            answer(first.id, 5), .stay,
            [.apply(from: 1, through: 2), .serveReads(2, at: 5), .askReadIndex(2, mayUseLease: false)]
        ) {
            $0.commitIndex = 2
            $0.applyOrdered = 2
        }
        let second = try #require(question(desk))
        #expect(second.id != first.id)
        desk.expect(answer(first.id, 5))  // A duplicate.
        desk.expect(answer(second.id, 6), .stay, [.serveReads(1, at: 6)])
    }

    @Test("A read is refused without a leader, and when the leader changes, refuses or does not answer")
    func refusals() throws {
        let alone = Desk(FollowerRules(), term: 2, log: [1, 2])
        alone.expect(.read(PendingCall()), .stay, [.fail(1, .notLeader)])
        alone.expect(.read(PendingCall(), .noOlderThan(.seconds(1))), .stay, [.fail(1, .tooStale)])

        let changed = follower()
        changed.step([.read(PendingCall())])
        let asked = try #require(question(changed))
        let heartbeat = HeartbeatRequest(
            term: 3, leader: 3, stream: StreamID(9), round: 1, commit: 0, leaderCommit: 0)
        #expect(changed.step([changed.request(.heartbeat(heartbeat))]).acts.contains(.fail(1, .notLeader)))
        changed.expect(answer(asked.id, 5))

        let refused = follower()
        refused.step([.read(PendingCall())])
        refused.expect(answer(try #require(question(refused)).id, nil), .stay, [.fail(1, .notLeader)])

        let silent = follower()
        silent.step([.read(PendingCall(), .noOlderThan(.ms(1)))])
        silent.now += .ms(100)
        #expect(silent.step([.tick]).acts == [.askReadIndex(2, mayUseLease: false)], "the first may be lost")
        silent.step([
            silent.request(
                .heartbeat(
                    HeartbeatRequest(
                        term: 2, leader: 2, stream: StreamID(9), round: 1, commit: 0, leaderCommit: 0)))
        ])
        silent.now += .ms(1900)
        #expect(silent.step([.tick]).acts.contains(.fail(1, .tooStale)))
    }

    @Test(
        "The answer commits its entry only if the log holds it with the leader's term",
        arguments: [([1, 2, 2], 2), ([1, 1, 1], 0), ([1], 0)] as [([Term], LogIndex)])
    func commits(log: [Term], expected: LogIndex) throws {
        let desk = Desk(FollowerRules(), term: 2, log: log, leader: 2, lastContact: .seconds(100))
        desk.begin()
        desk.step([.read(PendingCall())])
        desk.step([answer(try #require(question(desk)).id, 2)])
        let commitIndex = desk.state.commitIndex
        #expect(commitIndex == expected)
    }

    @Test("Requests to a distant leader overlap, also if the leader before it was near")
    func newDistance() throws {
        let desk = follower()
        desk.step([.read(PendingCall())])
        desk.step([answer(try #require(question(desk)).id, 2)])
        let heartbeat = HeartbeatRequest(term: 3, leader: 3, stream: StreamID(9), round: 1, commit: 0, leaderCommit: 0)
        desk.step([desk.request(.heartbeat(heartbeat))])
        desk.step([.durable(desk.lastWrite!), .read(PendingCall())])
        desk.now += .ms(60)
        desk.step([answer(try #require(question(desk)).id, 3, from: 3, term: 3), .read(PendingCall())])
        desk.now += .ms(10)
        #expect(desk.step([.read(PendingCall())]).acts == [.askReadIndex(3, mayUseLease: false)])
    }

    @Test("Waiting reads fail when the node leaves its role")
    func ends() {
        let desk = follower()
        desk.step([.read(PendingCall())])
        desk.now += .ms(2000)
        let (transition, acts) = desk.step([.tick])
        #expect(transition == .become(.candidate(isTransfer: false)) && acts.contains(.fail(1, .notLeader)))
    }

    @Test("Heartbeats show how fresh the state is, so bounded reads need no request, even at a candidate")
    func bounded() throws {
        let desk = follower()
        func beat(_ round: UInt64, mark: UInt64, _ index: LogIndex) -> UInt64 {
            let request = HeartbeatRequest(
                term: 2, leader: 2, stream: StreamID(9), round: round, commit: 0, leaderCommit: index, freshMark: mark,
                freshIndex: index)
            desk.step([desk.request(.heartbeat(request))])
            for case .reply(let held) in desk.effects {
                if case .heartbeat(let reply) = held.reply { return reply.mark }
            }
            return 0
        }
        let mark = beat(1, mark: 0, 0)
        desk.now += .ms(100)
        _ = beat(2, mark: mark, 2)
        desk.expect(.read(PendingCall(), .noOlderThan(.ms(200))), .stay, [.serveReads(1, at: 2)])
        desk.expect(
            .read(PendingCall(), .noOlderThan(.ms(100))), .stay, [.askReadIndex(2, mayUseLease: false)])
    }

    @Test("No read index is requested until the current term is durable")
    func waitsForTerm() {
        let desk = Desk(FollowerRules(), term: 2, log: [1, 2])
        desk.begin()
        let heartbeat = HeartbeatRequest(term: 3, leader: 3, stream: StreamID(9), round: 1, commit: 0, leaderCommit: 0)
        let (_, acts) = desk.step([desk.request(.heartbeat(heartbeat)), .read(PendingCall())])
        #expect(!acts.contains { $0.kind == "ask for read index" })
        #expect(desk.step([.durable(desk.lastWrite!)]).acts == [.askReadIndex(3, mayUseLease: false)])
    }
}
