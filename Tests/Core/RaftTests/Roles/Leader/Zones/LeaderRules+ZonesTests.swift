import TestSupport
import Testing

@testable import Raft

@Suite("A leader keeps writes possible while they need copies in two zones")
struct LeaderRulesZonesTests {
    typealias LeaderDesk = Desk<LeaderRules>

    private func leader(
        _ zones: [NodeID: String] = [2: "a", 3: "a", 4: "b", 5: "b"], witnesses: [NodeID] = [],
        preferredZone: String? = nil
    ) throws -> LeaderDesk {
        try Places.leader(
            zones, voters: [1] + zones.keys.sorted(), witnesses: witnesses,
            policy: .init(preferredZone: preferredZone, durableZones: 2)
        ) { $0.timingBounds = nil }
    }

    /// Lets time pass until a transfer begins or the leader steps down. The peers answer, and say whom they reach.
    @discardableResult
    private func pass(_ duration: Duration, _ desk: LeaderDesk, reaching: [NodeID: [NodeID]]) -> Transition {
        let end = desk.now + duration
        while desk.now < end, desk.rules.transfer == nil {
            desk.now += .ms(100)
            let isAsked = desk.rules.survey.isOpen
            let replies = reaching.sorted { $0.key < $1.key }.map { peer, reached in
                Places.beats(peer, desk, saying: { $0.reached = isAsked ? reached : [] })
            }
            let transition = desk.step(replies + [.tick]).transition
            if transition != .stay { return transition }
        }
        return .stay
    }

    private func asks(_ desk: LeaderDesk) -> Bool {
        desk.effects.contains { if case .heartbeat(_, _, let beat) = $0 { beat.asksWhoIsReached } else { false } }
    }

    // MARK: Changes

    @Test(
        "A change that leaves nobody who answers in the second zone is refused, unless it is forced",
        arguments: [.membership(.remove(4)), .zone(4, "a"), .zone(4, nil)] as [ConfigurationRequest])
    func refused(request: ConfigurationRequest) throws {
        let desk = try leader()
        Places.stall(.ms(1100), desk, beating: [2, 3, 4])
        let error = try #require(Places.ask(request, desk).error)
        #expect(error.code == .quorumAtRisk && error.outcome == .nothingHappened && desk.state.log.last.index == 3)
        #expect(error.message.contains("node 5 has not answered") && error.message.contains("--force"))
        #expect(Places.ask(request, desk, isForced: true).error == nil && desk.state.log.last.index == 4)
    }

    @Test("A change that leaves one recorded zone is refused even if it is forced")
    func tooFewZones() throws {
        let desk = try leader([2: "a", 3: "b"])
        #expect(Places.ask(.zone(3, nil), desk, isForced: true).error?.code == .invalidConfiguration)
        #expect(Places.ask(.membership(.remove(3)), desk, isForced: true).error?.code == .invalidConfiguration)
    }

    @Test("While a zone is lost, a change that makes nothing worse is allowed")
    func repair() throws {
        let desk = try leader()
        Places.stall(.ms(1100), desk, beating: [2, 3])
        #expect(Places.ask(.membership(.add(6, address: "node-6")), desk).error == nil)
        #expect(desk.state.log.last.index == 4)
    }

    @Test("A change that leaves only witnesses among the voters that answer is refused")
    func onlyWitnessesAnswer() throws {
        let desk = try Places.leader([2: "b", 3: "c", 4: "d"], witnesses: [3, 4]) { $0.timingBounds = nil }
        Places.stall(.ms(1100), desk, beating: [3, 4])
        let error = Places.ask(.membership(.demote(1)), desk).error
        #expect(error?.code == .quorumAtRisk && error?.message.contains("one of them with data") == true)
    }

    @Test("One entry adds a member with its zone")
    func add() throws {
        func add(_ id: NodeID, _ zone: String?) -> ConfigurationRequest {
            .add(id, address: "node-\(id)", promotedWhenReady: nil, zone: zone)
        }
        let desk = try leader([2: "a", 3: "b"])
        _ = Places.ask(add(2, nil), desk)
        #expect(desk.state.log.last.index == 3, "a request without a zone keeps the recorded one")
        _ = Places.ask(add(4, "c"), desk)
        #expect(desk.state.membership.current?.zone(of: 4) == "c" && desk.state.log.last.index == 4)
    }

    @Test(
        "A request that waits for a binding keeps its deadline, before and after it begins", arguments: [false, true])
    func deferred(begins: Bool) {
        typealias Members = LeaderRulesMembershipTests
        let desk = Members.leader(learners: [4]) { $0.timingBounds = nil }
        let caller = Caller()
        desk.step([.streamStarted(4, StreamID(54), incarnation: Members.lifetime(4))])
        desk.step([.durable(desk.lastWrite!), Members.change(.add(5, address: "e:1"), caller, timeout: .ms(500))])
        Places.stall(.ms(400), desk, beating: [2, 3])
        if begins { desk.step([Places.acknowledges(2, desk)]) }
        #expect(caller.answerCount == 0)
        Places.stall(.ms(100), desk, beating: [2, 3])
        #expect(caller.error?.code == .deadlineExceeded)
        #expect(caller.error?.outcome == (begins ? .unknown : .nothingHappened))
        desk.step([Places.acknowledges(2, desk)])
        #expect(desk.state.membership.current?.contains(5) == begins)
    }

