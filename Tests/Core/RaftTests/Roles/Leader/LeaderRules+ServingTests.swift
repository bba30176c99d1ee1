import Testing

@testable import Raft

@Suite("A member has caught up when it can serve")
struct ServingTests {
    typealias Leaders = LeaderRulesTests
    typealias Members = LeaderRulesMembershipTests

    /// A leader whose peers store and apply everything at once, unless a test holds them back.
    private final class Group {
        let desk: Desk<LeaderRules>
        /// The last entry that these peers apply.
        var stuck: [NodeID: LogIndex] = [:]
        /// Peers that answer heartbeats, but whose acknowledgements are still on their way.
        var distant: Set<NodeID> = []
        var silent: Set<NodeID> = []
        var older: Set<NodeID> = []
        var witnesses: Set<NodeID> = []
        var leaderApplies = true
        private(set) var askedToCampaign: [NodeID] = []

        /// - Parameter unheard: Learners that the leader, which was just elected, has not reached yet.
        init(unheard: [NodeID]) {
            desk = Members.leader(learners: unheard)
            silent = Set(unheard)
            for peer in [2, 3] as [NodeID] { connect(peer) }
            pass(.ms(100))
        }

        init(learners: [NodeID] = [], configure: (inout Configuration) -> Void = { _ in }) {
            desk = Members.leader(learners: learners) {
                $0.steadyInterval = .seconds(2)
                $0.preferenceInterval = .seconds(2)
                configure(&$0)
            }
            for peer in [2, 3] + learners { connect(peer) }
            pass(.ms(1500))
        }

        var last: LogIndex { desk.state.log.last.index }
        var voters: [NodeID]? { desk.state.membership.current?.voters }
        var target: NodeID? { desk.rules.transfer?.target }
        var isResting: Bool { desk.state.isResting }

        func lag(_ peer: NodeID) -> ServingLag? {
            desk.rules.position(of: peer).flatMap { desk.rules.servingLag(of: desk.rules.progress[$0], desk.state) }
        }

        func step(_ messages: Message...) {
            for case .timeoutNow(let peer, _) in desk.step(messages).acts { askedToCampaign.append(peer) }
        }

        func connect(_ peer: NodeID) {
            step(.streamStarted(peer, Leaders.stream(peer), incarnation: Members.lifetime(peer)))
        }

        func acknowledge(_ peer: NodeID) {
            guard let append = desk.rules.progress.first(where: { $0.peer == peer })?.inflight.last else { return }
            step(Leaders.accepted(peer, last, sequence: append.sequence))
        }

        func report(_ peer: NodeID) {
            var reply = HeartbeatReply(
                term: 3, stream: Leaders.stream(peer), round: desk.rules.reads.round, isRejected: false)
            reply.isWitness = witnesses.contains(peer)
            let stored = desk.rules.progress.first { $0.peer == peer }?.matchIndex ?? 0
            if !older.contains(peer) { reply.lastApplied = stuck[peer] ?? min(stored, desk.commitIndex) }
            step(.reply(.heartbeat(reply), from: peer))
        }

        /// Every peer answers, without any time passing.
        func answer() {
            if let write = desk.lastWrite { step(.durable(write)) }
            let peers = desk.rules.progress.map(\.peer).filter { !silent.contains($0) }
            for peer in peers where !distant.contains(peer) { acknowledge(peer) }
            if leaderApplies { step(.applied(through: desk.state.applyOrdered)) }
            for peer in peers { report(peer) }
        }

        func pass(_ duration: Duration, eachHeartbeat: () -> Void = {}) {
            let end = desk.now + duration
            while desk.now < end {
                desk.now += desk.state.settings.heartbeatInterval
                eachHeartbeat()
                step(.tick)
                answer()
            }
        }

        /// The state machines of these peers stop before one more command, which their logs hold.
        func stall(_ peers: NodeID...) {
            for peer in peers { stuck[peer] = last }
            step(.command("slow"))
            pass(.ms(1500))
        }

