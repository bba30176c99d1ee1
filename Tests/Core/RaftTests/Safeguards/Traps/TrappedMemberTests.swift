import Testing

@testable import Raft

@Suite("The rules while a member waits after a trap")
struct TrappedMemberTests {
    private typealias Leaders = LeaderRulesTests
    private let trap = Message.stateRoom(.trap(RaftError(.unavailable, "it has trapped")))

    private func beats(_ peer: NodeID, saying change: (inout HeartbeatReply) -> Void = { _ in }) -> Message {
        var reply = HeartbeatReply(term: 3, stream: Leaders.stream(peer), round: 0, isRejected: false)
        change(&reply)
        return .reply(.heartbeat(reply), from: peer)
    }

    private func heartbeat(_ desk: Desk<LeaderRules>, after messages: [Message]) {
        desk.now += desk.state.settings.heartbeatInterval
        desk.step(messages + [.tick])
    }

    @Test("It reports the trap, and no full disk")
    func report() throws {
        let members = try ClusterConfiguration(
            voterSets: [[1, 2]], members: [.init(id: 1, address: "a"), .init(id: 2, address: "b")],
            policy: .init(version: .lowest))
        let desk = Desk(FollowerRules(), me: 2, term: 1, log: [1], leader: 1, configuration: members)
        desk.begin()
        let beat = HeartbeatRequest(term: 1, leader: 1, stream: StreamID(9), round: 0, commit: 0, leaderCommit: 0)
        desk.step([trap, desk.request(.heartbeat(beat))])
        let replies = desk.effects.compactMap { effect -> HeartbeatReply? in
            guard case .reply(let held) = effect, case .heartbeat(let reply) = held.reply else { return nil }
            return reply
        }
        #expect(replies.map(\.isTrapped) == [true])
        #expect(replies.map(\.isFull) == [false])
    }

    @Test("Trapped followers store entries, so their leader accepts commands")
    func commands() {
        let desk = Leaders.leader()
        for peer: NodeID in [2, 3] { desk.step([beats(peer) { $0.isTrapped = true }]) }
        for text in ["a", "b"] { desk.step([.command(text)]) }
        #expect(desk.summary.last.index == 5)
    }

    @Test("A trapped leader hands over only to a member that accepts commands")
    func handOver() {
        let desk = Leaders.leader()
        heartbeat(desk, after: [trap, beats(2) { $0.isTrapped = true }, beats(3) { $0.isFull = true }])
        #expect(desk.rules.transfer == nil)
        heartbeat(desk, after: [beats(2)])
        #expect(desk.rules.transfer?.target == 2)
        #expect(desk.rules.transfer?.cause == .outranked(.health, .trapped))
    }

    @Test("A leader that needs a repair prefers a trapped successor to a full one")
    func outvotedLeader() {
        let desk = Leaders.leader()
        desk.state.repair = .waiting
        heartbeat(desk, after: [beats(2) { $0.isFull = true }, beats(3) { $0.isTrapped = true }])
        #expect(desk.rules.transfer?.target == 3)
    }

    @Test("A repair gets its snapshot although a request for a later one fails", arguments: [false, true])
    func repair(isPushed: Bool) {
        let desk = Desk(LeaderRules(), term: 3, vote: 1, log: [2, 2], commit: 2, makesSnapshots: true) {
            $0.snapshotPolicy = .manual
        }
        desk.begin()
        desk.step([.durable(desk.lastWrite!)])
        desk.step([.streamStarted(2, Leaders.stream(2)), .streamStarted(3, Leaders.stream(3))])
        desk.step([Leaders.accepted(2, 3), Leaders.accepted(3, 3)])
        // This call waits for entry 3, which is never applied.
        let later = PendingSnapshot { _ in }
        desk.step([isPushed ? .pushSnapshot(to: 2, later) : .triggerSnapshot(later)])
        func isBuilding() -> Bool { desk.state.snapshots.building != nil }
        let replies = [beats(2) { $0.neededState = 2 }, beats(3)]
        heartbeat(desk, after: replies)
        #expect(!isBuilding())
        desk.step([trap])
        heartbeat(desk, after: replies)
        #expect(isBuilding())
    }
}
