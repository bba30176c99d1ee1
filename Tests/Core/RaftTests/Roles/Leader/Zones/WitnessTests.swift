import TestSupport
import Testing

@testable import Raft

@Suite("A witness in a cluster with two members that hold data")
struct WitnessTests {
    typealias LeaderDesk = Desk<LeaderRules>

    /// Node 1 leads, node 2 holds data in another zone, and node 3 is the witness. Everybody holds entry 3.
    private func leader(
        isRecorded: Bool = true, isSettled: Bool = true, configure: (inout Configuration) -> Void = { _ in }
    ) throws -> LeaderDesk {
        try Places.leader(
            [2: "b", 3: "c"], voters: [1, 2, 3], witnesses: isRecorded ? [3] : [], isSettled: isSettled,
            configure: configure)
    }

    private func appends(_ peer: NodeID, _ acts: [Act]) -> [AppendRequest] { LeaderRulesPeersTests.appends(peer, acts) }

    @Test("While both members with data answer, the witness learns only what both of them have, and never a command")
    func healthy() throws {
        let desk = try leader()
        let first = desk.step([.command("secret")]).acts
        #expect(appends(2, first).count == 1 && appends(3, first).isEmpty)
        #expect(appends(3, desk.step([.durable(desk.lastWrite!)]).acts).isEmpty)
        #expect(desk.commitIndex == 3, "the leader alone is no majority, and the witness cannot help it yet")
        let told = appends(3, desk.step([Places.acknowledges(2, desk)]).acts)
        #expect(desk.commitIndex == 4)
        #expect(told.flatMap(\.entries).map(\.last) == [LogID(4, 3)])
        #expect(told.flatMap(\.entries).allSatisfy { $0.kind(at: 0) == .blank && $0[0].payload.isEmpty })
    }

    @Test("With one of them down, the witness learns what the leader has on disk, so that writing goes on")
    func oneDown() throws {
        let desk = try leader()
        Places.pass(.ms(1100), desk, answering: [3: .ms(1)])
        let early = desk.step([.command("a")]).acts
        #expect(appends(3, early).isEmpty, "if the leader restarted without this entry, the witness would not elect it")
        let acts = desk.step([.durable(desk.lastWrite!)]).acts
        #expect(appends(3, acts).flatMap(\.entries).map(\.last.index) == [desk.state.log.last.index])
        desk.step([Places.acknowledges(3, desk)])
        #expect(desk.commitIndex == desk.state.log.last.index)
    }

    @Test(
        "Among five voters, a witness learns of an entry only if the members that answer can commit it",
        arguments: [([5], [5], false), ([5], [2, 5], true), ([4, 5], [5], false), ([4, 5], [4, 5], true)]
            as [([NodeID], [NodeID], Bool)])
    func quorum(witnesses: [NodeID], answering: [NodeID], isTold: Bool) throws {
        let desk = try Places.leader([2: "a", 3: "b", 4: "b", 5: "c"], voters: [1, 2, 3, 4, 5], witnesses: witnesses) {
            $0.timingBounds = nil
        }
        Places.stall(.ms(1100), desk, beating: answering)
        desk.step([.command("a")])
        var acts = desk.step([.durable(desk.lastWrite!)]).acts
        if answering.contains(2) { acts += desk.step([Places.acknowledges(2, desk)]).acts }
        #expect(appends(5, acts).contains { $0.last.index == 4 } == isTold)
    }

    @Test("A witness that falls silent just after the other member learns nothing until it answers again")
    func silentWitness() throws {
        let desk = try leader { $0.timingBounds = nil }
        desk.step([.command("a")])
        desk.step([.durable(desk.lastWrite!)])
        Places.stall(.ms(200), desk, beating: [3])
        #expect(appends(3, Places.stall(.ms(900), desk, beating: [])).isEmpty)
        #expect(appends(3, desk.step([Places.beats(3, desk)]).acts).map(\.last.index) == [4])
    }

    @Test("A witness learns of uncommitted entries of earlier terms only together with one of this term")
    func earlierTerm() throws {
        let desk = try leader(isSettled: false)
        desk.step([Places.beats(3, desk), Places.acknowledges(2, desk, through: 2)])
        #expect(desk.lastForWitness == 0)
        desk.step([Places.acknowledges(2, desk, through: 3)])
        #expect(desk.lastForWitness == 3)
    }