        func ask(_ request: MembershipRequest, isBlocking: Bool = false, timeout: Duration? = nil) -> Caller {
            let caller = Caller()
            step(Members.change(request, caller, isBlocking: isBlocking, timeout: timeout))
            return caller
        }

        func transfer(to peer: NodeID?) -> Caller {
            let caller = Caller()
            step(.transfer(to: peer, caller.completion))
            return caller
        }
    }

    // MARK: The rule

    @Test("A follower reports what it has applied, not what it has stored")
    func reports() {
        let desk = Desk(FollowerRules(), term: 2, log: [1, 2, 2], commit: 1)
        desk.begin()
        var heartbeat = FollowingTests.beat()
        heartbeat.commit = 3
        desk.step([desk.request(.heartbeat(heartbeat))])
        var reported: [LogIndex?] = []
        for case .reply(let answer) in desk.effects {
            if case .heartbeat(let reply) = answer.reply { reported.append(reply.lastApplied) }
        }
        #expect(reported == [1])
    }

    @Test("A complete log is not enough, however few entries are left to apply")
    func slowMachine() {
        let group = Group()
        group.stall(2)
        #expect(group.lag(2) == .state(lastApplied: group.last.previous) && group.lag(3) == nil)
        group.stuck = [:]
        group.report(2)
        #expect(group.lag(2) == nil)
    }

    @Test("A member that has stored a snapshot can serve only when it has restored it, even if it was just up to date")
    func restoring() {
        let group = Group()
        let before = group.last
        group.step(.command("a"))
        group.stuck[2] = before
        group.distant = [2]
        group.answer()
        #expect(group.lag(2) == nil)
        let reply = SnapshotReply(
            term: 3, stream: Leaders.stream(2), snapshot: manifest(group.last, 3).id,
            outcome: .installed(through: group.last))
        group.step(.reply(.snapshot(reply), from: 2))
        #expect(group.lag(2) == .state(lastApplied: before))
    }

    @Test("What a member has applied before its restart does not count")
    func restarted() {
        let group = Group()
        group.connect(2)
        group.acknowledge(2)
        #expect(group.lag(2) == .unknown)
        group.stuck[2] = 0
        group.report(2)
        #expect(group.lag(2) == .state(lastApplied: 0))
    }

    @Test("Under load, a member that is always thousands of entries behind can serve")
    func busy() {
        let group = Group()
        var ends = [LogIndex](repeating: group.last, count: 5)
        group.pass(.seconds(2)) {
            group.desk.step((0..<400).map { _ in .command("a") })
            ends.append(group.last)
            group.stuck[2] = ends.removeFirst()
            #expect(group.lag(2) == nil)
        }
    }

    @Test("A leader that was just elected expects only what it had applied at its election")
    func youngLeader() {
        let desk = Leaders.leader()
        desk.now += desk.state.settings.heartbeatInterval
        var reply = HeartbeatReply(term: 3, stream: Leaders.stream(2), round: 0, isRejected: false)
        reply.lastApplied = 0
        desk.step([.tick, .reply(.heartbeat(reply), from: 2)])
        let lag = desk.rules.servingLag(of: desk.rules.progress[0], desk.state)
        #expect(lag == nil)
    }

    @Test("A member can serve if the leader's own state machine is no further")
    func allSlow() {
        let group = Group()
        group.leaderApplies = false
        group.stall(2, 3)
        #expect(group.lag(2) == nil)
    }

    @Test("For a witness and for an older release only the log counts")
    func withoutReport() {
        let group = Group()
        group.older = [2]
        group.witnesses = [3]
        group.stall(2, 3)
        #expect(group.lag(2) == nil && group.lag(3) == nil)
    }

    // MARK: Adding and promoting

