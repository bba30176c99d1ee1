import Testing

@testable import Raft

/// Leaders of members in several data centers, for the tests of this folder.
enum Places {
    typealias Leaders = LeaderRulesTests

    /// Node 1 in zone a leads term 3. Its peers are in these zones and answer after these times; all hold the whole log.
    static func leader(
        _ zones: [NodeID: String] = [2: "b", 3: "b", 4: "c"], voters: [NodeID] = [1, 2, 3, 4],
        witnesses: [NodeID] = [], log: [Term] = [1, 2], policy: ClusterConfiguration.Policy = .init(),
        isSettled: Bool = true, makesSnapshots: Bool = false, configure: (inout Configuration) -> Void = { _ in }
    ) throws -> Desk<LeaderRules> {
        let ids = Set(voters + zones.keys).sorted()
        let members = ids.map { id in
            ClusterConfiguration.Member(
                id: id, address: "node-\(id)", zone: id == 1 ? "a" : zones[id], isWitness: witnesses.contains(id))
        }
        let desk = Desk(
            LeaderRules(), term: 3, vote: 1, log: log,
            configuration: try ClusterConfiguration(voterSets: [voters], members: members, policy: policy),
            makesSnapshots: makesSnapshots, configure: configure)
        desk.begin()
        desk.step([.durable(desk.lastWrite!)])
        desk.step(ids.filter { $0 != 1 }.map { .streamStarted($0, Leaders.stream($0)) })
        guard isSettled else { return desk }
        for id in ids where id != 1 { desk.step([beats(id, desk), acknowledges(id, desk)]) }
        desk.step([.applied(through: desk.state.commitIndex)])
        return desk
    }

    static func progress(_ peer: NodeID, _ desk: Desk<LeaderRules>) -> Progress {
        desk.rules.progress.first { $0.peer == peer }!
    }

    /// The answer of a peer of this release to the latest heartbeat.
    static func beats(
        _ peer: NodeID, _ desk: Desk<LeaderRules>, zone: String? = nil, acceptsRelayed: Bool = true,
        isWitness: Bool = false
    ) -> Message {
        var reply = HeartbeatReply(
            term: 3, stream: progress(peer, desk).stream ?? StreamID(0), round: desk.rules.reads.round,
            isRejected: false, zone: zone, acceptsRelayed: acceptsRelayed)
        reply.isWitness = isWitness
        return .reply(.heartbeat(reply), from: peer)
    }

    /// The answer to the latest append, or an acknowledgement of everything that was sent.
    static func acknowledges(_ peer: NodeID, _ desk: Desk<LeaderRules>, through: LogIndex? = nil) -> Message {
        let known = progress(peer, desk)
        return Leaders.accepted(
            peer, through ?? known.inflight.last?.last ?? desk.state.log.last.index, stream: known.stream,
            sequence: known.nextSequence - 1)
    }

    /// Lets time pass, one heartbeat after another. These peers answer each heartbeat after the given time, and everything
    /// that was sent to them.
    @discardableResult
    static func pass(
        _ duration: Duration, _ desk: Desk<LeaderRules>, answering: [NodeID: Duration]
    ) -> [Act] {
        var acts: [Act] = []
        let end = desk.now + duration
        while desk.now < end {
            desk.now = max(desk.rules.nextHeartbeat, desk.now)
            let sentAt = desk.now
            acts += desk.step([.tick]).acts
            if let write = desk.lastWrite { acts += desk.step([.durable(write)]).acts }
            for (peer, delay) in answering.sorted(by: { ($0.value, $0.key) < ($1.value, $1.key) }) {
                desk.now = sentAt + delay
                acts += desk.step([beats(peer, desk), acknowledges(peer, desk)]).acts
            }
        }
        return acts
    }

    /// Lets time pass in steps of 100 ms. These peers answer heartbeats, but store nothing.
    @discardableResult
    static func stall(_ duration: Duration, _ desk: Desk<LeaderRules>, beating: [NodeID]) -> [Act] {
        var acts: [Act] = []
        let end = desk.now + duration
        while desk.now < end {
            desk.now += .ms(100)
            acts += desk.step(beating.map { beats($0, desk) } + [.tick]).acts
        }
        return acts
    }

    /// A peer's answer to the latest heartbeat, with further fields.
    static func beats(_ peer: NodeID, _ desk: Desk<LeaderRules>, saying change: (inout HeartbeatReply) -> Void)
        -> Message
    {
        var reply = HeartbeatReply(
            term: 3, stream: progress(peer, desk).stream ?? StreamID(0), round: desk.rules.reads.round,
            isRejected: false, acceptsRelayed: true)
        change(&reply)
        return .reply(.heartbeat(reply), from: peer)
    }

