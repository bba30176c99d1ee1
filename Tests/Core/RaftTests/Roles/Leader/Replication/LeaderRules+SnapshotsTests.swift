import Testing

@testable import Raft

@Suite("A leader whose log begins after a snapshot")
struct LeaderSnapshotsTests {
    /// A leader of term 3 with log [1, 1, 2, 2, 2, 3], purged through entry 4, and streams to nodes 2 and 3.
    private func leader(purged: LogIndex = 4, share: HostShare? = nil) -> Desk<LeaderRules> {
        let desk = Desk(LeaderRules(), term: 3, vote: 1, log: [1, 1, 2, 2, 2], commit: 5, makesSnapshots: true) {
            $0.snapshotPolicy = .manual
            $0.maximumKeptEntries = 0
            $0.environment.share = share
        }
        desk.begin()
        desk.step([.durable(desk.lastWrite!)])
        if purged > 0 {
            desk.state.record(manifest(purged, 2))
            var effects = Effects()
            Snapshotting.maintain(&desk.state, keepingLogAfter: nil, &effects)
        }
        desk.step([.streamStarted(2, StreamID(12)), .streamStarted(3, StreamID(13))])
        return desk
    }

    private func conflict(_ hint: LogID, _ desk: Desk<LeaderRules>, from peer: NodeID = 2) -> Message {
        let progress = desk.rules.progress.first { $0.peer == peer }!
        return .reply(
            .append(
                AppendReply(
                    term: 3, stream: StreamID(peer.rawValue + 10), sequence: progress.nextSequence - 1,
                    outcome: .conflict(previous: progress.nextIndex.previous, hint: hint))), from: peer)
    }

    private func answer(_ outcome: SnapshotReply.Outcome, from peer: NodeID = 2, stream: UInt64? = nil) -> Message {
        .reply(
            .snapshot(
                SnapshotReply(
                    term: 3, stream: StreamID(stream ?? peer.rawValue + 10), snapshot: manifest(4, 2).id,
                    outcome: outcome)), from: peer)
    }

    /// Node 2 reports an empty log until the leader sends it a snapshot.
    private func fallBehind(_ desk: Desk<LeaderRules>) -> [Act] {
        var acts: [Act] = []
        for _ in 0..<3 where !acts.contains(where: { $0.kind == "send snapshot" }) {
            acts = desk.step([conflict(.zero, desk)]).acts
        }
        return acts
    }

    @Test("A peer that needs purged entries gets the snapshot, and no appends until it has it")
    func behind() {
        let desk = leader()
        #expect(fallBehind(desk).contains(.sendSnapshot(2, LogID(4, 2), on: StreamID(12))))
        let others = desk.step([.command("x")]).acts.allSatisfy {
            if case .append(2, _, _, _) = $0 { false } else { true }
        }
        #expect(others)
        let acts = desk.step([answer(.installed(through: 4))]).acts
        #expect(acts.contains(.endSnapshot(2)))
        guard case .append(2, _, let request, _)? = acts.first(where: { $0.kind == "append" }) else {
            Issue.record("no append: \(acts)")
            return
        }
        #expect(request.previous == LogID(4, 2))
    }

    @Test(
        "A peer that has the last purged entry needs no snapshot; one entry less and it does (openraft #1828)"
    )
    func boundary() {
        let at = leader()
        #expect(at.step([conflict(LogID(4, 2), at)]).acts.map(\.kind) == ["append"])
        let below = leader()
        let acts = below.step([conflict(LogID(3, 2), below)]).acts + below.step([conflict(LogID(3, 2), below)]).acts
        #expect(acts.contains(.sendSnapshot(2, LogID(4, 2), on: StreamID(12))))
    }

    @Test("While a peer receives a snapshot, the log after it is kept until the peer has caught up")
    func held() {
        let desk = leader()
        _ = fallBehind(desk)
        #expect(desk.rules.heldIndex == 4)
        desk.state.record(manifest(5, 2, number: 2))
        desk.step([.tick])
        #expect(desk.summary.purged == LogID(4, 2))
        desk.step([answer(.installed(through: 4))])
        #expect(desk.rules.heldIndex == 4)
        let sequence = desk.rules.progress[0].nextSequence - 1
        desk.step([
            .reply(
                .append(
                    AppendReply(term: 3, stream: StreamID(12), sequence: sequence, outcome: .accepted(through: 6))),
                from: 2)
        ])
        #expect(desk.rules.heldIndex == nil)
        #expect(desk.summary.purged == LogID(5, 2))
    }

    @Test("The leader waits for a snapshot that is being built, and then sends it")
    func waits() throws {
        let desk = leader()
        desk.step([.triggerSnapshot(PendingSnapshot { _ in })])
        let id = try #require(desk.state.snapshots.building)
        #expect(!fallBehind(desk).contains { $0.kind == "send snapshot" })
        var newer = manifest(5, 2)
        newer.id = id
        #expect(desk.step([.snapshotBuilt(newer)]).acts.contains(.sendSnapshot(2, LogID(5, 2), on: StreamID(12))))
    }