    @Test("A blocking add waits through a long restore, and until the member has applied its admission")
    func blockingAdd() {
        let group = Group()
        let before = group.last
        let caller = group.ask(.add(4, address: "d:1"), isBlocking: true, timeout: .seconds(20))
        group.stuck[4] = 0
        group.connect(4)
        group.pass(.ms(300))
        group.stuck[4] = before
        group.report(4)
        #expect(group.lag(4) == nil && caller.answerCount == 0)
        group.pass(.seconds(12))
        #expect(caller.answerCount == 0)
        group.stuck = [:]
        group.answer()
        #expect(caller.answerCount == 1 && caller.error == nil)
    }

    @Test("A learner whose state is behind is promoted neither on request nor automatically")
    func promotion() {
        let group = Group(learners: [4])
        group.stall(4)
        let caller = group.ask(.promote(4))
        group.pass(.seconds(1))
        #expect(caller.error?.code == .learnerLags && caller.error?.outcome == .nothingHappened)
        _ = group.ask(.promoteWhenReady(4, true))
        group.pass(.seconds(4))
        #expect(group.voters == [1, 2, 3])
        group.stuck = [:]
        group.pass(.seconds(3))
        #expect(group.voters == [1, 2, 3, 4])
    }

    /// Node 4 has not yet acknowledged the entries that add node 5, whose blocking add has just returned.
    private func grown(configure: (inout Configuration) -> Void = { _ in }) -> Group {
        let group = Group(learners: [4], configure: configure)
        group.distant = [4]
        let added = group.ask(.add(5, address: "e:1"), isBlocking: true)
        group.connect(5)
        for _ in 0..<3 { group.answer() }
        #expect(added.answerCount == 1 && added.error == nil)
        return group
    }

    private let five = MembershipRequest.replaceVoters([1, 2, 3, 4, 5], keepingOthers: false)

    @Test("A change of voters after blocking adds waits for a learner that is a round trip behind")
    func growing() {
        let group = grown()
        let caller = group.ask(five)
        group.pass(.ms(300)) { group.step(.command("a")) }
        #expect(caller.answerCount == 0 && group.voters == [1, 2, 3])
        group.distant = []
        group.pass(.ms(300))
        #expect(caller.answerCount == 1 && caller.error == nil && group.voters == [1, 2, 3, 4, 5])
    }

    @Test("A new leader waits for a learner's first answer")
    func newLeader() {
        let group = Group(unheard: [4])
        let caller = group.ask(.promote(4))
        #expect(caller.answerCount == 0)
        group.silent = []
        group.connect(4)
        group.pass(.ms(600))
        #expect(caller.answerCount == 1 && caller.error == nil && group.voters == [1, 2, 3, 4])
    }

    @Test("That wait ends if the learner falls silent, stores nothing, or the caller's timeout is over")
    func waitEnds() {
        for (isSilent, timeout) in [(true, nil), (false, nil), (false, .ms(200))] as [(Bool, Duration?)] {
            let group = grown()
            if isSilent { group.silent = [4] }
            let caller = group.ask(five, timeout: timeout)
            group.pass(timeout ?? .seconds(1))
            #expect(caller.error?.code == .learnerLags && caller.answerCount == 1)
            group.silent = []
            group.distant = []
            group.pass(.ms(300))
            #expect(group.voters == [1, 2, 3])
        }
    }

    @Test("A change of voters is refused at once for a learner that is silent, or far behind with its log")
    func refusedAtOnce() {
        let silent = grown()
        silent.silent = [4]
        silent.pass(.seconds(1))
        #expect(silent.ask(five).error?.code == .learnerLags)

        let far = grown { $0.maximumReplicationLag = 1 }
        far.pass(.ms(1500))
        #expect(far.ask(five).error?.code == .learnerLags)
    }

    // MARK: Handovers