    // MARK: A leader that lacks a zone

    @Test("It asks whom the others reach, waits for its own next attempt, and hands over to one that reaches enough")
    func handsOver() throws {
        let desk = try leader()
        let reaching: [NodeID: [NodeID]] = [2: [1, 2, 4], 3: [1, 2, 3]]
        pass(.ms(900), desk, reaching: reaching)
        #expect(!asks(desk))
        pass(.seconds(4), desk, reaching: reaching)
        #expect(asks(desk) && desk.rules.transfer == nil)
        pass(.ms(500), desk, reaching: reaching)
        #expect(desk.rules.transfer?.target == 2 && desk.rules.transfer?.cause.criterion == .commits)
    }

    @Test("It stays if the others lack the zone, too, or a majority, and stops asking when the zone is back")
    func stays() throws {
        let desk = try leader()
        #expect(pass(.seconds(10), desk, reaching: [2: [1, 2, 3], 3: [3, 4]]) == .stay)
        #expect(asks(desk) && desk.rules.transfer == nil)
        pass(.seconds(3), desk, reaching: [2: [1, 2, 3, 4], 3: [1, 2, 3], 4: [1, 4]])
        #expect(!asks(desk) && desk.rules.transfer == nil)
    }

    @Test("It hands over if the second zone answers but stores nothing, unless that is full", arguments: [false, true])
    func stalledZone(isFull: Bool) throws {
        let desk = try leader([2: "a", 3: "b"])
        desk.step([.command("a")])
        desk.step([.durable(desk.lastWrite!), Places.acknowledges(2, desk)])
        for _ in 0..<200 where desk.rules.transfer == nil {
            desk.now += .ms(100)
            let replies = ([2, 3] as [NodeID]).map { peer in
                Places.beats(peer, desk, saying: { ($0.reached, $0.isFull) = ([1, 2, 3], isFull && peer == 3) })
            }
            desk.step(replies + [.tick])
        }
        #expect(desk.rules.transfer?.target == (isFull ? nil : 2))
    }

    @Test("It steps down if its witness reaches voters that could commit without it", arguments: [false, true])
    func stepsDown(isEnough: Bool) throws {
        let desk = try leader([2: "a", 3: "b", 4: "c", 5: "d"], witnesses: [5])
        let transition = pass(
            .seconds(6), desk, reaching: [2: [1, 2, 5], 5: isEnough ? [1, 2, 3, 4, 5] : [1, 2, 3, 5]])
        #expect(transition == (isEnough ? .become(.follower) : .stay))
    }

    @Test("A preferred member gets the leadership only if it reaches enough")
    func preferred() throws {
        for (reached, target) in [([1, 4], nil), ([1, 2, 4], 4), ([], nil)] as [([NodeID], NodeID?)] {
            let desk = try leader([2: "a", 3: "a", 4: "b"], preferredZone: "b")
            pass(.seconds(10), desk, reaching: [2: [1, 2, 3, 4], 3: [1, 2, 3, 4], 4: reached])
            #expect(desk.rules.transfer?.target == target, "it reaches \(reached)")
        }
    }

    @Test("A follower that is asked probes the others, and names those that have answered lately")
    func probe() {
        let desk = Desk(FollowerRules(), term: 3, log: [1, 3], voters: [1, 2, 3, 4], leader: 2, lastContact: .zero)
        desk.begin()
        func beat(isAsking: Bool = true) -> (probed: [NodeID], reached: [NodeID]) {
            var request = HeartbeatRequest(
                term: 3, leader: 2, stream: StreamID(1), round: 1, commit: 0, leaderCommit: 0)
            request.asksWhoIsReached = isAsking
            var seen: (probed: [NodeID], reached: [NodeID]) = ([], [])
            for act in desk.step([desk.request(.heartbeat(request))]).acts {
                if case .askReadIndex(let peer, _) = act { seen.probed.append(peer) }
                if case .reply(.heartbeat(let reply)) = act { seen.reached = reply.reached }
            }
            return seen
        }
        #expect(beat(isAsking: false) == ([], []))
        #expect(beat() == ([3, 4], [1, 2]))
        desk.step([.reply(.readIndex(ReadIndexReply(term: 1, id: 0, index: nil)), from: 4)])
        #expect(beat() == ([], [1, 2, 4]), "an answer of an earlier term counts, too")
        desk.now += .ms(1100)
        #expect(beat() == ([3, 4], [1, 2]))
    }
}
