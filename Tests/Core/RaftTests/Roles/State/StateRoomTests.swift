import Testing

@testable import Raft

@Suite("The rules with a budget for the state")
struct StateRoomTests {
    typealias Health = LeaderRulesHealthTests
    private let budget = StateBudget(capacity: 1000, neededCapacity: 500, maximumBacklogBytes: 1)

    private func beats(_ peer: NodeID, capacity: UInt64 = 0, isBacklogged: Bool = false) -> Message {
        var reply = HeartbeatReply(term: 3, stream: LeaderRulesTests.stream(peer), round: 0, isRejected: false)
        (reply.capacity, reply.isBacklogged) = (capacity, isBacklogged)
        return .reply(.heartbeat(reply), from: peer)
    }

    @Test("A learner that is too small is promoted neither by the leader nor on request, until it has grown")
    func smallLearner() {
        let desk = Health.leader(promotedWhenReady: true)
        desk.step([.stateRoom(.budget(budget))])
        func pass(capacity: UInt64, _ time: Duration) {
            for _ in 0..<Int(time / desk.state.settings.heartbeatInterval) {
                desk.now += desk.state.settings.heartbeatInterval
                desk.step([beats(2), beats(3), beats(4, capacity: capacity), .tick])
            }
        }
        pass(capacity: 499, .seconds(3))
        let (_, acts) = desk.step([LeaderRulesMembershipTests.change(.promote(4), Caller())])
        #expect(acts.contains(.fail(1, .learnerLags)) && Health.configuration(desk)?.isVoter(4) == false)
        pass(capacity: 500, .ms(300))
        #expect(Health.configuration(desk)?.isVoter(4) == true)
    }

    @Test("A follower with a backlog gets no entries until it says that it has applied it")
    func pause() {
        let desk = Health.leader(promotedWhenReady: false)
        func waiting() -> [NodeID] {
            desk.rules.progress.filter { $0.nextIndex <= desk.state.log.last.index }.map(\.peer)
        }
        desk.step([beats(2, isBacklogged: true), .command("a")])
        #expect(waiting() == [2])
        desk.step([beats(2)])
        #expect(waiting().isEmpty)
    }

    @Test("Only committed entries count as a backlog, because others may need more entries to be committed")
    func backlog() {
        let desk = Health.leader(promotedWhenReady: false) { $0.environment.stateBudget = budget }
        func isBacklogged() -> Bool { desk.state.isBacklogged }
        desk.step([.applied(through: desk.state.commitIndex), .command("some bytes")])
        #expect(!isBacklogged())
        LeaderRulesMembershipTests.settle(desk, 2, 3)
        #expect(isBacklogged())
        desk.step([.applied(through: desk.state.commitIndex)])
        #expect(!isBacklogged())
    }

    @Test("A leader refuses commands until both its log and its state machine have room")
    func shortage() {
        let (desk, full) = (LeaderRulesTests.leader(), RaftError(.outOfSpace, "full"))
        desk.step([.stateRoom(.shortage(full)), .logRoom(full), .logRoom(nil)])
        desk.expect(.command("a"), .stay, [.fail(1, .outOfSpace)])
        desk.step([.stateRoom(.shortage(nil)), .command("b")])
        #expect(desk.summary.last.index == 4)
    }

    @Test("An outvoted follower with a backlog gets entries while its snapshot needs a commit")
    func outvotedBacklog() {
        let desk = Health.leader(promotedWhenReady: false)
        var reply = HeartbeatReply(term: 3, stream: LeaderRulesTests.stream(2), round: 0, isRejected: false)
        (reply.isBacklogged, reply.neededState) = (true, desk.state.commitIndex.next)
        desk.step([.reply(.heartbeat(reply), from: 2), beats(3, isBacklogged: true), .command("a")])
        let last = desk.state.log.last.index
        let waiting = desk.rules.progress.filter { $0.nextIndex <= last }.map(\.peer)
        #expect(waiting == [3])
    }
}
