import Testing

@testable import Raft

@Suite("A leader changes the membership")
struct LeaderRulesMembershipTests {
    typealias LeaderDesk = Desk<LeaderRules>
    typealias Leaders = LeaderRulesTests

    static func lifetime(_ id: NodeID) -> Incarnation { Incarnation(rawValue: 100 + id.rawValue) }

    /// A leader of term 3 whose log is [1, 2] followed by its own committed blank entry at index 3.
    static func leader(
        voters: [NodeID] = [1, 2, 3], nextVoters: [NodeID]? = nil, learners: [NodeID] = [],
        isSettled: Bool = true, configure: (inout Configuration) -> Void = { _ in }
    ) -> LeaderDesk {
        let open = Set(voters + (nextVoters ?? []) + learners).sorted().filter { $0 != 1 }
        return Leaders.leader(
            voters: voters, nextVoters: nextVoters, learners: learners, open: open, isSettled: isSettled,
            configure: configure)
    }

    static func change(
        _ request: MembershipRequest, _ caller: Caller, isBlocking: Bool = false, ifUnchangedSince: LogID? = nil,
        timeout: Duration? = nil
    ) -> Message {
        .changeMembership(
            PendingMembershipChange(
                request: .membership(request), isBlocking: isBlocking, ifUnchangedSince: ifUnchangedSince,
                timeout: timeout, call: caller.completion))
    }

    /// Opens the peer's stream to this incarnation of it, and acknowledges the whole log.
    static func meet(_ peer: NodeID, _ desk: LeaderDesk, lifetime: Incarnation? = nil, stream: StreamID? = nil) {
        let stream = stream ?? Leaders.stream(peer)
        desk.step([.streamStarted(peer, stream, incarnation: lifetime ?? Self.lifetime(peer))])
        hold(peer, desk, stream: stream)
    }

    static func hold(_ peer: NodeID, _ desk: LeaderDesk, through index: LogIndex? = nil, stream: StreamID? = nil) {
        guard let progress = desk.rules.progress.first(where: { $0.peer == peer }) else {
            Issue.record("the leader does not replicate to node \(peer)")
            return
        }
        let through = index ?? desk.state.log.last.index
        let sequence = progress.inflight.last?.sequence ?? 0
        desk.step([
            Leaders.accepted(peer, through, stream: stream ?? progress.stream, sequence: sequence),
            .reply(
                .heartbeat(
                    HeartbeatReply(
                        term: 3, stream: stream ?? progress.stream ?? StreamID(0), round: 0, isRejected: false)),
                from: peer),
        ])
    }

    /// Makes the whole log durable on the leader's disk and on these peers.
    static func settle(_ desk: LeaderDesk, _ peers: NodeID...) { settle(desk, peers) }
    static func settle(_ desk: LeaderDesk, _ peers: [NodeID]) {
        for _ in 0..<4 {
            if let write = desk.lastWrite { desk.step([.durable(write)]) }
            // A change that commits meanwhile may remove a peer.
            for peer in peers where desk.rules.progress.contains(where: { $0.peer == peer }) { hold(peer, desk) }
        }
    }

    static func configurations(_ desk: LeaderDesk) -> ClusterConfiguration? { desk.state.membership.current }

    // MARK: Conditions

    @Test("No membership change is accepted before an entry of the leader's term is committed (M5; raft-dev, 2015)")
    func ownTermFirst() {
        let desk = Self.leader(isSettled: false)
        let caller = Caller()
        desk.step([Self.change(.add(4, address: "d:1"), caller)])
        #expect(caller.error?.code == .notCommittedInTerm && desk.state.log.last == LogID(3, 3))
        #expect(caller.error?.outcome == .nothingHappened)
    }

