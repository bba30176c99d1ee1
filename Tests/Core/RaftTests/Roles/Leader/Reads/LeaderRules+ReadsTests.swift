import Testing

@testable import Raft

@Suite("A leader's lease")
struct LeaderRulesReadsTests {
    typealias Leaders = LeaderRulesTests

    /// A leader of term 3 with a lease window of one second. At a clock drift of 200 000 ppm the lease lasts two thirds
    /// of that.
    func leader(
        voters: [NodeID] = [1, 2, 3], nextVoters: [NodeID]? = nil, open: [NodeID] = [2, 3],
        window: Duration? = .seconds(1)
    ) throws -> Desk<LeaderRules> {
        let ids = Set(voters + (nextVoters ?? [])).sorted()
        let configuration = try ClusterConfiguration(
            voterSets: [voters] + (nextVoters.map { [$0] } ?? []),
            members: ids.map { .init(id: $0, address: "node-\($0)") }, leaseWindow: window)
        let desk = Desk(LeaderRules(), term: 3, vote: 1, log: [1, 2], configuration: configuration) {
            $0.maximumClockDrift = 200_000
        }
        desk.begin()
        desk.step([.durable(desk.lastWrite!)])
        desk.step(open.map { .streamStarted($0, Leaders.stream($0)) })
        for peer in open { desk.step([Leaders.accepted(peer, 3)]) }
        if !open.isEmpty { desk.step([.applied(through: 3)]) }
        tick(desk)
        return desk
    }
    func tick(_ desk: Desk<LeaderRules>) {
        desk.now += .ms(100)
        desk.step([.tick])
    }
    func isServed(_ desk: Desk<LeaderRules>) -> Bool {
        desk.step([.read(PendingCall(), .lease)]).acts.contains { $0.kind == "serve reads" }
    }

