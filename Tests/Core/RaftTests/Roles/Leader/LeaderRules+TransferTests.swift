import Testing

@testable import Raft

@Suite("Leadership transfer")
struct LeaderRulesTransferTests {
    typealias LeaderDesk = Desk<LeaderRules>
    typealias Leaders = LeaderRulesTests

    /// Voters 1, 2 and 3 and learner 4, with these preferences. Node 1 leads term 3, and its log ends at index 3.
    static func leader(
        _ preferences: [NodeID: LeadershipPreference] = [:], open: [NodeID] = [2, 3, 4], isSettled: Bool = true,
        configure: (inout Configuration) -> Void = { _ in }
    ) throws -> LeaderDesk {
        let members = (1...4).map { number -> ClusterConfiguration.Member in
            let id = NodeID(UInt64(number))
            return .init(id: id, address: "node-\(id)", preference: preferences[id] ?? .ordinary)
        }
        let desk = Desk(
            LeaderRules(), term: 3, vote: 1, log: [1, 2],
            configuration: try ClusterConfiguration(voterSets: [[1, 2, 3]], members: members),
            configure: {
                $0.steadyInterval = .seconds(2)
                $0.preferenceInterval = .seconds(5)
                configure(&$0)
            })
        desk.begin()
        desk.step([.durable(desk.lastWrite!)])
        desk.step(open.map { .streamStarted($0, Leaders.stream($0)) })
        if isSettled {
            for peer in open { desk.step([Leaders.accepted(peer, 3), Leaders.beats(peer, round: 0)]) }
            desk.step([.applied(through: 3)])
        }
        return desk
    }

    /// Lets time pass, one heartbeat interval after another; these peers answer each heartbeat. Returns all effects.
    @discardableResult
    static func pass(_ duration: Duration, _ desk: LeaderDesk, answering peers: [NodeID] = [2, 3, 4]) -> [Act] {
        var acts: [Act] = []
        let end = desk.now + duration
        while desk.now < end {
            desk.now += desk.state.settings.heartbeatInterval
            acts += desk.step(peers.map { Leaders.beats($0, round: 0) } + [.tick]).acts
        }
        return acts
    }

    static func vote(by candidate: NodeID = 2, _ term: Term = 4) -> PeerRequest {
        .vote(
            VoteRequest(
                phase: .vote, term: term, candidate: candidate, lastLog: LogID(3, 3), round: 5, isTransfer: true))
    }

    static func order(_ target: NodeID, last: LogID = LogID(3, 3), isRequested: Bool = false) -> Act {
        var request = TimeoutNowRequest(term: 3, leader: 1, lastLog: last)
        request.isRequested = isRequested
        return .timeoutNow(target, request)
    }

    // MARK: On request

