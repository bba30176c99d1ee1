import TestSupport
import Testing

@testable import Raft

@Suite("The state that answered wins")
struct SealTests {
    private typealias Build = SealLab.Build
    private let usual = Build()
    private let second = Build(position: 1)
    private let third = Build(position: 2)

    @Test("A recovery whose replay contradicts an answer is refused, unless the loss is accepted")
    func recovery() throws {
        let lab = try SealLab([usual, usual, usual])
        try lab.claim()
        lab.pass(.seconds(1))
        try lab.recover(2, usual)
        let error = #expect(throws: RaftError.self) { try lab.recover(2, second) }
        #expect(error?.message.contains(#"command "claim", so it would contradict"#) == true)
        #expect(throws: RaftError.self) { try lab.recover(2, Build(position: 1, acceptsChangedReplay: true)) }
        try lab.recover(2, second, acceptsLoss: true)
    }

    @Test("A correct program pays one entry for a busy heartbeat, and none when it is idle")
    func cost() throws {
        let lab = try SealLab([usual, usual, usual])
        try lab.claim()
        lab.pass(.seconds(1))
        let before = try #require(lab.leader).status.last.index
        for _ in 0..<20 { try lab.claim() }
        // The order of these lists differs between the members.
        _ = try lab.write(.list, at: 1).get()
        lab.pass(.seconds(10))
        #expect(lab.leader?.status.last.index == before.advanced(by: 22))
        #expect(lab.closed.isEmpty && lab.leader?.status.writeStop == nil)
    }

    @Test("One odd member is closed and repaired, and stops nothing")
    func oddMember() throws {
        let lab = try SealLab([usual, usual, second])
        try lab.claim()
        try lab.wait { lab.closed == [3] }
        #expect(lab.nodes[3]?.gate.reason?.contains("command \"claim\"") == true)
        try lab.wait { lab.closed.isEmpty }
        #expect(try lab.allKeepLedger())
        #expect(try lab.claim() == nil)
        // The next repair has to wait.
        lab.pass(.seconds(5))
        #expect(try lab.state(at: 3) == nil)
        #expect(try lab.claim() == nil)
        #expect(lab.leader?.status.differingMembers == [3] && lab.leader?.status.writeStop == nil)
    }

    @Test(
        "Without a matching quorum writes stop, reads go on, and the state survives a kill of all", arguments: [1, 2])
    func stop(lastPosition: Int) throws {
        let builds = [usual, second, Build(position: lastPosition)]
        let lab = try SealLab(builds)
        for _ in 0..<5 { try lab.claim() }
        lab.pass(.seconds(2))
        let refusal = try #require(try lab.claim(at: 2))
        #expect(refusal.outcome == .nothingHappened)
        for part in ["writes are stopped", "entry", "command \"claim\"", "the states differed"] {
            #expect(refusal.message.contains(part), "\(refusal.message)")
        }
        #expect(try lab.ledger.count == 5 && lab.allKeepLedger())

        for id: NodeID in [1, 2, 3] { lab.kill(id) }
        for id: NodeID in [1, 2, 3] { try lab.start(id, third) }
        #expect(try lab.allKeepLedger())
        #expect(try lab.claim() != nil)
    }

    @Test("One new build on all members ends the stop")
    func correctedRelease() throws {
        let lab = try SealLab([usual, second, third])
        try lab.claim()
        lab.pass(.seconds(2))
        for id: NodeID in [3, 2, 1] {
            #expect(try lab.claim() != nil)
            try lab.restart(id, Build(name: "corrected"))
            lab.pass(.seconds(3))
        }
        #expect(try lab.claim() == nil)
        #expect(try lab.allKeepLedger())
    }

    @Test("An operator ends the stop")
    func resumed() throws {
        let lab = try SealLab([usual, second, third])
        try lab.claim()
        lab.pass(.seconds(2))
        #expect(try lab.result { lab.nodes[2]?.resumeWrites(within: .seconds(5), $0) }.failure?.code == .notLeader)
        try lab.result { lab.nodes[1]?.resumeWrites(within: .seconds(5), $0) }.get()
        #expect(try lab.claim() == nil)
    }