    @Test("A leader on a host does not wait for a build, and keeps the log after the snapshot that it sends")
    func onHost() throws {
        let desk = leader(share: HostShare(MemoryBudget(byteCount: 1 << 20), rests: false, noticeDelay: .zero))
        desk.step([.triggerSnapshot(PendingSnapshot { _ in })])
        var newer = manifest(5, 2)
        newer.id = try #require(desk.state.snapshots.building)
        #expect(fallBehind(desk).contains(.sendSnapshot(2, LogID(4, 2), on: StreamID(12))))
        desk.step([.snapshotBuilt(newer)])
        #expect(desk.state.log.purged.index == 4)
    }

    @Test("An answer from an earlier stream does not count, and a new stream starts with a probe")
    func otherStream() {
        let desk = leader()
        _ = fallBehind(desk)
        #expect(desk.step([answer(.installed(through: 4), stream: 99)]).acts == [])
        desk.step([.streamStarted(2, StreamID(22))])
        #expect(desk.rules.progress[0].state == .probe)
        #expect(desk.rules.progress[0].matchIndex == 0)
    }

    @Test("An acknowledgement beyond the log's end is refused")
    func tooFar() {
        let desk = leader()
        _ = fallBehind(desk)
        #expect(desk.step([answer(.installed(through: 60))]).acts == [.note(.error)])
        #expect(desk.rules.progress[0].matchIndex == 0)
    }

    @Test("An unreadable snapshot is replaced, and the transfer in progress continues with the new one")
    func unreadable() throws {
        let desk = leader()
        _ = fallBehind(desk)
        desk.step([.snapshotUnreadable(manifest(4, 2).id, RaftError(.corrupt, "rot"))])
        var newer = manifest(5, 2)
        newer.id = try #require(desk.state.snapshots.building)
        #expect(desk.step([.snapshotBuilt(newer)]).acts.contains(.sendSnapshot(2, LogID(5, 2), on: StreamID(12))))
    }

    @Test("A snapshot push covers everything applied, and ends when each chosen peer has answered")
    func push() throws {
        let desk = leader(purged: 0)
        let told = Locked<Int>(0)
        let call = PendingSnapshot { result in
            if case .success(let manifest) = result, manifest.last == LogID(5, 2) { told.withLock { $0 += 1 } }
        }
        desk.step([.pushSnapshot(to: nil, call)])
        var built = manifest(5, 2)
        built.id = try #require(desk.state.snapshots.building)
        let acts = desk.step([.snapshotBuilt(built)]).acts
        #expect(acts.contains(.sendSnapshot(2, LogID(5, 2), on: StreamID(12))))
        #expect(acts.contains(.sendSnapshot(3, LogID(5, 2), on: StreamID(13))))
        #expect(!desk.step([answer(.installed(through: 5))]).acts.contains(.succeedSnapshot(1, LogID(5, 2))))
        #expect(desk.step([answer(.installed(through: 5), from: 3)]).acts.contains(.succeedSnapshot(1, LogID(5, 2))))
        #expect(desk.rules.pushes.isEmpty)
    }

    @Test("A push to an unknown node is refused, and one fails with its build or when the leader steps down")
    func pushFails() throws {
        let desk = leader(purged: 0)
        #expect(desk.step([.pushSnapshot(to: 9, PendingSnapshot { _ in })]).acts == [.fail(1, .snapshotFailed)])
        desk.step([.pushSnapshot(to: 2, PendingSnapshot { _ in })])
        let id = try #require(desk.state.snapshots.building)
        #expect(desk.step([.snapshotFailed(id, RaftError(.storage, "full"))]).acts.contains(.fail(1, .storage)))
        desk.step([.pushSnapshot(to: 2, PendingSnapshot { _ in })])
        let later = HeartbeatRequest(term: 4, leader: 2, stream: StreamID(1), round: 0, commit: 0, leaderCommit: 0)
        #expect(desk.step([.request(.heartbeat(later), reply: Path())]).acts.contains(.fail(1, .notLeader)))
    }

    @Test("A push no longer waits for a member that was removed")
    func pushToRemoved() {
        let desk = Desk(
            LeaderRules(), term: 3, vote: 1, log: [1, 1, 2], commit: 3, voters: [1], learners: [4], makesSnapshots: true
        ) { $0.snapshotPolicy = .manual }
        desk.begin()
        desk.step([.durable(desk.lastWrite!)])
        desk.step([.pushSnapshot(to: 4, PendingSnapshot { _ in })])
        desk.step([
            .changeMembership(
                PendingMembershipChange(request: .membership(.remove(4)), call: PendingCompletion { _ in }))
        ])
        #expect(!desk.rules.pushes.isEmpty)
        desk.now += .seconds(1)
        #expect(desk.step([.tick]).acts.contains(.fail(1, .snapshotFailed)))
        #expect(desk.rules.pushes.isEmpty)
    }
}