    @Test("A change takes effect when it is appended, and its caller is answered when it is committed")
    func inForceAtAppend() {
        let desk = Self.leader()
        let caller = Caller()
        let (_, acts) = desk.step([Self.change(.add(4, address: "d:1"), caller)])
        #expect(acts.map(\.kind) == ["info", "write(append)", "set streams", "append", "append"])
        #expect(acts.contains(.setStreams(to: [2, 3, 4])))
        #expect(Self.configurations(desk)?.learners == [4] && desk.state.membership.currentID == LogID(4, 3))
        #expect(caller.answerCount == 0)
        Self.settle(desk, 2)
        #expect(caller.answerCount == 1 && caller.error == nil && desk.commitIndex == 4)
    }

    @Test("A second change is refused until the first one is committed (M4, I12)")
    func oneAtATime() {
        let desk = Self.leader()
        let (first, second, third) = (Caller(), Caller(), Caller())
        desk.step([Self.change(.add(4, address: "d:1"), first), Self.change(.add(5, address: "e:1"), second)])
        #expect(second.error?.code == .changeInProgress && Self.configurations(desk)?.learners == [4])
        Self.settle(desk, 2)
        desk.step([Self.change(.add(5, address: "e:1"), third)])
        #expect(Self.configurations(desk)?.learners == [4, 5])
    }

    @Test("A conditional change requires the members that its caller saw; a binding does not count as a change")
    func guarded() {
        let desk = Self.leader()
        let (first, stale, fresh) = (Caller(), Caller(), Caller())
        desk.step([Self.change(.add(4, address: "d:1"), first, ifUnchangedSince: .zero)])
        #expect(first.answerCount == 0)
        Self.settle(desk, 2)
        desk.step([Self.change(.add(5, address: "e:1"), stale, ifUnchangedSince: .zero)])
        #expect(stale.error?.code == .membershipChanged && Self.configurations(desk)?.learners == [4])
        Self.meet(4, desk)
        Self.settle(desk, 2, 4)
        #expect(Self.configurations(desk)?.member(4)?.incarnation == Self.lifetime(4))
        #expect(desk.state.membership.currentID == LogID(5, 3) && desk.state.membership.membersID == LogID(4, 3))
        desk.step([Self.change(.add(5, address: "e:1"), fresh, ifUnchangedSince: LogID(4, 3))])
        #expect(fresh.answerCount == 0 && Self.configurations(desk)?.learners == [4, 5])
    }

    @Test("No membership change is accepted during a leadership transfer")
    func notInTransfer() {
        let desk = Self.leader()
        let caller = Caller()
        desk.step([.command("a"), .transfer(to: 2, Caller().completion)])
        desk.step([Self.change(.add(4, address: "d:1"), caller)])
        #expect(caller.error?.code == .notLeader && caller.error?.leader?.id == 2)
    }

    // MARK: Binding