    static func status(_ desk: Desk<LeaderRules>) -> NodeStatus {
        var status = NodeStatus(desk.state, role: .leader, cluster: "test", incarnation: Incarnation(rawValue: 1))
        desk.rules.report(into: &status, withPeers: true, desk.state)
        return status
    }

    static func ask(_ request: ConfigurationRequest, _ desk: Desk<LeaderRules>, isForced: Bool = false) -> Caller {
        let caller = Caller()
        desk.step([
            .changeMembership(
                PendingMembershipChange(request: request, isForced: isForced, call: caller.completion))
        ])
        return caller
    }
}

@Suite("A leader records where the members are")
struct LeaderRulesPlacesTests {
    private func timing(_ desk: Desk<LeaderRules>) -> ClusterTiming? { desk.state.membership.current?.policy.timing }

    /// A leader of voters 1, 2 and 3, whose configuration says nothing about places.
    private func plain(configure: (inout Configuration) -> Void = { _ in }) -> Desk<LeaderRules> {
        LeaderRulesTests.leader(versions: .init(cluster: .newest), configure: configure)
    }

    @Test("After a second of heartbeats it records timers for the measured round trips, once")
    func timers() {
        let desk = plain()
        Places.pass(.ms(600), desk, answering: [2: .ms(10), 3: .ms(60)])
        #expect(timing(desk) == nil, "too few measurements")
        Places.pass(.seconds(2), desk, answering: [2: .ms(10), 3: .ms(60)])
        #expect(timing(desk)?.electionTimeout == .ms(400)...(.ms(770)))
        #expect(desk.state.timing.heartbeatInterval == .ms(50) && desk.isConfigurationCommitted)
        let last = desk.state.log.last
        Places.pass(.seconds(2), desk, answering: [2: .ms(10), 3: .ms(60)])
        #expect(desk.state.log.last == last)
    }

    @Test("It records the zones that members name, and its own, but replaces none that is recorded")
    func zones() {
        let desk = plain {
            $0.zone = "a"
            $0.timingBounds = nil
        }
        desk.step([Places.beats(2, desk, zone: "b"), Places.beats(3, desk, zone: "c")])
        #expect(Places.progress(2, desk).relay.distantZone == 1 && Places.progress(3, desk).relay.distantZone == 2)
        Places.pass(.ms(100), desk, answering: [2: .ms(1), 3: .ms(1)])
        #expect(desk.state.membership.current?.members.map(\.zone) == ["a", "b", "c"])
        desk.step([Places.beats(2, desk, zone: "z")])
        Places.pass(.ms(300), desk, answering: [2: .ms(1), 3: .ms(1)])
        #expect(desk.state.membership.current?.zone(of: 2) == "b")
    }

    @Test("Timers of the operator stay as they are, and so do all if there are no bounds")
    func ownTimers() {
        for desk in [plain { $0.heartbeatInterval = .ms(100) }, plain { $0.timingBounds = nil }] {
            Places.pass(.seconds(3), desk, answering: [2: .ms(1), 3: .ms(1)])
            #expect(timing(desk) == nil && desk.state.timing == desk.state.settings.timing(recorded: nil))
        }
    }

    @Test("Longer ways change the timers at once, shorter ones only after half a minute")
    func change() {
        let desk = plain()
        Places.pass(.seconds(2), desk, answering: [2: .ms(1), 3: .ms(1)])
        #expect(timing(desk)?.electionTimeout.lowerBound == .ms(400))
        Places.pass(.seconds(4), desk, answering: [2: .ms(40), 3: .ms(200)])
        #expect(timing(desk)?.electionTimeout.lowerBound == .ms(960))
        Places.pass(.seconds(25), desk, answering: [2: .ms(1), 3: .ms(1)])
        #expect(timing(desk)?.electionTimeout.lowerBound == .ms(960), "it may be load that has just ended")
        Places.pass(.seconds(10), desk, answering: [2: .ms(1), 3: .ms(1)])
        #expect(timing(desk)?.electionTimeout.lowerBound == .ms(400))

        // They were too short, so the next ones stay for a minute.
        Places.pass(.seconds(4), desk, answering: [2: .ms(40), 3: .ms(200)])
        #expect(timing(desk)?.electionTimeout.lowerBound == .ms(960))
        Places.pass(.seconds(50), desk, answering: [2: .ms(1), 3: .ms(1)])
        #expect(timing(desk)?.electionTimeout.lowerBound == .ms(960))
        Places.pass(.seconds(20), desk, answering: [2: .ms(1), 3: .ms(1)])
        #expect(timing(desk)?.electionTimeout.lowerBound == .ms(400))
    }

