import TestSupport
import Testing

@testable import Raft

@Suite("A follower commits what its leader announces before it has acknowledged it")
struct AnnouncedCommitTests {
    private func follower(log: [Term]) -> Desk<FollowerRules> {
        let desk = Desk(FollowerRules(), term: 2, log: log)
        desk.begin()
        return desk
    }

    private func announce(_ index: LogIndex, term: Term = 2, _ desk: Desk<FollowerRules>) {
        let request = HeartbeatRequest(
            term: term, leader: 2, stream: StreamID(9), round: 1, commit: 0, leaderCommit: index)
        desk.step([desk.request(.heartbeat(request))])
    }

    private func append(_ terms: [Term], after previous: LogID, term: Term = 2, _ desk: Desk<FollowerRules>) {
        let request = AppendRequest(
            term: term, leader: 2, stream: StreamID(9), previous: previous, leaderCommit: 0,
            entries: [batch(from: previous.index.next, terms)])
        desk.step([desk.request(.append(request))])
    }

    @Test("Entries of an earlier term are not committed, but the leader's that replace them are")
    func divergent() {
        let desk = follower(log: [1, 1, 1])
        announce(3, desk)
        #expect(desk.commitIndex == 0)
        append([2], after: LogID(1, 1), desk)
        #expect(desk.commitIndex == 2)
    }

    @Test("An announcement that overtakes its entries and an earlier one holds, and they are applied once durable")
    func overtaking() {
        let desk = follower(log: [1, 2])
        announce(3, desk)
        announce(1, desk)
        #expect(desk.commitIndex == 2)
        append([2, 2], after: LogID(2, 2), desk)
        #expect(desk.commitIndex == 3 && desk.state.applyOrdered == 2)
        desk.step([.durable(desk.lastWrite!)])
        #expect(desk.state.applyOrdered == 3)
    }

    @Test("An announcement says nothing about the entries of a later leader")
    func laterTerm() {
        let desk = follower(log: [1])
        announce(3, desk)
        append([3, 3], after: LogID(1, 1), term: 3, desk)
        #expect(desk.commitIndex == 0)
    }
}
