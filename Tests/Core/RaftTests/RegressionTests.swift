import TestSupport
import Testing

@testable import Raft

/// One test for each bug of the system that this one follows, at its version 0.7.6. The numbers are those of the
/// Tests/Data/Scenarios/README.md.
@Suite("Regressions")
struct RegressionTests {
    typealias Leaders = LeaderRulesTests

    func vote(_ phase: VoteRequest.Phase, _ term: Term, _ isGranted: Bool, by voter: NodeID, round: UInt64) -> Message {
        .reply(.vote(VoteReply(phase: phase, round: round, term: term, isGranted: isGranted)), from: voter)
    }

    /// A candidate among five voters whose own vote of term 2 is durable.
    func candidate() -> Desk<CandidateRules> {
        let desk = Desk(CandidateRules(), term: 1, log: [1], voters: [1, 2, 3, 4, 5])
        desk.begin()
        runForOffice(desk)
        return desk
    }

    /// Leads from an unanswered pre-vote to an unanswered vote round.
    func runForOffice(_ desk: Desk<CandidateRules>) {
        let term = desk.state.currentTerm.next
        for voter in [4, 5] as [NodeID] {
            desk.step([vote(.preVote, term, true, by: voter, round: desk.rules.round)])
        }
        desk.step([.durable(desk.lastWrite!)])
        #expect(desk.rules.phase == .vote && desk.summary.hardState.currentTerm == term)
    }

    @Test("D1: votes of two different terms are not counted together")
    func d1() {
        let desk = candidate()
        #expect(desk.step([vote(.vote, 2, true, by: 2, round: desk.rules.round)]).transition == .stay)
        desk.now = desk.rules.deadline(desk.state)!
        desk.step([.tick])
        runForOffice(desk)
        #expect(desk.step([vote(.vote, 3, true, by: 3, round: desk.rules.round)]).transition == .stay)
        #expect(desk.rules.granted == [1, 3])
        #expect(desk.step([vote(.vote, 3, true, by: 2, round: desk.rules.round)]).transition == .become(.leader))
    }

    @Test("D2: a refusal with a later term ends the campaign, and votes of the old term elect nobody in the new one")
    func d2() {
        let desk = candidate()
        let round = desk.rules.round
        #expect(desk.step([vote(.vote, 7, false, by: 2, round: round)]).transition == .become(.follower))
        let follower = Desk(FollowerRules(), term: 7, log: [1], voters: [1, 2, 3, 4, 5])
        for voter in [3, 4, 5] as [NodeID] { follower.expect(vote(.vote, 2, true, by: voter, round: round)) }
    }