    @Test("The next heartbeat comes in time for timers that have become much shorter")
    func muchShorter() throws {
        let timing = ClusterTiming(heartbeatInterval: .seconds(1), electionTimeout: .seconds(10)...(.seconds(20)))
        let desk = try Places.leader([2: "b", 3: "c"], voters: [1, 2, 3], policy: .init(timing: timing))
        for _ in 0..<100 where desk.state.timing == timing {
            Places.pass(.ms(1), desk, answering: [2: .ms(1), 3: .ms(1)])
        }
        try #require(desk.state.timing.electionTimeout.lowerBound == .ms(400))
        #expect(desk.rules.nextHeartbeat - desk.now <= .ms(200))
    }

    @Test("The slow last answers of a voter that is down do not keep the timers long")
    func voterDown() {
        let desk = plain()
        Places.pass(.seconds(4), desk, answering: [2: .ms(40), 3: .ms(200)])
        #expect(timing(desk)?.electionTimeout.lowerBound == .ms(960))
        Places.pass(.seconds(35), desk, answering: [2: .ms(40)])
        #expect(timing(desk)?.electionTimeout.lowerBound == .ms(400))
    }

    @Test("Short derived timers do not end the leadership of a node whose disk pauses for less than its own timeout")
    func pausedDisk() {
        let desk = plain()
        Places.pass(.seconds(2), desk, answering: [2: .ms(1), 3: .ms(1)])
        #expect(timing(desk)?.electionTimeout.lowerBound == .ms(400))
        #expect(desk.state.longestWrite == desk.state.settings.electionTimeout.lowerBound)
    }

    @Test("A voter that answers but was measured too seldom may be far away, so the timers wait for it")
    func newVoter() {
        let desk = plain()
        Places.pass(.ms(700), desk, answering: [2: .ms(1)])
        // Node 3 answers only now, for the first time.
        Places.pass(.ms(600), desk, answering: [2: .ms(1), 3: .ms(90)])
        #expect(timing(desk) == nil)
        Places.pass(.seconds(2), desk, answering: [2: .ms(1), 3: .ms(90)])
        #expect(timing(desk)?.electionTimeout.upperBound == .ms(791))
    }

    @Test("With long timers a leader protects its quorum for as long as these say")
    func protection() throws {
        let slow = ClusterTiming(heartbeatInterval: .seconds(1), electionTimeout: .seconds(10)...(.seconds(18)))
        let desk = try Places.leader(policy: .init(timing: slow))
        let vote = VoteRequest(phase: .preVote, term: 9, candidate: 3, lastLog: LogID(9, 9), round: 1)
        func isGranted() -> Bool {
            desk.step([desk.request(.vote(vote))]).acts
                == [.reply(.vote(VoteReply(phase: .preVote, round: 1, term: 9, isGranted: true)))]
        }
        desk.now += .ms(9900)
        #expect(!isGranted())
        desk.now += .ms(100)
        #expect(isGranted())
    }

    @Test("Under load a distant member keeps up if it holds what was committed a second ago")
    func learnerUnderLoad() throws {
        let desk = try Places.leader([2: "a", 3: "b", 4: "b"], voters: [1, 2, 3]) {
            $0.maximumReplicationLag = 3
            $0.timingBounds = nil
            $0.steadyInterval = .seconds(2)
        }
        func keepsUp() -> Bool { desk.rules.isNearEnd(Places.progress(4, desk), desk.state) }
        #expect(keepsUp())
        for _ in 0..<12 {
            desk.applyAll()
            for text in ["a", "b", "c", "d", "e"] { desk.step([.command(text)]) }
            Places.pass(.ms(100), desk, answering: [2: .ms(1), 3: .ms(1)])
        }
        #expect(!keepsUp(), "it lacks everything since the beginning")
        desk.step([Places.acknowledges(4, desk, through: 12)])
        #expect(keepsUp() && desk.state.log.last.index > 50)
    }

    // MARK: Copies in several zones

    @Test("A caller can wait until everything committed so far is on disk in several zones, whatever the policy says")
    func awaitedCopies() throws {
        let desk = try Places.leader([2: "a", 3: "a", 4: "b"])
        func wait(for zones: Int) -> Caller {
            let caller = Caller()
            desk.step([.awaitCopies(zones, caller.completion)])
            return caller
        }
        #expect(wait(for: 2).answerCount == 1 && wait(for: 3).error?.code == .invalidConfiguration)
        desk.step([.command("a")])
        desk.step([.durable(desk.lastWrite!), Places.acknowledges(2, desk), Places.acknowledges(3, desk)])
        #expect(desk.commitIndex == 4)
        let (near, far, late) = (wait(for: 1), wait(for: 2), wait(for: 2))
        #expect(near.answerCount == 1 && near.error == nil && far.answerCount == 0)
        desk.step([Places.acknowledges(4, desk)])
        #expect(far.answerCount == 1 && far.error == nil && late.answerCount == 1 && desk.rules.copies.isEmpty)
        desk.step([.command("b")])
        desk.step([.durable(desk.lastWrite!), Places.acknowledges(2, desk), Places.acknowledges(3, desk)])
        let lost = wait(for: 2)
        desk.step([.overslept(.seconds(9))])
        #expect(lost.error?.code == .notLeader)
    }