    @Test("A command that only a wrong state fails on does not end its member")
    func throwsWhenWrong() throws {
        let lab = try SealLab([usual, usual, second])
        lab.kill(3)
        try lab.claim()
        lab.pass(.seconds(1))
        _ = try lab.write(.finish(job: 0), at: 1).get()
        try lab.start(3, second)
        lab.pass(.seconds(5))
        #expect(try lab.allKeepLedger())
    }

    @Test("A handover seals the answers of the last moment")
    func handover() throws {
        let lab = try SealLab([usual, second, second])
        try lab.claim()
        try lab.lead(2)
        lab.pass(.seconds(5))
        #expect(try lab.allKeepLedger())
    }

    @Test(
        "A snapshot before the seal purges nothing, and goes if the seal fails, so that the earlier build matches again"
    )
    func snapshots() throws {
        let lab = try SealLab([usual])
        try lab.claim()
        let first = try lab.result { lab.nodes[1]?.triggerSnapshot(completion: $0) }.get()
        #expect(lab.nodes[1]?.status.purged == 0)
        lab.pass(.seconds(1))
        #expect(lab.nodes[1]?.status.purged == first.last.index)

        let desk = Desk(FollowerRules(), term: 2, log: [1, 2])
        desk.state.snapshots = SnapshotState(builder: first.id.builder, isEnabled: true, now: desk.now)
        desk.state.seals.unsealedFrom = 1
        var effects = Effects()
        Snapshotting.handle(.snapshotBuilt(first), &desk.state, &effects)
        desk.state.close(for: StateDifference("differs"), &effects)
        #expect(effects.list.map(Act.init).contains(.discardSnapshot))
    }

    @Test("A member that cannot restore the matching state stays up, votes, and asks for an update")
    func earlierBuild() throws {
        let lab = try SealLab([usual, usual, Build(position: 1, restores: false)])
        try lab.claim()
        lab.pass(.seconds(3))
        #expect(lab.nodes[3]?.gate.reason?.contains("update this member") == true)
        lab.kill(1)
        try lab.wait { lab.leader?.status.id == 2 }
        #expect(try lab.state(at: 2)?.owners == lab.ledger)
        try lab.restart(3, usual)
        lab.pass(.seconds(3))
        #expect(try lab.allKeepLedger())
    }

    /// All members have replayed sealed answers with a changed `apply`.
    private func changedEverywhere(_ changed: Build, count: Int = 3) throws -> SealLab {
        let lab = try SealLab(Array(repeating: usual, count: count))
        try lab.claim()
        lab.pass(.seconds(1))
        let ids = lab.nodes.keys.sorted()
        for id in ids { lab.kill(id) }
        for id in ids { try lab.start(id, changed) }
        lab.pass(.seconds(10))
        return lab
    }

    @Test("If no voter matches nothing is served, no version rises, and the earlier build brings the state back")
    func earlierBuildReturns() throws {
        let lab = try changedEverywhere(Build(name: "changed", position: 1, version: 2))
        #expect(lab.closed == [1, 2, 3] && lab.leader?.status.applicationVersion == 0)
        #expect(try lab.state(at: 1) == nil)
        #expect(try lab.claim()?.message.contains("raft held accept") == true)
        try lab.restart(2, usual)
        lab.pass(.seconds(10))
        #expect(try lab.allKeepLedger())
    }

