import Testing

@testable import Raft

@Suite("A leader that purges its log while a peer catches up")
struct LaggingPeerTests {
    private typealias Leaders = LeaderRulesTests

    /// A leader with nine entries. Node 2 has all of them, and node 3 the first three.
    private func leader(configure: (inout Configuration) -> Void = { _ in }) -> Desk<LeaderRules> {
        let desk = Desk(
            LeaderRules(), term: 3, vote: 1, log: [2, 2, 2, 2, 2, 2, 2, 2], commit: 8, makesSnapshots: true
        ) {
            $0.snapshotPolicy = .manual
            $0.maximumKeptEntries = 0
            configure(&$0)
        }
        desk.begin()
        desk.step([.durable(desk.lastWrite!)])
        desk.step([.streamStarted(2, Leaders.stream(2)), .streamStarted(3, Leaders.stream(3))])
        desk.step([Leaders.accepted(2, 9), Leaders.accepted(3, 3)])
        return desk
    }

    @discardableResult
    private func snapshot(through index: LogIndex, _ desk: Desk<LeaderRules>) -> [Act] {
        desk.state.record(manifest(index, 2, number: index.rawValue))
        return desk.step([.tick]).acts
    }

    @Test("The log is kept for the peer, and purged once more when it has caught up")
    func catchesUp() {
        let desk = leader()
        snapshot(through: 6, desk)
        #expect(desk.summary.purged.index == 3)
        desk.step([Leaders.accepted(3, 5, sequence: 2)])
        #expect(desk.summary.purged.index == 3)
        desk.step([Leaders.accepted(3, 7, sequence: 2)])
        #expect(desk.summary.purged.index == 6)
    }

    @Test("A peer that stays behind keeps its entries through several snapshots")
    func staysBehind() {
        let desk = leader()
        snapshot(through: 6, desk)
        desk.step([Leaders.accepted(3, 5, sequence: 2)])
        snapshot(through: 8, desk)
        #expect(desk.summary.purged.index == 5)
    }

    @Test("A peer that has not moved since the last snapshot is not waited for again")
    func stuck() {
        let desk = leader()
        snapshot(through: 6, desk)
        snapshot(through: 8, desk)
        #expect(desk.summary.purged.index == 8)
    }

    @Test("A stuck peer does not cost a moving one its entries")
    func stuckAndMoving() {
        let desk = leader()
        desk.step([.streamStarted(2, StreamID(22))])
        desk.step([Leaders.accepted(2, 4, stream: StreamID(22), sequence: 2)])
        snapshot(through: 6, desk)
        snapshot(through: 8, desk)
        #expect(desk.summary.purged.index == 4)
    }

    @Test("Nothing is kept for a peer that is further behind than maximumHeldBytes")
    func tooFar() {
        let desk = leader { $0.maximumHeldBytes = 1 }
        snapshot(through: 6, desk)
        #expect(desk.summary.purged.index == 6)
    }

    @Test(
        "The log is released when the peer is lost, or a disk is full",
        arguments: [0, 1, 2])
    func released(cause: Int) {
        let desk = leader()
        snapshot(through: 6, desk)
        #expect(desk.summary.purged.index == 3)
        let causes: [Message] = [
            .streamEnded(3, Leaders.stream(3), reason: "reset"), LeaderRulesTransferTests.shortage,
            LeaderRulesTransferTests.beats(3, isFull: true),
        ]
        desk.step([causes[cause]])
        #expect(desk.summary.purged.index == 6)
    }

    @Test("The log is released when the peer falls silent")
    func silent() {
        let desk = leader()
        snapshot(through: 6, desk)
        desk.now += desk.state.timing.electionTimeout.upperBound
        desk.step([Leaders.beats(2, round: 0)])
        #expect(desk.summary.purged.index == 6)
    }
}