    @Test("Copies in several zones are refused while too few zones answer, because nothing could be written")
    func tooFewZones() throws {
        let desk = try Places.leader([2: "b", 3: "b"], voters: [1, 2, 3])
        Places.pass(.ms(1200), desk, answering: [:])
        let refused = Places.ask(.durableZones(2), desk)
        #expect(refused.error?.code == .quorumAtRisk && refused.error?.outcome == .nothingHappened)
        desk.step([Places.beats(3, desk)])
        #expect(Places.ask(.durableZones(2), desk).answerCount == 0)
        #expect(desk.state.membership.current?.policy.durableZones == 2)
    }

    @Test("With copies in several zones, the status says how many members may fail before too few zones are left")
    func copyTolerance() throws {
        // Node 4 is a witness.
        func tolerance(_ zones: [NodeID: String], _ count: Int, answering: [NodeID]) throws -> Int? {
            let desk = try Places.leader(zones, witnesses: [4], policy: .init(durableZones: count)) {
                $0.timingBounds = nil
            }
            Places.pass(.ms(1200), desk, answering: Dictionary(uniqueKeysWithValues: answering.map { ($0, .ms(1)) }))
            return Places.status(desk).failureTolerance
        }
        let zones: [NodeID: String] = [2: "a", 3: "b", 4: "c"]
        #expect(try tolerance(zones, 1, answering: [2, 3, 4]) == 1)
        #expect(
            try tolerance(zones, 2, answering: [2, 3, 4]) == 0, "node 3 is the only one with data outside of zone a")
        #expect(try tolerance(zones, 2, answering: [2, 4]) == -1, "a majority answers, but nothing can be written")
        #expect(try tolerance([2: "b", 3: "b", 4: "c"], 2, answering: [2, 3, 4]) == 0, "node 1 is alone in zone a")
    }

    @Test("A new leader that can commit nothing without a lost zone does so after a return to the plain rule")
    func lostZone() throws {
        // The former leader was node 4, alone in zone b.
        let desk = try Places.leader(
            [2: "a", 3: "a", 4: "b"], policy: .init(durableZones: 2), isSettled: false)
        for peer in [2, 3] as [NodeID] { desk.step([Places.beats(peer, desk), Places.acknowledges(peer, desk)]) }
        #expect(desk.commitIndex == 0, "three of four voters have everything, but all in one zone")
        #expect(Places.ask(.zone(2, "x"), desk).error?.code == .notCommittedInTerm)
        let caller = Places.ask(.durableZones(1), desk)
        #expect(caller.answerCount == 0 && desk.state.membership.current?.policy.durableZones == 1)
        desk.step([.durable(desk.lastWrite!)])
        for peer in [2, 3] as [NodeID] { desk.step([Places.acknowledges(peer, desk)]) }
        #expect(caller.answerCount == 1 && caller.error == nil && desk.isConfigurationCommitted)
    }

    @Test("A new leader that can commit nothing lowers the copies step by step, answers each caller, and raises none")
    func fewerCopies() throws {
        let desk = try Places.leader(
            [2: "a", 3: "a", 4: "b", 5: "c"], policy: .init(durableZones: 3), isSettled: false)
        #expect(Places.ask(.durableZones(0), desk).error != nil)
        let first = Places.ask(.durableZones(2), desk)
        #expect(Places.ask(.durableZones(3), desk).error?.code == .notCommittedInTerm)
        let second = Places.ask(.durableZones(1), desk)
        #expect(first.answerCount == 0 && second.answerCount == 0)
        Places.pass(.ms(300), desk, answering: [2: .ms(1), 3: .ms(1)])
        for caller in [first, second] { #expect(caller.answerCount == 1 && caller.error == nil) }
        #expect(desk.state.membership.current?.policy.durableZones == 1)
    }

    @Test("The return to the plain rule needs a majority all the same, and its caller learns if it takes too long")
    func noMajority() throws {
        let desk = try Places.leader(
            [2: "a", 3: "b", 4: "b"], policy: .init(durableZones: 2), isSettled: false)
        desk.step([Places.beats(2, desk), Places.acknowledges(2, desk)])
        let caller = Caller()
        desk.step([
            .changeMembership(
                PendingMembershipChange(request: .durableZones(1), timeout: .ms(150), call: caller.completion))
        ])
        desk.step([.durable(desk.lastWrite!)])
        desk.step([Places.acknowledges(2, desk)])
        #expect(desk.commitIndex == 0 && caller.answerCount == 0)
        Places.pass(.ms(200), desk, answering: [2: .ms(1)])
        #expect(caller.error?.code == .deadlineExceeded && caller.error?.outcome == .unknown)
    }
}
