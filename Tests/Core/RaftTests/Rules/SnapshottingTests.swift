import Testing

@testable import Raft

/// These rules are the same in every role, so a follower stands for all.
@Suite("Building snapshots and purging the log")
struct SnapshottingTests {
    private func follower(
        applied: LogIndex = 6, policy: SnapshotPolicy = .manual, kept: Int = 2
    ) -> Desk<FollowerRules> {
        let desk = Desk(
            FollowerRules(), term: 3, log: [1, 1, 2, 2, 3, 3, 3, 3], commit: applied, makesSnapshots: true
        ) {
            $0.snapshotPolicy = policy
            $0.maximumKeptEntries = kept
        }
        _ = desk.begin()
        return desk
    }

    private func ordered(_ desk: Desk<FollowerRules>) -> SnapshotID? {
        for case .buildSnapshot(let id) in desk.effects { return id }
        return nil
    }

    private func built(_ id: SnapshotID, _ index: LogIndex, _ term: Term) -> Message {
        var snapshot = manifest(index, term)
        snapshot.id = id
        return .snapshotBuilt(snapshot)
    }

    @Test("The policy triggers a snapshot after enough applied entries, but not while one is being built")
    func policy() {
        let desk = follower(applied: 4, policy: SnapshotPolicy(entryCount: 6, logBytes: nil))
        #expect(ordered(desk) == nil)
        desk.state.commit(through: 8)
        desk.step([.applied(through: 4)])
        #expect(desk.step([.applied(through: 6)]).acts == [.buildSnapshot])
        #expect(desk.step([.applied(through: 8)]).acts == [])
    }