    @Test("It counts from the start of the heartbeat round that a quorum answered, minus the possible clock drift")
    func measured() throws {
        let desk = try leader()
        let began = desk.now
        desk.now += .ms(50)
        #expect(desk.step([Leaders.beats(2, round: desk.rules.reads.round)]).transition == .stay)
        #expect(desk.rules.leaseExpiry(desk.state) == began + .seconds(1) / 1_200_000 * 800_000)
        #expect(isServed(desk))
        #expect(
            !desk.step([.read(PendingCall())]).acts.contains { $0.kind == "serve reads" }, "a linearizable read waits")
    }

    @Test("Without answers it expires, and reads need a heartbeat round")
    func expires() throws {
        let desk = try leader()
        desk.step([Leaders.beats(2, round: desk.rules.reads.round)])
        for _ in 0..<6 { tick(desk) }
        #expect(isServed(desk))
        tick(desk)
        #expect(!isServed(desk))
    }

    @Test("There is no lease without a lease window, or before an entry of this term is committed")
    func notAllowed() throws {
        let plain = try leader(window: nil)
        plain.step([Leaders.beats(2, round: plain.rules.reads.round)])
        #expect(!isServed(plain))
        let early = try leader(open: [])
        #expect(early.rules.leaseExpiry(early.state) == nil)
    }

    @Test("There is no lease while a configuration is uncommitted; then it needs voters that have that configuration")
    func configurations() throws {
        // The joint configuration is committed, so its leader has already appended the next one, entry 4.
        let desk = try leader(nextVoters: [1, 4, 5], open: [2, 3, 4, 5])
        for peer in [2, 3, 4, 5] as [NodeID] { desk.step([Leaders.beats(peer, round: desk.rules.reads.round)]) }
        #expect(desk.summary.voters == [1, 4, 5] && desk.rules.leaseExpiry(desk.state) == nil)
        desk.step([.durable(desk.lastWrite!), Leaders.accepted(4, 4, sequence: 2)])
        tick(desk)
        for peer in [2, 3, 5] as [NodeID] { desk.step([Leaders.beats(peer, round: desk.rules.reads.round)]) }
        let held = desk.now - .ms(100) + .seconds(1) / 1_200_000 * 800_000
        #expect(desk.rules.leaseExpiry(desk.state) == held, "by node 4's last answer; node 5 does not hold entry 4")
        desk.step([Leaders.beats(4, round: desk.rules.reads.round)])
        #expect(isServed(desk))
    }

    @Test("A pause longer than a heartbeat interval ends it until a later round is answered")
    func pause() throws {
        let desk = try leader()
        desk.step([Leaders.beats(2, round: desk.rules.reads.round)])
        let old = desk.rules.reads.round
        desk.now += .ms(201)
        #expect(!isServed(desk))
        desk.step([.tick])
        desk.step([Leaders.beats(3, round: old)])
        #expect(desk.rules.leaseExpiry(desk.state) == nil, "answers from before the pause do not count")
        desk.step([Leaders.beats(3, round: desk.rules.reads.round)])
        #expect(isServed(desk))
    }

    @Test("It ends when leadership is transferred, and does not return in this term (openraft #1747)")
    func transfer() throws {
        let desk = try leader()
        desk.step([Leaders.beats(2, round: desk.rules.reads.round)])
        let caller = Caller()
        #expect(desk.step([.transfer(to: 2, caller.completion)]).acts.contains { $0.kind == "timeout-now" })
        #expect(!isServed(desk))
        for _ in 0..<11 {
            tick(desk)
            desk.step([
                Leaders.beats(2, round: desk.rules.reads.round), Leaders.beats(3, round: desk.rules.reads.round),
            ])
        }
        #expect(caller.error?.code == .transferTimedOut)
        #expect(desk.rules.leaseExpiry(desk.state) == nil, "the target may still campaign later")
    }

    @Test("A follower's read index request shares the round of all reads and is answered with its index")
    func question() throws {
        let desk = try leader(window: nil)
        let ask = ReadIndexRequest(term: 3, asker: 2, id: 77)
        #expect(
            desk.step([desk.request(.readIndex(ask)), .read(PendingCall())]).acts.map(\.kind) == [
                "heartbeat", "heartbeat",
            ])
        let (_, acts) = desk.step([Leaders.beats(3, round: desk.rules.reads.round)])
        #expect(acts == [.reply(.readIndex(ReadIndexReply(term: 3, id: 77, index: 3))), .serveReads(1, at: 3)])
        for other in [ReadIndexRequest(term: 4, asker: 2, id: 1), ReadIndexRequest(term: 3, asker: 9, id: 1)] {
            desk.expect(
                desk.request(.readIndex(other)), .stay,
                [.reply(.readIndex(ReadIndexReply(term: 3, id: 1, index: nil)))])
        }
        desk.step([desk.request(.readIndex(ask))])
        #expect(
            desk.step([.overslept(.seconds(3))]).acts.contains(
                .reply(.readIndex(ReadIndexReply(term: 3, id: 77, index: nil)))), "it no longer leads")
    }

    @Test("A heartbeat returns its receiver's own time mark once a later round is confirmed")
    func evidence() throws {
        let desk = try leader(window: nil)
        func beats(_ peer: NodeID, mark: UInt64) -> Message {
            .reply(
                .heartbeat(
                    HeartbeatReply(
                        term: 3, stream: Leaders.stream(peer), round: desk.rules.reads.round, isRejected: false,
                        mark: mark)), from: peer)
        }
        func shown(_ peer: NodeID) -> (UInt64, LogIndex)? {
            for case .heartbeat(peer, _, let beat) in desk.effects { return (beat.freshMark, beat.freshIndex) }
            return nil
        }
        desk.step([beats(2, mark: 40), beats(3, mark: 50)])
        tick(desk)
        #expect(try #require(shown(2)) == (0, 0), "no round that began after these answers is confirmed")
        desk.step([beats(2, mark: 41)])
        tick(desk)
        #expect(try #require(shown(2)) == (40, 3) && shown(3)! == (50, 3))
    }
}

@Suite("Votes under leader leases")
struct LeaseOwedTests {
    @Test("A voter that has just started may have heard a leader, so it votes for nobody yet, not even itself")
    func start() throws {
        let members = [1, 2, 3].map { ClusterConfiguration.Member(id: $0, address: "node-\($0)") }
        let leased = try ClusterConfiguration(voters: members, leaseWindow: .seconds(1))
        for (configuration, isGranted) in [(leased, false), (try ClusterConfiguration(voters: members), true)] {
            let desk = Desk(FollowerRules(), term: 2, log: [1], configuration: configuration)
            desk.state = NodeState(
                settings: desk.state.settings,
                recovered: RecoveredLog(
                    hardState: HardState(currentTerm: 2), purged: .zero, termStarts: [], last: .zero,
                    configurations: [], incarnation: Incarnation(rawValue: 1)),
                membership: {
                    var history = MembershipHistory()
                    history.append(configuration, at: .zero)
                    return history
                }(),
                applied: .zero, random: RandomSource(seed: 7), now: .seconds(100))
            desk.begin()
            desk.now += .ms(999)
            let request = VoteRequest(phase: .vote, term: 3, candidate: 2, lastLog: LogID(5, 2), round: 1)
            desk.step([desk.request(.vote(request))])
            #expect((desk.summary.hardState.votedFor == 2) == isGranted)
            guard !isGranted else { continue }
            desk.now += .ms(1)
            desk.step([desk.request(.vote(request))])
            #expect(desk.summary.hardState.votedFor == 2)
        }
    }
}
