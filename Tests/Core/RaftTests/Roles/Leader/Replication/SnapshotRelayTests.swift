import Testing

@testable import Raft

@Suite("A neighbour sends its snapshot for a distant leader")
struct SnapshotRelayTests {
    typealias LeaderDesk = Desk<LeaderRules>

    /// Nodes 2, 3 and 4 are in a distant zone. Entries 1 to 4 were purged.
    private func leader(isSteady: Bool = true, acceptsRelayed: Bool = true) throws -> LeaderDesk {
        let desk = try Places.leader(
            [2: "b", 3: "b", 4: "b"], log: [1, 1, 2, 2, 2], makesSnapshots: true
        ) {
            $0.snapshotPolicy = .manual
            $0.maximumKeptEntries = 0
            $0.timingBounds = nil
        }
        desk.state.record(manifest(4, 2))
        if isSteady { Places.pass(.ms(200), desk, answering: [2: .ms(1), 3: .ms(1), 4: .ms(1)]) }
        if !acceptsRelayed { desk.step([Places.beats(2, desk, acceptsRelayed: false)]) }
        return desk
    }

    /// The peer comes back with an empty log.
    private func comesBackEmpty(_ peer: NodeID, _ desk: LeaderDesk, stream: UInt64 = 99) -> [Act] {
        desk.step([.streamEnded(peer, Places.progress(peer, desk).stream ?? StreamID(0), reason: "test")])
        desk.step([.streamStarted(peer, StreamID(stream))])
        var acts = desk.step([Places.beats(peer, desk)]).acts
        for _ in 0..<3 where Places.progress(peer, desk).state == .probe {
            let known = Places.progress(peer, desk)
            let reply = AppendReply(
                term: 3, stream: StreamID(stream), sequence: known.nextSequence - 1,
                outcome: .conflict(previous: known.nextIndex.previous, hint: .zero))
            acts += desk.step([.reply(.append(reply), from: peer)]).acts
        }
        return acts
    }

    private func heartbeats(_ peer: NodeID, _ acts: [Act]) -> [HeartbeatRequest] {
        acts.compactMap { if case .heartbeat(peer, let request) = $0 { request } else { nil } }
    }

    private func installed(_ index: LogIndex, _ peer: NodeID, _ desk: LeaderDesk) -> Message {
        .reply(
            .snapshot(
                SnapshotReply(
                    term: 3, stream: Places.progress(peer, desk).stream ?? StreamID(0),
                    snapshot: manifest(5, 2, number: 8).id, outcome: .installed(through: index))), from: peer)
    }

    @Test("The leader names the member that needs a snapshot in each heartbeat to a steady neighbour, until it has one")
    func helped() throws {
        let desk = try leader()
        #expect(!comesBackEmpty(4, desk).contains { $0.kind == "send snapshot" })
        #expect(Places.progress(4, desk).relay.snapshotSender == 2 && desk.rules.heldIndex == 4)
        desk.now += .ms(100)
        let acts = desk.step([.tick]).acts
        #expect(
            heartbeats(2, acts).map(\.snapshotFor) == [.init(node: 4, stream: StreamID(99), least: 4)])
        #expect(heartbeats(3, acts).map(\.snapshotFor) == [nil])

        // The neighbour's snapshot is another one than the leader's.
        let next = desk.step([installed(5, 4, desk)]).acts
        let append = next.compactMap { if case .append(4, _, let request, _) = $0 { request.previous } else { nil } }
        #expect(append == [LogID(5, 2)] && Places.progress(4, desk).relay.snapshotSender == nil)
        desk.now += .ms(100)
        #expect(heartbeats(2, desk.step([.tick]).acts).map(\.snapshotFor) == [nil])
    }

    @Test("A neighbour that makes no progress is given up, and the leader sends its own snapshot")
    func givenUp() throws {
        let desk = try leader()
        _ = comesBackEmpty(4, desk)
        func pass(_ duration: Duration, isProgressing: Bool) -> [Act] {
            var acts: [Act] = []
            let end = desk.now + duration
            while desk.now < end {
                desk.now += .ms(100)
                let part = SnapshotReply(
                    term: 3, stream: StreamID(99), snapshot: manifest(5, 2, number: 8).id,
                    outcome: .received(through: 3))
                let parts: [Message] = isProgressing ? [.reply(.snapshot(part), from: 4)] : []
                acts += desk.step([2, 3, 4].map { Places.beats($0, desk) } + parts + [.tick]).acts
            }
            return acts
        }
        #expect(!pass(.seconds(30), isProgressing: true).contains { $0.kind == "send snapshot" })
        #expect(!pass(.seconds(9), isProgressing: false).contains { $0.kind == "send snapshot" })
        #expect(pass(.seconds(2), isProgressing: false).contains(.sendSnapshot(4, LogID(4, 2), on: StreamID(99))))
        #expect(Places.progress(4, desk).relay.snapshotSender == nil)
    }

    @Test("A snapshot that the leader has begun to send itself goes on, also after a new connection")
    func ownTransfer() throws {
        let desk = try leader(isSteady: false)
        #expect(comesBackEmpty(4, desk).contains(.sendSnapshot(4, LogID(4, 2), on: StreamID(99))))
        Places.pass(.ms(200), desk, answering: [2: .ms(1), 3: .ms(1)])
        #expect(comesBackEmpty(4, desk, stream: 98).contains(.sendSnapshot(4, LogID(4, 2), on: StreamID(98))))
        #expect(Places.progress(4, desk).relay.snapshotSender == nil)
    }

    @Test("A member whose state differs sends no snapshot, neither as a neighbour nor as the leader")
    func differingState() throws {
        let desk = try leader()
        DifferingStateTests.compare([1: 7, 2: 9, 3: 7], desk)
        _ = comesBackEmpty(4, desk)
        #expect(Places.progress(4, desk).relay.snapshotSender == 3)

        let outvoted = try leader(isSteady: false)
        DifferingStateTests.compare([1: 9, 2: 7, 3: 7], outvoted)
        #expect(!comesBackEmpty(4, outvoted).contains { $0.kind == "send snapshot" })
        let caller = Caller()
        outvoted.step([.pushSnapshot(to: 2, PendingSnapshot { caller.note($0) })])
        #expect(caller.error?.message.contains("differs") == true)

        let tied = try leader(isSteady: false)
        DifferingStateTests.compare([1: 9, 2: 7], tied)
        #expect(comesBackEmpty(4, tied).contains { $0.kind == "send snapshot" }, "nobody knows which state is right")
    }

    @Test("Only members of the same zone and a release that knows it help, each one member at a time")
    func whoHelps() throws {
        let old = try leader(acceptsRelayed: false)
        _ = comesBackEmpty(4, old)
        #expect(Places.progress(4, old).relay.snapshotSender == 3)
        #expect(
            comesBackEmpty(2, old, stream: 98).contains { $0.kind == "send snapshot" },
            "node 3 is busy, and node 4 has nothing")

        let near = try Places.leader([2: "a", 3: "a", 4: "b"], log: [1, 1, 2, 2, 2], makesSnapshots: true) {
            $0.snapshotPolicy = .manual
            $0.maximumKeptEntries = 0
            $0.timingBounds = nil
        }
        near.state.record(manifest(4, 2))
        Places.pass(.ms(200), near, answering: [2: .ms(1), 3: .ms(1), 4: .ms(1)])
        for peer in [3, 4] as [NodeID] {
            #expect(comesBackEmpty(peer, near).contains { $0.kind == "send snapshot" }, "node \(peer)")
        }
    }
}