    @Test("A leader that has given up its vote tells the witness only what a voter with data has")
    func demotedLeader() throws {
        let desk = try leader { $0.timingBounds = nil }
        desk.step([LeaderRulesMembershipTests.change(.demote(1), Caller())])
        for _ in 0..<3 where desk.state.membership.current?.isVoter(1) == true {
            desk.step([.durable(desk.lastWrite!), Places.acknowledges(2, desk)])
            desk.step([Places.acknowledges(3, desk)])
        }
        try #require(desk.state.membership.current?.voterSets == [[2, 3]])
        let held = Places.progress(2, desk).matchIndex
        var acts = desk.step([.command("a")]).acts
        acts += desk.step([.durable(desk.lastWrite!)]).acts
        // Node 2 answers heartbeats, but stores nothing.
        for _ in 0..<11 {
            desk.now += .ms(100)
            acts += desk.step([2, 3].map { Places.beats($0, desk) } + [.tick]).acts
        }
        #expect(desk.state.durableIndex > held)
        #expect(appends(3, acts).allSatisfy { $0.last.index <= held }, "it would refuse its vote to node 2 for ever")
        let told = appends(3, desk.step([Places.acknowledges(2, desk)]).acts)
        #expect(told.flatMap(\.entries).last?.last.index == desk.state.log.last.index)
    }

    @Test("A member with data whose disk hangs counts as down after ten seconds, although it answers heartbeats")
    func hungDisk() throws {
        let desk = try leader { $0.timingBounds = nil }
        desk.step([.command("a")])
        desk.step([.durable(desk.lastWrite!)])
        #expect(appends(3, Places.stall(.ms(9900), desk, beating: [2, 3])).isEmpty)
        let acts = Places.stall(.ms(100), desk, beating: [2, 3])
        #expect(appends(3, acts).flatMap(\.entries).map(\.last.index) == [4])
        desk.step([Places.acknowledges(3, desk)])
        #expect(desk.commitIndex == 4)
    }

    @Test("Once the other member has caught up again, writes and the witness wait for it")
    func returns() throws {
        let desk = try leader { $0.timingBounds = nil }
        Places.pass(.ms(1100), desk, answering: [3: .ms(1)])
        desk.step([.command("a")])
        desk.step([.durable(desk.lastWrite!)])
        desk.step([Places.acknowledges(3, desk)])
        desk.step([.streamEnded(2, LeaderRulesTests.stream(2), reason: "test")])
        desk.step([.streamStarted(2, StreamID(22))])
        desk.step([Places.beats(2, desk)])
        desk.step([.command("b")])
        let behind = desk.step([.durable(desk.lastWrite!)]).acts
        #expect(appends(3, behind).count == 1, "node 2 has come back, but its log is still being compared")
        #expect(desk.commitIndex == 4)
        for _ in 0..<3 { desk.step([Places.acknowledges(2, desk)]) }
        #expect(Places.progress(2, desk).matchIndex == 5 && desk.commitIndex == 5)
        let again = desk.step([.command("c")]).acts + desk.step([.durable(desk.lastWrite!)]).acts
        #expect(appends(2, again).count == 1 && appends(3, again).isEmpty)
    }