    @Test("D3: a reply with a later term confirms no read, and a read waits until its index is applied")
    func d3() {
        let desk = Leaders.leader(isSettled: false)
        desk.step([.read(PendingCall())])
        #expect(
            desk.step([Leaders.beats(2, round: 0), Leaders.beats(3, round: 0)]).acts == [], "nothing of its term yet")
        desk.step([Leaders.accepted(2, 3)])
        let (transition, acts) = desk.step([Leaders.beats(2, round: 1, term: 9, isRejected: true)])
        #expect(transition == .become(.follower))
        #expect(acts.contains(.fail(1, .notLeader)) && !acts.contains { $0.kind == "serve reads" })
        #expect(acts.first == .write([.hardState(HardState(currentTerm: 9))]), "the new term is persisted")
    }

    @Test("D4: a read that waits for its round blocks nothing else")
    func d4() {
        let desk = Leaders.leader()
        desk.step([.read(PendingCall())])
        #expect(desk.step([.command("a")]).acts.map(\.kind) == ["write(append)", "append", "append"])
        #expect(desk.step([.durable(desk.lastWrite!), Leaders.accepted(2, 4)]).acts.map(\.kind).contains("apply"))
    }

    @Test("D5: a delayed append does not lower the commit index")
    func d5() {
        let desk = Desk(FollowerRules(), term: 2, log: [1, 2, 2], commit: 3, leader: 2, lastContact: .zero)
        let late = AppendRequest(
            term: 2, leader: 2, stream: StreamID(1), previous: LogID(1, 1), leaderCommit: 1,
            entries: [batch(from: 2, [2])])
        desk.step([desk.request(.append(late))])
        #expect(desk.summary.commitIndex == 3 && desk.summary.last == LogID(3, 2))
    }

    @Test("D6: a vote request with a later term does not depose a leader that still has a quorum")
    func d6() {
        let desk = Leaders.leader()
        let request = VoteRequest(phase: .vote, term: 90, candidate: 3, lastLog: LogID(90, 90), round: 1)
        #expect(desk.step([desk.request(.vote(request))]).transition == .stay)
        #expect(desk.summary.hardState.currentTerm == 3)
    }

    @Test("D7: a leader that steps down tells each caller the outcome of its own command")
    func d7() {
        let desk = Leaders.leader()
        desk.step([.command("logged")])
        desk.step([.read(PendingCall())])
        let (_, acts) = desk.step([.overslept(.seconds(3))])
        #expect(acts.contains(.fail(1, .outcomeUnknown)) && acts.contains(.fail(1, .notLeader)))
    }

    @Test("D8: learners are part of the configuration in the log, so a new leader knows them")
    func d8() {
        let desk = Desk(LeaderRules(), term: 3, vote: 1, log: [1], learners: [8, 9])
        #expect(desk.begin().acts.contains(.setStreams(to: [2, 3, 8, 9])))
    }

    @Test("D9: a failed replication stream is reopened")
    func d9() throws {
        let bench = try Bench()
        bench.start()
        bench.elect()
        let before = bench.transport.links.count
        bench.transport.links.last { $0.peer == 3 }?.observer.linkClosed(LinkFailure("test"))
        bench.loop.advance(.ms(50))
        #expect(bench.transport.links.count == before + 1 && bench.transport.links.last?.peer == 3)
    }

    @Test("D10: an acknowledgement from an earlier stream does not count for the current one")
    func d10() {
        let desk = Leaders.leader()
        desk.step([.streamEnded(2, Leaders.stream(2), reason: "test")])
        desk.step([.streamStarted(2, StreamID(77)), .command("a")])
        desk.step([.durable(desk.lastWrite!)])
        desk.step([Leaders.accepted(2, 4)])
        #expect(desk.summary.commitIndex == 3 && desk.rules.progress[0].matchIndex == 0)
        desk.step([Leaders.accepted(2, 4, stream: StreamID(77))])
        #expect(desk.summary.commitIndex == 4)
    }

    @Test("D12: a leader without a remaining reference stops and sends nothing more")
    func d12() throws {
        let bench = try Bench()
        bench.start()
        bench.elect()
        for _ in 0..<3 { bench.answer() }
        bench.drop()
        bench.loop.run()
        _ = bench.transport.takeSent(to: 2)
        bench.loop.advance(.seconds(10))
        #expect(bench.transport.takeSent(to: 2).isEmpty && bench.store.isClosed && bench.transport.isStopped)
    }

    @Test("D14: a starting follower waits a full random election timeout for the leader")
    func d14() {
        for seed in 0..<20 {
            let desk = Desk(FollowerRules(), log: [1])
            for _ in 0..<seed { _ = desk.state.random.next() }
            desk.begin()
            let wait = desk.rules.deadline(desk.state)! - desk.now
            #expect((.ms(1000)...(.ms(2000))).contains(wait))
        }
    }

    @Test("D15: heartbeats continue while appends are unanswered and while the disk is busy")
    func d15() {
        let desk = Leaders.leader(configure: { $0.maximumInflightAppends = 1 })
        desk.step([.command("a")])
        desk.step([.command("b")])
        desk.now += .ms(100)
        #expect(desk.step([.tick]).acts.map(\.kind) == ["heartbeat", "heartbeat"])
    }

    @Test("D16: a restarted sole voter leads in a new term, once its own vote is durable")
    func d16() throws {
        let store = WatchedStore()
        let first = try Bench(members: [1], store: store)
        first.start()
        #expect(first.node?.status.role == .leader && first.node?.status.currentTerm == 1)
        first.drop()
        first.loop.advance(.seconds(5))
        let second = try Bench(members: [1], store: store)
        second.start()
        #expect(second.node?.status.role == .leader && second.node?.status.currentTerm == 2)
        #expect(try store.open().hardState == HardState(currentTerm: 2, votedFor: 1))
        #expect(try store.open().last.term == 2)
    }
}