    @Test("An operator accepts the state of any voter, which then survives restarts", arguments: [1, 2, 3] as [NodeID])
    func accepted(id: NodeID) throws {
        let lab = try changedEverywhere(second)
        try lab.restart(id, third)
        lab.pass(.seconds(5))
        try lab.result { lab.nodes[id]?.acceptState(within: .seconds(10), $0) }.get()
        #expect(try lab.claim() == nil)
        lab.pass(.seconds(3))
        for id: NodeID in [1, 2, 3] { try lab.restart(id, third) }
        for id: NodeID in [1, 2, 3] { #expect(try lab.state(at: id)?.owners["worker-1"] == 2) }
    }

    @Test("No state is accepted while a voter matches")
    func notAccepted() throws {
        let lab = try SealLab([usual, usual, second])
        for _ in 0..<2 {
            try lab.claim()
            lab.pass(.seconds(2))
        }
        #expect(lab.closed == [3])
        for id: NodeID in [1, 3] {
            let result = try lab.result { lab.nodes[id]?.acceptState(within: .seconds(10), $0) }
            #expect(result.failure?.code == .invalidConfiguration)
        }
        #expect(try lab.allKeepLedger())
    }

    @Test(
        "`acceptsChangedReplay` accepts the replay of a new build, and never that of the same one", arguments: [1, 3])
    func declaredChange(count: Int) throws {
        let changed = try changedEverywhere(
            Build(name: "changed", position: 1, acceptsChangedReplay: true), count: count)
        #expect(try changed.claim() == nil)
        let same = try changedEverywhere(Build(position: 1, acceptsChangedReplay: true), count: count)
        #expect(same.closed.count == count)
    }

    @Test("An earlier leader in such a rollout keeps an answer that it gives just before its stop", arguments: [1, 2])
    func lastAnswerOfRollout(earlierCount: Int) throws {
        let changed = Build(name: "changed", position: 1, acceptsChangedReplay: true)
        let lab = try SealLab([usual, earlierCount == 2 ? usual : changed, changed])
        lab.pass(.seconds(1))
        try lab.claim()
        try lab.stop(1)
        try lab.restart(2, changed)
        try lab.start(1, changed)
        lab.pass(.seconds(10))
        #expect(try lab.ledger.count == 1 && lab.allKeepLedger())
        #expect(try lab.claim() == nil)
    }

    @Test("If only digests differ, a majority outvotes the leader only with its build", arguments: ["first", "other"])
    func digests(name: String) throws {
        let noisy = Build(name: name, noise: 1)
        let lab = try SealLab([usual, noisy, noisy])
        try lab.claim()
        lab.pass(.seconds(10))
        // The digests of a plain state machine are compared within one version.
        for id: NodeID in [1, 2, 3] { #expect(try lab.state(at: id)?.noise == (name == "first" ? 1 : 0)) }
    }

    @Test("If all digests differ, the leader's state wins")
    func split() throws {
        let lab = try SealLab([usual, Build(noise: 1), Build(noise: 2)])
        try lab.claim()
        lab.pass(.seconds(10))
        for id: NodeID in [1, 2, 3] { #expect(try lab.state(at: id)?.noise == 0) }
        #expect(lab.leader?.status.writeStop != nil)
    }

    @Test("A known difference is decided at once, although a member with a large state has no digest due")
    func undecided() throws {
        let builds = (0..<3).map { Build(noise: $0, ballastCount: 100_000) }
        let lab = try SealLab(builds)
        lab.pass(.seconds(30))
        try lab.restart(3, builds[2])
        try lab.claim()
        lab.pass(.seconds(4))
        #expect(lab.leader?.status.writeStop != nil)
    }

    @Test("A closed member whose state has thrown asks for one that need not have passed that entry")
    func stuck() {
        let desk = Desk(FollowerRules(), term: 2, log: [1, 2, 2, 2])
        desk.state.snapshots = SnapshotState(builder: Incarnation(rawValue: 1), isEnabled: true, now: desk.now)
        var effects = Effects()
        desk.state.commit(through: 4)
        desk.state.orderApply(&effects)
        desk.step([.local(.seals(.differs(StateDifference("differs"))))])
        #expect(desk.state.neededState == 4)
        desk.step([.local(.seals(.stuck(after: 2)))])
        #expect(desk.state.neededState == 2)
    }

    @Test("Without snapshots, the way on is another build")
    func noSnapshots() {
        let desk = Desk(FollowerRules(), term: 2, log: [1, 2])
        desk.state.snapshots = SnapshotState(builder: Incarnation(rawValue: 1), isEnabled: false, now: desk.now)
        let caller = Caller()
        desk.step([.local(.seals(.differs(StateDifference("differs")))), .admin(.acceptState(caller.completion))])
        let reason = desk.state.difference?.reason(of: 1)
        #expect(reason?.contains("acceptsChangedReplay") == true && caller.error?.code == .snapshotFailed)
    }

    @Test("A closed member may stop, but not the only one that matches")
    func mayStop() {
        var members = [1, 2, 3].map { StopRules.Member($0) }
        for at in [1, 2] { members[at].differs = true }
        let group = StopRules.Group(leader: 1, members: members)
        #expect(StopRules.obstacle(toStopping: [2], in: group) == nil)
        #expect(StopRules.obstacle(toStopping: [1], in: group) != nil)
        #expect(StopRules.obstacle(toStopping: [2, 3], in: group) != nil)
    }
}