    @Test("Entries that are read from disk are marked for a witness, and its snapshots have no state")
    func fromDisk() throws {
        let desk = try Places.leader(
            [2: "b", 3: "c"], voters: [1, 2, 3], witnesses: [3], log: [1, 1, 2, 2], makesSnapshots: true
        ) {
            $0.snapshotPolicy = .manual
            $0.maximumKeptEntries = 0
            $0.maximumTailBytes = 0
        }
        desk.state.record(manifest(2, 1))
        desk.step([.tick])
        func refuse(_ hint: LogID) {
            let known = Places.progress(3, desk)
            let reply = AppendReply(
                term: 3, stream: StreamID(33), sequence: known.nextSequence - 1,
                outcome: .conflict(previous: known.nextIndex.previous, hint: hint))
            desk.step([.reply(.append(reply), from: 3)])
        }
        func comesBack() {
            desk.step([.streamEnded(3, Places.progress(3, desk).stream ?? StreamID(0), reason: "test")])
            desk.step([.streamStarted(3, StreamID(33))])
        }
        comesBack()
        refuse(LogID(3, 2))
        let reads = desk.effects.compactMap { effect -> Bool? in
            if case .append(3, _, let order) = effect { order.readThrough != nil && order.isForWitness } else { nil }
        }
        #expect(reads == [true])
        comesBack()
        for _ in 0..<3 where Places.progress(3, desk).state == .probe { refuse(.zero) }
        let orders = desk.effects.compactMap { effect -> SnapshotManifest? in
            if case .sendSnapshot(3, let order) = effect { order.manifest } else { nil }
        }
        #expect(orders == [manifest(2, 1).withoutState] && orders.first?.byteCount == 0)
        #expect(orders.first?.id == manifest(2, 1).id)
    }

    @Test("What a witness stores are the ids of all entries and the configurations, and nothing else")
    func batches() throws {
        var builder = EntryBatch.Builder(first: 5, term: 3)
        for kind in [EntryKind.command, .configuration, .session, .command] { builder.append(kind, [1, 2, 3]) }
        let bare = try #require(builder.finish()?.suffix(from: 6)).withoutCommands
        #expect((0..<3).map { bare.kind(at: $0) } == [.configuration, .blank, .blank])
        #expect((0..<3).map { bare[$0].payload.count } == [3, 0, 0])
        #expect(bare.first == LogID(6, 3) && bare.last == LogID(8, 3) && bare.configurations.count == 1)
        #expect(try EntryBatch(parsing: Array(bare.bytes)) == bare)
    }

    @Test("A node that calls itself a witness is recorded as one, and gets no commands before that either")
    func recorded() throws {
        let desk = try leader(isRecorded: false) { $0.timingBounds = nil }
        desk.step([Places.beats(3, desk, isWitness: true)])
        desk.step([.command("a"), .durable(desk.lastWrite!)])
        let told = appends(3, desk.step([.durable(desk.lastWrite!), Places.acknowledges(2, desk)]).acts)
        #expect(told.flatMap(\.entries).map { $0.kind(at: 0) } == [.blank])
        Places.pass(.ms(100), desk, answering: [2: .ms(1), 3: .ms(1)])
        #expect(desk.state.membership.current?.isWitness(3) == true)
    }

    @Test("Through a transport without hellos, a peer gets no entries until it has said what it is")
    func unknownPeer() throws {
        let desk = try leader(isRecorded: false) { $0.timingBounds = nil }
        desk.step([.streamEnded(3, LeaderRulesTests.stream(3), reason: "test")])
        var acts = desk.step([.local(.streamStarted(3, StreamID(33), isWitness: nil)), .command("secret")]).acts
        acts += desk.step([.durable(desk.lastWrite!), Places.acknowledges(2, desk)]).acts
        #expect(appends(3, acts).isEmpty)
        let told = appends(3, desk.step([Places.beats(3, desk, isWitness: true)]).acts)
        #expect(told.flatMap(\.entries).map { $0.kind(at: 0) } == [.blank])
    }

    @Test("A witness remembers what it is before it stores an entry, and then never runs as a member with data")
    func remembers() {
        let witness = Desk(FollowerRules(), me: 3, term: 2, log: [1]) { $0.environment.isWitness = true }
        let append = AppendRequest(
            term: 2, leader: 2, stream: StreamID(9), previous: LogID(1, 1), leaderCommit: 1,
            entries: [batch(from: 2, [2])])
        let acts = witness.step([witness.request(.append(append))]).acts
        let beforeWrite = acts.prefix { if case .write = $0 { false } else { true } }
        #expect(beforeWrite.contains(.rememberWitness) && beforeWrite.count < acts.count)

        let restarted = Desk(FollowerRules(), me: 3, term: 2, log: [1, 2])
        restarted.state.hasBeenWitness = true
        let refusal = restarted.state.refusalAsWitness
        #expect(refusal?.code == .invalidConfiguration)
    }