    @Test("A requested transfer to a member whose state is behind is refused, and writes continue meanwhile")
    func transferRefused() {
        let group = Group()
        group.stall(2)
        let caller = group.transfer(to: 2)
        let before = group.last
        group.step(.command("a"))
        #expect(group.last == before.next && group.target == nil)
        #expect(group.transfer(to: 3).error?.code == .transferInProgress)
        group.pass(.seconds(1))
        #expect(caller.error?.code == .targetLags && group.askedToCampaign.isEmpty)
        _ = group.transfer(to: nil)
        #expect(group.askedToCampaign == [3])
    }

    @Test("A requested transfer begins when the next report shows that its target has caught up", arguments: [2, nil])
    func transferWaits(target: NodeID?) {
        let group = Group()
        group.stall(2, 3)
        let caller = group.transfer(to: target)
        group.stuck[2] = nil
        group.report(2)
        #expect(caller.answerCount == 0 && group.askedToCampaign == [2])
    }

    @Test("A transfer that waits fails when the leader steps down")
    func transferEnds() {
        let group = Group()
        group.stall(2)
        let caller = group.transfer(to: 2)
        group.step(.overslept(.seconds(9)))
        #expect(caller.error?.code == .notLeader)
    }

    @Test("A target that turns out to replay its log is not asked to campaign, and a stop chooses another")
    func replayingTarget() {
        let group = Group()
        group.connect(2)
        let caller = group.transfer(to: 2)
        group.stuck[2] = 0
        group.report(2)
        group.acknowledge(2)
        #expect(group.target == 2 && group.askedToCampaign.isEmpty)
        group.step(.stop(Caller().completion))
        #expect(caller.error?.code == .transferTimedOut && group.askedToCampaign == [3])
    }

    @Test("The request to campaign is not repeated to a target that has restarted and replays its log")
    func restartedTarget() {
        let group = Group()
        let caller = group.transfer(to: 2)
        #expect(group.askedToCampaign == [2])
        group.connect(2)
        group.stuck[2] = 0
        group.pass(.ms(1500))
        #expect(caller.error?.code == .transferTimedOut && group.askedToCampaign == [2])
    }

    @Test("A preferred member gets the leadership only when it can serve")
    func preference() {
        let group = Group()
        group.stall(2)
        _ = group.ask(.prefer(2, .preferred))
        group.pass(.seconds(5))
        #expect(group.askedToCampaign.isEmpty)
        group.stuck = [:]
        group.pass(.ms(2500))
        #expect(group.askedToCampaign.first == 2)
    }

    @Test(
        "A leader that stops or is removed chooses a voter that can serve, or else the one that has applied the most",
        arguments: [false, true], [2, 3] as [NodeID])
    func leaving(isRemoved: Bool, best: NodeID) {
        for canServe in [true, false] {
            let group = Group { $0.preferenceInterval = .seconds(60) }
            let other: NodeID = best == 2 ? 3 : 2
            _ = group.ask(.prefer(other, .preferred))
            group.stall(other)
            if !canServe { group.stall(best) }
            if isRemoved {
                _ = group.ask(.remove(1))
                group.pass(.ms(300))
            } else {
                group.step(.stop(Caller().completion))
            }
            #expect(group.askedToCampaign.first == best)
        }
    }

    @Test("A stopping leader prefers a voter that is known to serve to one that has just connected")
    func justConnected() {
        let group = Group()
        _ = group.ask(.prefer(2, .preferred))
        group.answer()
        group.connect(2)
        group.step(.stop(Caller().completion))
        #expect(group.target == 3)
    }

    // MARK: On a host

    @Test("A group rests only when its members have applied everything, because no report comes after that")
    func resting() {
        let group = Group {
            $0.environment.share = HostShare(MemoryBudget(byteCount: 1 << 20), rests: true, noticeDelay: .ms(25))
        }
        #expect(group.isResting)
        group.stall(2)
        #expect(!group.isResting && group.lag(2) != nil)
        group.stuck = [:]
        group.pass(.ms(500))
        #expect(group.isResting && group.desk.rules.progress.allSatisfy { $0.contact.steadySince != nil })
    }
}