    @Test("A member reached for the first time is bound to its incarnation, in one entry and only once")
    func binds() {
        let desk = Self.leader(learners: [4])
        desk.step([2, 3, 4].map { .streamStarted($0, StreamID($0.rawValue + 50), incarnation: Self.lifetime($0)) })
        #expect(desk.state.membership.currentID == LogID(4, 3))
        #expect(
            Self.configurations(desk)?.members.map(\.incarnation)
                == [Incarnation(rawValue: 1), Self.lifetime(2), Self.lifetime(3), Self.lifetime(4)])
        Self.settle(desk, 2, 3, 4)
        desk.step([.streamEnded(4, StreamID(54), reason: "test")])
        desk.step([.streamStarted(4, StreamID(64), incarnation: Self.lifetime(4))])
        #expect(desk.state.log.last == LogID(4, 3))
    }

    @Test("One request waits for a binding in progress; a second one is refused")
    func heldForBinding() {
        let desk = Self.leader(learners: [4])
        let (first, second) = (Caller(), Caller())
        desk.step([.streamStarted(4, StreamID(54), incarnation: Self.lifetime(4))])
        desk.step([Self.change(.add(5, address: "e:1"), first), Self.change(.add(6, address: "f:1"), second)])
        #expect(first.answerCount == 0 && second.error?.code == .changeInProgress)
        #expect(Self.configurations(desk)?.learners == [4])
        Self.settle(desk, 2)
        #expect(Self.configurations(desk)?.learners == [4, 5] && first.error == nil && first.answerCount == 1)
    }

    // MARK: Promotion

    @Test("A learner is promoted through a joint configuration, which the leader ends once it is committed")
    func promotes() {
        let desk = Self.leader(learners: [4])
        let caller = Caller()
        Self.meet(4, desk)
        Self.settle(desk, 2, 4)
        let bound = desk.state.log.last.index
        desk.step([Self.change(.promote(4), caller)])
        #expect(Self.configurations(desk)?.voterSets == [[1, 2, 3], [1, 2, 3, 4]])
        desk.step([.durable(desk.lastWrite!)])
        // That needs a majority of {1, 2, 3}, and one of {1, 2, 3, 4}, which node 4 completes.
        Self.hold(2, desk)
        #expect(desk.commitIndex == bound)
        Self.hold(4, desk)
        #expect(desk.commitIndex == bound.next)
        #expect(Self.configurations(desk)?.voterSets == [[1, 2, 3, 4]] && caller.answerCount == 0)
        Self.settle(desk, 2, 3)
        #expect(caller.answerCount == 1 && caller.error == nil && desk.isConfigurationCommitted)
    }

    @Test("R11: neither the new voters alone nor a majority of the union can commit (I13)")
    func r11() {
        let desk = Self.leader(voters: [1, 2, 3], learners: [4, 5])
        for peer in [4, 5] as [NodeID] { Self.meet(peer, desk) }
        Self.settle(desk, 2, 4, 5)
        let before = desk.commitIndex
        desk.step([Self.change(.replaceVoters([3, 4, 5], keepingOthers: false), Caller())])
        desk.step([.durable(desk.lastWrite!)])
        Self.hold(4, desk)
        Self.hold(5, desk)
        #expect(desk.commitIndex == before, "1, 4 and 5 are three of five, but one of {1, 2, 3}")
        Self.hold(2, desk)
        #expect(desk.commitIndex == before.next)
    }

    @Test("A learner is not promoted while it lags, is unbound, lacks its binding entry or is unreachable (M8)")
    func unfit() {
        func refusal(_ desk: LeaderDesk) -> RaftError? {
            let caller = Caller()
            desk.step([Self.change(.promote(4), caller)])
            return caller.error
        }
        let unbound = Self.leader(learners: [4])
        #expect(refusal(unbound)?.code == .learnerLags)

        let lagging = Self.leader(learners: [4], configure: { $0.maximumReplicationLag = 2 })
        Self.meet(4, lagging)
        Self.settle(lagging, 2, 4)
        lagging.step((0..<3).map { .command("\($0)") })
        Self.settle(lagging, 2)
        #expect(
            refusal(lagging)?.message == "node 4 is 3 entries behind; at most 2 are allowed (maximumReplicationLag)")
        Self.hold(4, lagging, through: lagging.state.log.last.index.previous)
        #expect(refusal(lagging) == nil)

        let away = Self.leader(learners: [4])
        Self.meet(4, away)
        Self.settle(away, 2, 4)
        away.step([.streamEnded(4, Leaders.stream(4), reason: "gone")])
        #expect(refusal(away)?.message.hasPrefix("node 4 cannot be reached: gone") == true)
    }

    @Test("R64: a blocking add returns once the learner has caught up")
    func blockingAdd() {
        let desk = Self.leader()
        let caller = Caller()
        desk.step([Self.change(.add(4, address: "d:1"), caller, isBlocking: true)])
        Self.settle(desk, 2)
        #expect(caller.answerCount == 0, "committed, but the learner has not been reached")
        desk.step([.streamStarted(4, Leaders.stream(4), incarnation: Self.lifetime(4))])
        Self.settle(desk, 2)
        #expect(caller.answerCount == 0, "the learner does not have its binding yet")
        Self.hold(4, desk)
        #expect(caller.answerCount == 1 && caller.error == nil)
    }

    @Test("R64: a blocking add ends with the learner's removal, at its deadline or when the leader steps down")
    func blockingAddEnds() {
        func waiting(timeout: Duration? = nil) -> (LeaderDesk, Caller) {
            let desk = Self.leader()
            let caller = Caller()
            desk.step([Self.change(.add(4, address: "d:1"), caller, isBlocking: true, timeout: timeout)])
            Self.settle(desk, 2)
            return (desk, caller)
        }
        let (removing, removed) = waiting()
        removing.step([Self.change(.remove(4), Caller())])
        #expect(removed.error?.code == .unknownNode)

        let (late, tooLate) = waiting(timeout: .ms(150))
        late.now += .ms(100)
        late.step([.tick])
        #expect(tooLate.answerCount == 0)
        late.now += .ms(100)
        late.step([.tick])
        #expect(tooLate.error?.code == .deadlineExceeded && tooLate.error?.outcome == .unknown)

        let (deposed, lost) = waiting()
        deposed.step([.overslept(.seconds(9))])
        #expect(lost.error?.code == .outcomeUnknown)
    }

    @Test("Adding an existing member again can also wait for it to catch up, and writes no entry")
    func addingAgain() {
        let desk = Self.leader(learners: [4])
        let (plain, blocking) = (Caller(), Caller())
        let before = desk.state.log.last
        desk.step([Self.change(.add(4, address: "node-4"), plain)])
        desk.step([Self.change(.add(4, address: "node-4"), blocking, isBlocking: true)])
        desk.step([Leaders.beats(2, round: desk.rules.reads.round)])
        #expect(plain.answerCount == 1 && plain.error == nil && blocking.answerCount == 0)
        #expect(desk.state.log.last == before && desk.rules.membershipWork.catchUps.count == 1)
    }

    @Test("I34: a request that changes nothing succeeds only when a quorum confirms afterwards that this node leads")
    func unchangedNeedsQuorum() {
        let desk = Self.leader(learners: [4])
        let (hasty, patient) = (Caller(), Caller())
        let earlier = desk.rules.reads.round
        desk.step([Self.change(.add(4, address: "node-4"), hasty, timeout: .ms(100))])
        desk.step([Self.change(.add(4, address: "node-4"), patient)])
        desk.step([Leaders.beats(2, round: earlier), Leaders.beats(4, round: desk.rules.reads.round)])
        #expect(hasty.answerCount == 0 && patient.answerCount == 0, "neither an old answer nor a learner counts")
        desk.now += .ms(200)
        desk.step([.tick])
        #expect(hasty.error?.code == .deadlineExceeded && hasty.error?.outcome == .nothingHappened)
        desk.step([.overslept(.seconds(9))])
        #expect(patient.error?.code == .notLeader && patient.error?.outcome == .nothingHappened)

        let (alone, caller) = (Self.leader(voters: [1], learners: [4]), Caller())
        alone.step([Self.change(.add(4, address: "node-4"), caller)])
        #expect(caller.answerCount == 1 && caller.error == nil)
    }

    // MARK: Removal

    @Test("M1, D13: a removed leader leads until that is committed, does not count itself, informs all and steps down")
    func removedLeader() {
        let desk = Self.leader()
        let caller = Caller()
        desk.step([Self.change(.remove(1), caller)])
        desk.step([.durable(desk.lastWrite!)])
        Self.hold(2, desk)
        #expect(Self.configurations(desk)?.isJoint == true)
        Self.hold(3, desk)
        #expect(Self.configurations(desk)?.voterSets == [[2, 3]] && caller.answerCount == 0)
        let last = desk.state.log.last.index
        desk.step([.durable(desk.lastWrite!)])
        Self.hold(2, desk)
        #expect(desk.commitIndex < last, "this leader and node 2 are no majority of {2, 3}")
        let progress = desk.rules.progress[1]
        let (transition, acts) = desk.step([
            Leaders.accepted(3, last, sequence: progress.inflight.last?.sequence ?? 0)
        ])
        #expect(transition == .stay && desk.commitIndex == last && caller.error == nil && caller.answerCount == 1)
        for peer in [2, 3] as [NodeID] {
            #expect(
                acts.contains(
                    .heartbeat(
                        peer,
                        HeartbeatRequest(
                            term: 3, leader: 1, stream: Leaders.stream(peer), round: 0, commit: last, leaderCommit: last
                        ))), "I14: the commit is published")
        }
        #expect(acts.contains { $0.kind == "timeout-now" })
        let refused = Caller()
        let call = PendingOutput<Int> { refused.note($0) }
        desk.step([.command("late", call), Self.change(.add(9, address: "x:1"), refused)])
        #expect(refused.answerCount == 2 && refused.error?.code == .notLeader && refused.error?.leader == nil)
        #expect(Self.pass(.ms(900), desk, answering: [2, 3]).transition == .stay)
        #expect(
            Self.pass(.ms(100), desk, answering: [2, 3]).transition == .become(.learner), "within an election timeout")
    }

    /// Lets time pass, one heartbeat interval after another; these peers answer each heartbeat.
    static func pass(
        _ duration: Duration, _ desk: LeaderDesk, answering peers: [NodeID]
    ) -> (transition: Transition, acts: [Act]) {
        var passed: (transition: Transition, acts: [Act]) = (.stay, [])
        let end = desk.now + duration
        while desk.now < end, passed.transition == .stay {
            desk.now += desk.state.settings.heartbeatInterval
            let step = desk.step(peers.map { Leaders.beats($0, round: 0) } + [.tick])
            passed = (step.transition, passed.acts + step.acts)
        }
        return passed
    }

    static func told(_ acts: [Act]) -> [NodeID] {
        acts.compactMap { if case .timeoutNow(let peer, _) = $0 { peer } else { nil } }
    }

    /// A leader of four voters that is being removed under load. The entry that removes it is committed, and only node
    /// 2 has the entry after it.
    static func leaving(neverLeads: NodeID? = nil, lastHeldBy holders: [NodeID] = [2]) -> LeaderDesk {
        let desk = Self.leader(voters: [1, 2, 3, 4])
        if let neverLeads {
            desk.step([Self.change(.prefer(neverLeads, .never), Caller())])
            Self.settle(desk, 2, 3, 4)
        }
        desk.step([Self.change(.remove(1), Caller())])
        desk.step([.durable(desk.lastWrite!)])
        for peer in [2, 3, 4] as [NodeID] { Self.hold(peer, desk) }
        let removal = desk.state.log.last.index
        desk.step([.command("under way")])
        for peer in [2, 3, 4] as [NodeID] { Self.hold(peer, desk, through: removal) }
        for peer in holders { Self.hold(peer, desk) }
        return desk
    }

    @Test("A removed leader answers all callers and then tells its successor to campaign")
    func passesOn() {
        let desk = Self.leaving()
        #expect(desk.rules.membershipWork.stepDownDeadline != nil && desk.commitIndex < desk.state.log.last.index)
        #expect(desk.rules.membershipWork.successor == nil, "one of {2, 3, 4} is no majority")
        let last = desk.state.log.last
        let (transition, acts) = desk.step([.durable(desk.lastWrite!), Leaders.accepted(4, last.index, sequence: 9)])
        #expect(transition == .stay && desk.commitIndex == last.index)
        #expect(Self.told(acts).count == 1 && desk.rules.proposals.byteCount == 0)
        #expect(Self.told(desk.step([Leaders.accepted(3, last.index, sequence: 9)]).acts).isEmpty, "once")
        let next = Leaders.beats(2, round: 0, term: 4, isRejected: true)
        #expect(desk.step([next]).transition == .become(.learner), "it has learned the next term")
    }

    @Test("A removed leader repeats its order to its successor, and chooses another one if that is silent")
    func successorDies() {
        let desk = Self.leaving(lastHeldBy: [2, 3])
        let first = desk.rules.membershipWork.successor
        guard let first else { return #expect(first != nil) }
        let others = [2, 3].filter { $0 != first } as [NodeID]
        #expect(Self.told(Self.pass(.ms(100), desk, answering: [2, 3, 4]).acts) == [first], "the first may be lost")
        let acts = Self.pass(.ms(300), desk, answering: others + [4]).acts
        #expect(Self.told(acts).last == others[0])

        let broken = Self.leaving(lastHeldBy: [2, 3])
        broken.step([.streamEnded(first, Leaders.stream(first), reason: "it died")])
        #expect(Self.told(Self.pass(.ms(100), broken, answering: others + [4]).acts) == others)
    }

    @Test("A removed leader waits briefly for a successor that may lead, and steps down without one if there is none")
    func waitsForTheFittest() {
        let desk = Self.leaving(neverLeads: 2, lastHeldBy: [2])
        Self.hold(4, desk, through: desk.state.log.last.index.previous)
        let last = desk.state.log.last.index
        desk.step([Leaders.accepted(3, last, sequence: 9)])
        #expect(desk.rules.membershipWork.successor == 3)

        let pressed = Self.leaving(neverLeads: 2, lastHeldBy: [2])
        #expect(pressed.rules.membershipWork.successor == nil)
        pressed.step([.streamEnded(3, Leaders.stream(3), reason: "it died")])
        let (transition, acts) = Self.pass(.seconds(1), pressed, answering: [2, 4])
        #expect(transition == .become(.learner) && Self.told(acts).isEmpty, "the log is not fully committed")
    }

    @Test("A leader that becomes a learner steps down as well")
    func demotedLeader() {
        let desk = Self.leader()
        desk.step([Self.change(.demote(1), Caller())])
        Self.settle(desk, 2, 3)
        Self.settle(desk, 2, 3)
        let transition = Self.pass(.seconds(1), desk, answering: [2, 3]).transition
        #expect(transition == .become(.learner) && Self.configurations(desk)?.learners == [1])
    }

    @Test("The stream to a removed member ends once it knows that its removal is final; other streams stay (R59)")
    func departs() {
        let desk = Self.leader()
        desk.step([Self.change(.remove(3), Caller())])
        Self.settle(desk, 2)
        #expect(Self.configurations(desk)?.contains(3) == false)
        #expect(desk.rules.progress.map(\.peer) == [2, 3], "its stream stays")
        Self.settle(desk, 2)
        let last = desk.state.log.last.index
        let progress = desk.rules.progress[1]
        let (_, acts) = desk.step([
            Leaders.accepted(3, last, sequence: progress.inflight.last?.sequence ?? 0)
        ])
        #expect(
            acts.contains(
                .heartbeat(
                    3,
                    HeartbeatRequest(
                        term: 3, leader: 1, stream: Leaders.stream(3), round: 0, commit: last, leaderCommit: last))))
        desk.now += .ms(100)
        #expect(desk.step([.tick]).acts.contains(.setStreams(to: [2])) && desk.rules.progress.map(\.peer) == [2])
    }

    @Test("R48: a removed member that is silent keeps its stream for one election timeout and delays nobody")
    func departsInSilence() {
        let desk = Self.leader()
        let caller = Caller()
        desk.step([Self.change(.remove(3), caller)])
        Self.settle(desk, 2)
        Self.settle(desk, 2)
        #expect(caller.answerCount == 1 && desk.rules.progress.map(\.peer) == [2, 3])
        for _ in 0..<21 {
            desk.now += .ms(100)
            Self.hold(2, desk)
            desk.step([.tick])
        }
        #expect(desk.rules.progress.map(\.peer) == [2])
    }

    @Test("R19: a member that is removed and added again counts as a new incarnation with a new stream")
    func removedAndAddedAgain() {
        let desk = Self.leader(learners: [4])
        Self.meet(4, desk)
        Self.settle(desk, 2, 4)
        desk.step([Self.change(.remove(4), Caller())])
        Self.settle(desk, 2)
        #expect(Self.configurations(desk)?.removed == [.init(id: 4, incarnation: Self.lifetime(4))])
        let (_, acts) = desk.step([Self.change(.add(4, address: "d:2"), Caller())])
        #expect(acts.filter { $0.kind == "set streams" } == [.setStreams(to: [2, 3]), .setStreams(to: [2, 3, 4])])
        Self.settle(desk, 2)
        desk.step([Leaders.accepted(4, desk.state.log.last.index, stream: Leaders.stream(4))])
        #expect(desk.rules.progress[2].matchIndex == 0 && desk.rules.progress[2].facts.incarnation == nil)
        Self.meet(4, desk, lifetime: Incarnation(rawValue: 999), stream: StreamID(99))
        #expect(Self.configurations(desk)?.member(4)?.incarnation == Incarnation(rawValue: 999))
    }

    // MARK: Joint configurations

    @Test("M7: a new leader ends an inherited joint configuration once an entry of its own term is committed")
    func finishesJoint() {
        let desk = Self.leader(voters: [1, 2, 3], nextVoters: [2, 3, 4], isSettled: false)
        #expect(Self.configurations(desk)?.isJoint == true)
        Self.settle(desk, 2)
        #expect(Self.configurations(desk)?.isJoint == true, "one voter is no majority of {2, 3, 4}")
        Self.settle(desk, 2, 4)
        #expect(Self.configurations(desk)?.voterSets == [[2, 3, 4]])
    }

    @Test("A joint configuration is not ended before it is committed (I12)")
    func jointFirst() {
        let desk = Self.leader()
        desk.step([Self.change(.remove(3), Caller())])
        desk.step([.durable(desk.lastWrite!)])
        desk.step([.tick])
        #expect(Self.configurations(desk)?.isJoint == true && desk.state.log.last.index == 4)
    }

    @Test("A voter change in progress can be reverted, and its caller is told")
    func takenBack() {
        let desk = Self.leader()
        let (first, second) = (Caller(), Caller())
        desk.step([Self.change(.remove(3), first)])
        desk.step([Self.change(.redirect(to: [1, 2, 3]), second)])
        #expect(first.error?.code == .changeRedirected && second.answerCount == 0)
        Self.settle(desk, 2, 3)
        Self.settle(desk, 2, 3)
        #expect(Self.configurations(desk)?.voterSets == [[1, 2, 3]] && second.error == nil && second.answerCount == 1)
        #expect(Self.configurations(desk)?.removed.isEmpty == true)
    }

    @Test("When the leader steps down, callers of a pending change learn that it may still happen")
    func deposed() {
        let desk = Self.leader()
        let caller = Caller()
        desk.step([Self.change(.remove(3), caller)])
        desk.step([.overslept(.seconds(9))])
        #expect(caller.error?.code == .outcomeUnknown && caller.error?.outcome == .unknown)
    }

    @Test("A cluster grows from a sole voter and shrinks back, after which that voter commits alone again (M11)")
    func soleVoter() {
        let desk = Self.leader(voters: [1], learners: [2])
        Self.meet(2, desk)
        Self.settle(desk, 2)
        desk.step([Self.change(.promote(2), Caller())])
        Self.settle(desk, 2)
        Self.settle(desk, 2)
        #expect(Self.configurations(desk)?.voterSets == [[1, 2]] && desk.isConfigurationCommitted)
        let caller = Caller()
        desk.step([Self.change(.remove(2), caller)])
        desk.step([.durable(desk.lastWrite!)])
        #expect(Self.configurations(desk)?.isJoint == true, "both sets")
        Self.hold(2, desk)
        #expect(Self.configurations(desk)?.voterSets == [[1]])
        desk.step([.durable(desk.lastWrite!)])
        #expect(caller.answerCount == 1 && desk.isConfigurationCommitted)
    }
}