    @Test("A witness does not become the only voter, even before it is recorded", arguments: [true, false])
    func onlyVoter(isKnownBefore: Bool) throws {
        let desk = try leader(isRecorded: false)
        let caller = Caller()
        if isKnownBefore { desk.step([Places.beats(3, desk, isWitness: true)]) }
        desk.step([LeaderRulesMembershipTests.change(.replaceVoters([3], keepingOthers: true), caller)])
        #expect(desk.state.membership.current?.isJoint == !isKnownBefore)
        desk.step([Places.beats(3, desk, isWitness: true)])
        for _ in 0..<3 where caller.error == nil {
            desk.step([.durable(desk.lastWrite!), Places.acknowledges(2, desk)])
            desk.step([Places.acknowledges(3, desk)])
        }
        #expect(caller.error?.message.contains("only witnesses") == true)
        #expect(desk.state.membership.current?.voterSets == [[1, 2, 3]])
    }

    @Test("A witness that is not recorded yet is refused as the target of a transfer")
    func unrecordedTarget() throws {
        let desk = try leader(isRecorded: false)
        let caller = Caller()
        desk.step([Places.beats(3, desk, isWitness: true), .transfer(to: 3, caller.completion)])
        #expect(caller.error?.code == .mayNotLead)
    }

    @Test("Leadership never goes to a witness, neither on request nor when the leader stops")
    func neverLeads() throws {
        let desk = try leader()
        let caller = Caller()
        desk.step([.transfer(to: 3, caller.completion)])
        #expect(caller.error?.code == .mayNotLead && caller.error?.message.contains("witness") == true)
        desk.step([.streamEnded(2, LeaderRulesTests.stream(2), reason: "test")])
        #expect(desk.step([.stop(Caller().completion)]).transition == .become(.stopped(nil)), "nobody else may lead")

        func witness(_ voters: [NodeID] = [1, 2, 3]) -> Desk<FollowerRules> {
            Desk(FollowerRules(), term: 2, log: [1, 2], voters: voters, leader: 2, lastContact: .zero) {
                $0.environment.isWitness = true
            }
        }
        let follower = witness()
        follower.begin()
        follower.now += .seconds(2)
        #expect(follower.step([.tick]).transition == .stay)
        let order = TimeoutNowRequest(term: 2, leader: 2, lastLog: LogID(2, 2))
        #expect(follower.step([follower.request(.timeoutNow(order))]).transition == .stay)
        let alone = witness([1])
        alone.state.leader = nil
        #expect(alone.begin().transition == .stay)
        let vote = VoteRequest(phase: .vote, term: 3, candidate: 2, lastLog: LogID(2, 2), round: 1)
        follower.step([follower.request(.vote(vote))])
        #expect(follower.summary.hardState.votedFor == 2, "but it votes")
    }

    @Test("A witness reports no digest of its state, which differs from that of the others")
    func digests() {
        for isWitness in [false, true] {
            let desk = Desk(FollowerRules(), log: [1]) { $0.environment.isWitness = isWitness }
            desk.step([.digested(StateDigest(index: 1, value: 7))])
            #expect((desk.state.digests.newest == nil) == isWitness)
        }
    }

    @Test(
        "A node that the cluster knows as a witness stops if it is started to hold data, because it lacks the commands")
    func startedWrongly() throws {
        func refusal(isWitness: Bool, incarnation: UInt64 = 1) throws -> RaftError? {
            let members = [1, 2, 3].map { id in
                ClusterConfiguration.Member(
                    id: id, address: "n:\(id)", incarnation: id == 1 ? Incarnation(rawValue: incarnation) : nil,
                    isWitness: id == 1)
            }
            let desk = Desk(
                FollowerRules(), log: [1],
                configuration: try ClusterConfiguration(voterSets: [[1, 2, 3]], members: members)
            ) { $0.environment.isWitness = isWitness }
            return desk.state.refusalAsWitness
        }
        #expect(try refusal(isWitness: false)?.code == .invalidConfiguration)
        #expect(try refusal(isWitness: true) == nil)
        #expect(try refusal(isWitness: false, incarnation: 9) == nil, "this one was added later, with an empty log")
    }
}

extension Desk<LeaderRules> {
    fileprivate var lastForWitness: LogIndex { rules.lastForWitness(state) }
}