    @Test(
        "The order to campaign follows the last entry at once; until the transfer ends, proposals are refused and reads wait"
    )
    func transfer() {
        let desk = Leaders.leader()
        let caller = Caller()
        desk.step([.command("a")])
        desk.expect(
            .transfer(to: 2, caller.completion), .stay,
            [.note(.info), Self.order(2, last: LogID(4, 3), isRequested: true)])
        #expect(!desk.rules.mayConfirmReads && desk.rules.lease.isOver)
        desk.expect(.command("b"), .stay, [.fail(1, .notLeader)])
        desk.expect(.read(PendingCall()))
        desk.expect(.transfer(to: 3, Caller().completion), .stay, [.fail(1, .transferInProgress)])
        let (transition, acts) = desk.step([desk.request(Self.vote())])
        #expect(transition == .handOver(.follower))
        #expect(
            acts == [
                .write([.hardState(HardState(currentTerm: 4))]), .setStreams(to: []), .fail(1, .notLeader), .succeed,
            ], "the caller of the command waits for the successor to commit it")
        #expect(caller.answerCount == 1 && caller.error == nil)
    }

    @Test("A target whose log is still being compared gets the order only when it holds everything")
    func comparing() throws {
        let desk = try Self.leader(isSettled: false)
        desk.expect(.transfer(to: 2, Caller().completion), .stay, [.note(.info)])
        #expect(!desk.rules.lease.isOver)
        #expect(desk.step([Leaders.accepted(2, 3)]).acts.contains(Self.order(2, isRequested: true)))
    }

    @Test("A transfer that fails is given up after an election timeout, and reads continue")
    func transferFails() throws {
        let desk = try Self.leader()
        let caller = Caller()
        desk.step([.transfer(to: 2, caller.completion), .read(PendingCall())])
        #expect(desk.rules.transfer?.isSent == true)
        let acts = Self.pass(.ms(900), desk)
        #expect(acts.contains(Self.order(2, isRequested: true)), "the order may have been lost, so it is repeated")
        let end = desk.step([Leaders.beats(2, round: 0)]).acts
        #expect(end.isEmpty, "the read still waits")
        desk.now += .ms(100)
        let (transition, failed) = desk.step([.tick])
        #expect(transition == .stay)
        #expect(failed.prefix(2) == [.note(.warning), .fail(1, .transferTimedOut)])
        #expect(desk.rules.transfer == nil)
        #expect(
            caller.error?.message
                == "node 2 was asked to start an election but did not win in time; node 1 remains the leader")
        #expect(desk.rules.mayConfirmReads && desk.rules.lease.isOver, "the order may still arrive")
        let (_, served) = desk.step([Leaders.beats(2, round: desk.rules.reads.round)])
        #expect(served == [.serveReads(1, at: 3)])
        #expect(desk.step([.command("x")]).acts.contains { $0.kind == "write(append)" })
    }

    @Test("A target that does not catch up in time is never told to campaign, so the lease stays valid")
    func tooSlow() throws {
        let desk = try Self.leader(isSettled: false)
        let caller = Caller()
        desk.step([.transfer(to: 2, caller.completion)])
        Self.pass(.ms(1000), desk)
        #expect(caller.error?.code == .transferTimedOut)
        #expect(caller.error?.message.contains("did not catch up in time; it is 3 entries behind") == true)
        #expect(!desk.rules.lease.isOver)
    }

    @Test("A transfer that cannot be tried is refused with its own error and changes nothing")
    func refusals() throws {
        func refusal(_ desk: LeaderDesk, _ target: NodeID?) -> RaftError.Code? {
            let caller = Caller()
            let acts = desk.step([.transfer(to: target, caller.completion)]).acts
            #expect(acts.count == 1 && desk.rules.transfer == nil)
            return caller.error?.code
        }
        let desk = try Self.leader([3: .never], open: [2, 3, 4])
        #expect(refusal(desk, 1) == .alreadyLeader)
        #expect(refusal(desk, 9) == .unknownNode)
        #expect(refusal(desk, 4) == .notAVoter)
        #expect(refusal(desk, 3) == .mayNotLead)
        desk.step([.streamEnded(2, Leaders.stream(2), reason: "its link broke")])
        #expect(refusal(desk, 2) == .targetSilent)
        #expect(refusal(desk, nil) == .noSuccessor, "node 3 must not lead, and node 2 is away")

        let silent = try Self.leader()
        Self.pass(.ms(1000), silent, answering: [3])
        #expect(refusal(silent, 2) == .targetSilent)

        let far = try Self.leader(configure: { $0.maximumReplicationLag = 1 })
        far.step([.command("a"), .command("b")])
        #expect(refusal(far, 2) == .targetLags)
        far.step([Leaders.accepted(2, 4)])
        far.expect(
            .transfer(to: 2, Caller().completion), .stay,
            [.note(.info), Self.order(2, last: LogID(5, 3), isRequested: true)])

        let joint = Leaders.leader(nextVoters: [1, 2], isSettled: false)
        #expect(refusal(joint, 2) == .changeInProgress)
    }

    @Test("A transfer fails if leadership is lost for another reason")
    func lostMeanwhile() throws {
        let desk = try Self.leader(isSettled: false)
        let caller = Caller()
        desk.step([.transfer(to: 2, caller.completion)])
        desk.step([.overslept(.seconds(9))])
        #expect(caller.error?.code == .transferFailed && caller.error?.outcome == .nothingHappened)
        let told = try Self.leader()
        let other = Caller()
        told.step([.transfer(to: 2, other.completion)])
        told.step([.overslept(.seconds(9))])
        #expect(other.error?.code == .transferFailed && other.error?.outcome == .unknown)
    }

    @Test(
        "Without a target it goes to a preferred voter or the one with the longest log, never to a barred one")
    func fittest() throws {
        func target(_ preferences: [NodeID: LeadershipPreference], ahead: NodeID) throws -> NodeID? {
            let desk = try Self.leader(preferences)
            desk.step([.command("a")])
            desk.step([Leaders.accepted(ahead, 4), Leaders.accepted(4, 4)])
            desk.step([.transfer(to: nil, Caller().completion)])
            return desk.rules.transfer?.target
        }
        #expect(try target([:], ahead: 3) == 3)
        #expect(try target([:], ahead: 2) == 2)
        #expect(try target([2: .preferred], ahead: 3) == 2)
        #expect(try target([3: .never], ahead: 3) == 2)
    }

    // MARK: Preferences

    @Test("A leader that should never lead hands over as soon as another voter has caught up, and retries later")
    func neverLeads() throws {
        let desk = try Self.leader([1: .never], isSettled: false)
        #expect(!Self.pass(.seconds(1), desk, answering: []).contains { $0.kind == "timeout-now" })
        let own = try Self.leader([1: .never, 2: .never])
        let acts = Self.pass(.ms(200), own)
        #expect(acts.contains(Self.order(3)) && !acts.contains(Self.order(2)))
        #expect(own.rules.transfer?.cause.criterion == .permission)
        Self.pass(.seconds(1), own)
        #expect(own.rules.transfer == nil)
        #expect(!Self.pass(.seconds(5), own).contains(Self.order(3)), "three election timeouts")
        #expect(Self.pass(.seconds(1), own).contains(Self.order(3)))
    }

    @Test(
        "Leadership moves to a preferred member once both that member and this leader have been steady for long"
    )
    func prefers() throws {
        let desk = try Self.leader([3: .preferred])
        #expect(!Self.pass(.seconds(4), desk).contains(Self.order(3)))
        #expect(Self.pass(.ms(1100), desk).contains(Self.order(3)))
        Self.pass(.seconds(1), desk)
        #expect(desk.rules.transfer == nil, "the transfer failed")
        #expect(!Self.pass(.seconds(4), desk).contains(Self.order(3)))
        #expect(Self.pass(.seconds(1), desk).contains(Self.order(3)))

        let shaky = try Self.leader([3: .preferred])
        Self.pass(.seconds(4), shaky)
        shaky.step([.streamEnded(3, Leaders.stream(3), reason: "its link broke")])
        shaky.step([.streamStarted(3, StreamID(99))])
        let sequence = shaky.rules.progress.first { $0.peer == 3 }?.inflight.last?.sequence ?? 0
        shaky.step([Leaders.accepted(3, 3, stream: StreamID(99), sequence: sequence)])
        func pass(_ duration: Duration) -> Bool {
            let end = shaky.now + duration
            var isTold = false
            while shaky.now < end {
                shaky.now += .ms(100)
                let beats = [Leaders.beats(2, round: 0), Leaders.beats(3, round: 0, stream: StreamID(99)), .tick]
                isTold = shaky.step(beats).acts.contains(Self.order(3)) || isTold
            }
            return isTold
        }
        #expect(!pass(.seconds(2)))
        #expect(pass(.ms(200)), "steady for two seconds again")
    }

    @Test("Leadership does not move between members with the same preference")
    func staysPut() throws {
        for preference in [LeadershipPreference.preferred, .ordinary] {
            let desk = try Self.leader([1: preference, 2: preference, 3: .ordinary])
            #expect(!Self.pass(.seconds(60), desk).contains { $0.kind == "timeout-now" })
        }
    }

    @Test("A stopping leader chooses a member that should never lead only if there is no other")
    func stopsWithNever() throws {
        let desk = try Self.leader([2: .never])
        desk.step([.stop(Caller().completion)])
        #expect(desk.rules.transfer?.target == 3)
        let last = try Self.leader([2: .never, 3: .never])
        last.step([.stop(Caller().completion)])
        #expect(last.rules.transfer != nil)
    }

    // MARK: Stopping

    @Test("A leader that is asked to stop transfers leadership first; without a caller or a successor it just stops")
    func stops() {
        let desk = Leaders.leader()
        let caller = Caller()
        let (transition, acts) = desk.step([.stop(caller.completion)])
        #expect(transition == .stay)
        #expect(acts.map(\.kind) == ["info", "timeout-now"])
        #expect(desk.step([.stop(caller.completion)]).transition == .stay)
        #expect(desk.state.stopRequests.count == 2, "both are answered")
        desk.now += .ms(1000)
        #expect(desk.step([Leaders.beats(2, round: 0), .tick]).transition == .become(.stopped(nil)))

        #expect(Leaders.leader().step([.stop(nil)]).transition == .become(.stopped(nil)))
        #expect(Leaders.leader(open: []).step([.stop(caller.completion)]).transition == .become(.stopped(nil)))
    }

    // MARK: A full disk

    /// A heartbeat reply from a node that reports whether its disk is full.
    static func beats(_ peer: NodeID, isFull: Bool) -> Message {
        .reply(
            .heartbeat(
                HeartbeatReply(term: 3, stream: Leaders.stream(peer), round: 0, isRejected: false, isFull: isFull)),
            from: peer)
    }
    static let shortage = Message.logRoom(RaftError(.outOfSpace, "no room for segment 7"))

    @Test(
        "A leader with a full disk transfers leadership to a voter with free space, even to one that should never lead"
    )
    func full() throws {
        let desk = try Self.leader([2: .preferred, 3: .never])
        desk.step([Self.beats(2, isFull: true), Self.beats(3, isFull: false), Self.shortage])
        desk.now += desk.state.settings.heartbeatInterval
        let acts = desk.step([.tick]).acts
        #expect(acts.contains(Self.order(3)))
        #expect(desk.rules.transfer?.cause == .outranked(.health, .full))
    }

    @Test("A leader with a full disk stays if no voter has free space, and accepts commands again once it has")
    func allFull() throws {
        let desk = try Self.leader()
        desk.step([Self.beats(2, isFull: true), Self.beats(3, isFull: true), Self.shortage])
        for _ in 0..<50 {
            desk.now += desk.state.settings.heartbeatInterval
            desk.step([Self.beats(2, isFull: true), Self.beats(3, isFull: true), .tick])
            #expect(desk.rules.transfer == nil)
        }
        desk.step([.logRoom(nil)])
        #expect(desk.step([.command("x")]).acts.contains { $0.kind == "write(append)" })
    }

    @Test("A full leader tells clients to give up only if all voters are full, and never for a removal")
    func finalRefusal() throws {
        let desk = try Self.leader { $0.environment.mayFreeSpace = { $0.first == 0 } }
        func isFinal(_ command: UInt8 = 1) -> Bool {
            let proposal = Proposal(payload: [command], call: PendingCall())
            return desk.rules.lackOfRoom(for: proposal, desk.state)?.isQuorumFull == true
        }
        desk.step([Self.beats(2, isFull: true), Self.beats(3, isFull: false), Self.shortage])
        #expect(!isFinal())
        desk.step([Self.beats(3, isFull: true)])
        #expect(isFinal())
        #expect(!isFinal(0))
    }

    @Test("A leader with room refuses writes while full followers leave it no quorum")
    func fullFollowers() throws {
        let desk = try Self.leader()
        func takesWrite() -> Bool { desk.step([.command("x")]).acts.contains { $0.kind == "write(append)" } }
        desk.step([Self.beats(2, isFull: true), Self.beats(3, isFull: false)])
        #expect(takesWrite())
        func isRefused() -> Bool {
            let proposal = Proposal(payload: [1], call: PendingCall())
            return desk.rules.lackOfRoom(for: proposal, desk.state)?.isQuorumFull == true
        }
        #expect(!isRefused())
        desk.step([Self.beats(3, isFull: true)])
        #expect(isRefused() && !takesWrite())
        desk.step([Self.beats(2, isFull: false)])
        #expect(!isRefused())
    }

    @Test("A silent voter only delays the refusal of writes", arguments: [false, true])
    func silentVoter(isLeaderFull: Bool) throws {
        let desk = try Self.leader()
        desk.step([isLeaderFull ? Self.shortage : .command("x")])
        if let write = desk.lastWrite { desk.step([.durable(write)]) }
        func refusal(after duration: Duration) -> RaftError? {
            desk.now += duration
            desk.step([Self.beats(2, isFull: true)])
            return desk.rules.lackOfRoom(for: Proposal(payload: [1], call: PendingCall()), desk.state)
        }
        #expect(refusal(after: .seconds(1))?.isQuorumFull != true)
        let late = try #require(refusal(after: .seconds(2)))
        #expect(late.isQuorumFull)
        #expect(late.message.contains("the nodes [3] do not answer"))
    }

    @Test("A request that names no target does not choose a full voter")
    func toAnyFull() throws {
        let desk = try Self.leader()
        let caller = Caller()
        desk.step([Self.beats(2, isFull: true), Self.beats(3, isFull: true), .transfer(to: nil, caller.completion)])
        #expect(caller.error?.code == .noSuccessor)
    }

    @Test("A stopping leader prefers a successor near a quorum", arguments: [2, 3] as [NodeID])
    func nearSuccessor(near: NodeID) throws {
        let desk = try Self.leader()
        for peer: NodeID in [2, 3] {
            var reply = HeartbeatReply(term: 3, stream: Leaders.stream(peer), round: 0, isRejected: false)
            reply.missingPeers = []
            reply.roundTrips = [1: .ms(peer == near ? 10 : 60), peer == 2 ? 3 : 2: .ms(80)]
            desk.step([.reply(.heartbeat(reply), from: peer)])
        }
        #expect(desk.step([.stop(Caller().completion)]).acts.contains(Self.order(near)))
    }

    @Test("Leadership is not transferred to a member with a full disk, by preference or on request")
    func toFull() throws {
        let desk = try Self.leader([1: .never, 2: .preferred])
        for _ in 0..<100 {
            desk.now += desk.state.settings.heartbeatInterval
            desk.step([Self.beats(2, isFull: true), Self.beats(3, isFull: true), .tick])
            #expect(desk.rules.transfer == nil)
        }
        let caller = Caller()
        desk.step([.transfer(to: 2, caller.completion)])
        #expect(caller.error?.code == .outOfSpace)
        desk.step([Self.beats(3, isFull: false)])
        desk.now += desk.state.settings.heartbeatInterval
        desk.step([.tick])
        #expect(desk.rules.transfer?.target == 3)
    }
}