    @Test("The log is purged only once the snapshot is durable, and some entries before it are kept")
    func purge() throws {
        let desk = follower()
        desk.step([.triggerSnapshot(PendingSnapshot { _ in })])
        let id = try #require(ordered(desk))
        #expect(desk.state.log.purged == .zero)
        let acts = desk.step([built(id, 6, 3)]).acts
        #expect(
            acts == [
                .succeedSnapshot(1, LogID(6, 3)), .note(.info), .write([.purge(LogID(4, 2))]),
                .pruneSnapshots(endingBefore: 4),
            ])
        #expect(desk.summary.purged == LogID(4, 2))
        #expect(desk.state.log.term(at: 4) == 2)
        #expect(desk.state.log.term(at: 3) == nil)
        #expect(desk.state.log.term(at: 5) == 3)
    }

    @Test("Entries that a role still needs for a peer are not purged, unless they are too many")
    func held() {
        let desk = follower(kept: 0)
        desk.state.record(manifest(6, 3))
        var effects = Effects()
        Snapshotting.maintain(&desk.state, keepingLogAfter: 3, &effects)
        #expect(desk.summary.purged == LogID(3, 2))
        Snapshotting.maintain(&desk.state, keepingLogAfter: nil, &effects)
        #expect(desk.summary.purged == LogID(6, 3))
        let full = Desk(FollowerRules(), term: 3, log: [1, 1, 2, 2, 3, 3, 3, 3], commit: 6, makesSnapshots: true) {
            $0.maximumKeptEntries = 0
            $0.maximumHeldBytes = 0
        }
        full.state.record(manifest(6, 3))
        Snapshotting.maintain(&full.state, keepingLogAfter: 3, &effects)
        #expect(full.summary.purged == LogID(6, 3))
    }

    @Test("A request during a build is not lost on an idle node (openraft #1829)")
    func triggerWhileBuilding() throws {
        let desk = follower(applied: 4)
        desk.step([.triggerSnapshot(PendingSnapshot { _ in })])
        let first = try #require(ordered(desk))
        // More entries were applied after the build began.
        desk.state.commit(through: 6)
        desk.step([.applied(through: 4)])
        desk.step([.applied(through: 6)])
        #expect(desk.step([.triggerSnapshot(PendingSnapshot { _ in })]).acts == [])
        #expect(desk.step([built(first, 4, 2)]).acts.contains(.buildSnapshot))
        let second = try #require(ordered(desk))
        #expect(second != first)
        #expect(desk.step([built(second, 6, 3)]).acts.contains(.succeedSnapshot(1, LogID(6, 3))))
    }

    @Test("A requested snapshot includes entries that its caller saw applied before the node knew of it")
    func triggerBeforeApplied() throws {
        let desk = follower(applied: 4)
        desk.state.record(manifest(4, 2))
        desk.state.commit(through: 6)
        desk.step([.applied(through: 4)])
        #expect(desk.state.applyOrdered == 6)
        #expect(desk.step([.triggerSnapshot(PendingSnapshot { _ in })]).acts == [])
        #expect(desk.step([.applied(through: 5)]).acts == [])
        #expect(desk.step([.applied(through: 6)]).acts == [.buildSnapshot])
    }

    @Test("If a snapshot already covers everything applied, a request returns that one")
    func nothingNew() {
        let desk = follower()
        desk.state.record(manifest(6, 3))
        desk.step([.tick])
        #expect(
            desk.step([.triggerSnapshot(PendingSnapshot { _ in })]).acts == [.succeedSnapshot(1, LogID(6, 3))])
    }

    @Test("A failed build purges nothing and is retried after a while")
    func failure() throws {
        let desk = follower(policy: SnapshotPolicy(entryCount: 1, logBytes: nil))
        desk.step([.tick])
        let id = try #require(desk.state.snapshots.building)
        let acts = desk.step([.snapshotFailed(id, RaftError(.storage, "no space"))]).acts
        #expect(acts == [.fail(0, .storage), .note(.warning)])
        #expect(desk.summary.purged == .zero)
        #expect(desk.step([.durable(WriteID(rawValue: 0))]).acts == [])
        desk.now += .seconds(2)
        #expect(desk.step([.durable(WriteID(rawValue: 0))]).acts == [.buildSnapshot])
    }

    @Test("A caller that asks during the pause after a failure gets a step when it ends")
    func retryTime() throws {
        let desk = follower()
        desk.step([.triggerSnapshot(PendingSnapshot { _ in })])
        desk.step([.snapshotFailed(try #require(desk.state.snapshots.building), RaftError(.storage, "no space"))])
        #expect(desk.state.snapshots.retryTime(after: desk.now) == nil)
        #expect(desk.step([.triggerSnapshot(PendingSnapshot { _ in })]).acts == [])
        desk.now = try #require(desk.state.snapshots.retryTime(after: desk.now))
        #expect(desk.step([.tick]).acts == [.buildSnapshot])
        #expect(desk.state.snapshots.retryTime(after: desk.now) == nil)
    }

    @Test("An unreadable snapshot is replaced by a new one of the same state")
    func unreadable() throws {
        let desk = follower()
        desk.state.record(manifest(6, 3))
        #expect(
            desk.step([.snapshotUnreadable(manifest(6, 3).id, RaftError(.corrupt, "rot"))]).acts.contains(
                .buildSnapshot))
        let id = try #require(ordered(desk))
        desk.step([built(id, 6, 3)])
        #expect(desk.state.snapshots.newest?.id == id)
        #expect(desk.step([.tick]).acts == [])
    }

    @Test("A node that has started from an older snapshot replaces the unreadable one once it has caught up with it")
    func unreadableAhead() {
        let desk = follower(applied: 4)
        desk.state.record(manifest(6, 3))
        desk.step([.snapshotUnreadable(manifest(6, 3).id, RaftError(.corrupt, "rot"))])
        #expect(ordered(desk) == nil)
        desk.state.commit(through: 6)
        desk.step([.applied(through: 4)])
        #expect(desk.step([.applied(through: 6)]).acts == [.buildSnapshot])
    }

    @Test("A snapshot that is far larger than its successor is deleted, although the log still continues from it")
    func largePredecessor() {
        let desk = follower(kept: 100)
        var large = manifest(4, 2)
        large.byteCount = 100 << 20
        desk.state.record(large)
        #expect(desk.step([.snapshotBuilt(manifest(6, 3))]).acts.last == .pruneSnapshots(endingBefore: 6))
        #expect(desk.step([.tick]).acts == [])
    }

    @Test("Each new snapshot removes the old ones, also if the log is too short to be purged")
    func quietCluster() {
        let desk = follower(kept: 100)
        desk.state.record(manifest(2, 1))
        for (index, term) in [(LogIndex(4), Term(2)), (6, 3)] {
            #expect(desk.step([.snapshotBuilt(manifest(index, term))]).acts.last == .pruneSnapshots(endingBefore: 0))
            #expect(desk.step([.tick]).acts == [])
        }
    }

    @Test("The fallback of a damaged snapshot stays until two intact ones follow it")
    func keepsFallback() throws {
        let pruning = Act.pruneSnapshots(endingBefore: 0)
        let desk = follower(applied: 4, kept: 100)
        desk.state.record(manifest(2, 1))
        desk.state.record(manifest(4, 2, number: 2))
        let damage = Message.snapshotUnreadable(manifest(4, 2, number: 2).id, RaftError(.corrupt, "rot"))
        #expect(!desk.step([damage]).acts.contains(pruning))
        #expect(try !desk.step([built(#require(ordered(desk)), 4, 2)]).acts.contains(pruning))
        #expect(desk.step([.snapshotBuilt(manifest(6, 3, number: 3))]).acts.contains(pruning))
    }

    @Test("A received snapshot stays until the state machine has switched, even if the next one has arrived")
    func keepsInstalled() {
        let desk = follower(kept: 100)
        var effects = Effects()
        desk.state.install(manifest(20, 3), &effects, replies: [])
        desk.state.install(manifest(30, 3, number: 2), &effects, replies: [])
        #expect(!desk.step([.tick]).acts.contains(.pruneSnapshots(endingBefore: 30)))
        #expect(desk.step([.applied(through: 30)]).acts.contains(.pruneSnapshots(endingBefore: 30)))
    }

    @Test("A state machine without snapshots builds none, purges nothing and refuses requests")
    func disabled() {
        let desk = Desk(FollowerRules(), term: 3, log: [1, 1], commit: 2) {
            $0.snapshotPolicy = SnapshotPolicy(entryCount: 1, logBytes: nil)
        }
        desk.begin()
        #expect(desk.step([.triggerSnapshot(PendingSnapshot { _ in })]).acts == [.fail(1, .snapshotFailed)])
    }
}
