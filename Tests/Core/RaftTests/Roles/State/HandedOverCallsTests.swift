import Testing

@testable import Raft

@Suite("Callers of a leader that has passed its leadership on")
struct HandedOverCallsTests {
    typealias Leaders = LeaderRulesTests
    typealias Transfers = LeaderRulesTransferTests

    /// Node 1 led term 3 until node 2 took over. This caller waits for entry 4, which both of them hold.
    private func follower(_ caller: Caller) throws -> Desk<FollowerRules> {
        let leader = Leaders.leader()
        leader.step([.command("a", PendingOutput<Int> { caller.note($0) })])
        leader.step([.durable(leader.lastWrite!)])
        leader.step([.transfer(to: 2, Caller().completion)])
        #expect(leader.step([leader.request(Transfers.vote())]).transition == .handOver(.follower))
        let desk = Desk(FollowerRules(), term: 4, log: [1, 2, 3, 3], leader: 2, lastContact: .zero)
        desk.state.handedOver = leader.state.handedOver
        desk.begin()
        return desk
    }

    private func append(after previous: LogID, _ terms: [Term], commit: LogIndex) -> PeerRequest {
        let entries = terms.isEmpty ? [] : [batch(from: previous.index.next, terms)]
        return .append(
            AppendRequest(
                term: 4, leader: 2, stream: StreamID(9), previous: previous, leaderCommit: commit, entries: entries))
    }

    @Test("A caller gets its result when the successor commits its command")
    func committed() throws {
        let caller = Caller()
        let desk = try follower(caller)
        let acts = desk.step([desk.request(append(after: LogID(4, 3), [4], commit: 4))]).acts
        #expect(acts.contains(.apply(from: 1, through: 4, calls: 1)) && caller.answerCount == 0)
        #expect(desk.state.handedOver.deadline == nil)
    }

    @Test("If another leader replaces the entry, the outcome is unknown, and no later entry answers the caller")
    func replaced() throws {
        let caller = Caller()
        let desk = try follower(caller)
        let acts = desk.step([desk.request(append(after: LogID(3, 3), [4], commit: 4))]).acts
        #expect(acts.contains(.fail(1, .outcomeUnknown)) && !acts.contains(.apply(from: 1, through: 4, calls: 1)))
        #expect(caller.error?.outcome == .unknown && caller.answerCount == 1)
    }

    @Test("A snapshot does not say what became of a single command")
    func snapshot() throws {
        let caller = Caller()
        let desk = try follower(caller)
        var effects = Effects()
        desk.state.install(manifest(9, 4), &effects, replies: [])
        #expect(effects.takeAll().map(Act.init).contains(.fail(1, .outcomeUnknown)))
    }

    @Test("Without a commit the caller waits for two election timeouts, whatever role the node has by then")
    func deadline() throws {
        let caller = Caller()
        let desk = try follower(caller)
        #expect(desk.state.handedOver.deadline == desk.now + .seconds(4))
        let runner = RoleRunner<LearnerRules>()
        var rules = LearnerRules()
        var state: NodeState? = NodeState(
            settings: Configuration(id: 1),
            recovered: RecoveredLog(
                hardState: HardState(currentTerm: 5), purged: .zero, termStarts: [], last: .zero, configurations: [],
                incarnation: Incarnation(rawValue: 1)),
            membership: MembershipHistory(), applied: .zero, random: RandomSource(seed: 1), now: desk.now)
        state!.handedOver = desk.state.handedOver
        _ = runner.begin(&rules, state.take()!, now: desk.now)
        func acts(at moment: Instant) -> [Act] {
            var messages: [Message] = []
            _ = runner.step(&rules, &messages, now: moment)
            var acts: [Act] = []
            runner.perform { acts = $0.map(Act.init) }
            return acts
        }
        #expect(!acts(at: desk.now + .ms(3999)).contains(.fail(1, .outcomeUnknown)))
        #expect(acts(at: desk.now + .seconds(4)).contains(.fail(1, .outcomeUnknown)))
    }

    @Test(
        "Only a chosen successor can answer callers; after any other loss of leadership the outcome is unknown at once")
    func otherLoss() {
        let caller = Caller()
        let desk = Leaders.leader()
        desk.step([.command("a", PendingOutput<Int> { caller.note($0) })])
        desk.step([.overslept(.seconds(9))])
        #expect(caller.error?.code == .outcomeUnknown && desk.state.handedOver.deadline == nil)
    }

    @Test("Calls are returned once, in order, and the deadline ends with the last one")
    func order() {
        var calls = HandedOverCalls()
        calls.add(PendingProposals(), until: .seconds(1))
        #expect(calls.deadline == nil)
        for (index, until) in [(4, 1), (5, 2), (7, 3)] as [(LogIndex, Int64)] {
            var proposals = PendingProposals()
            proposals.add(PendingCall(), at: index, bytes: 10)
            calls.add(proposals, until: .seconds(until))
        }
        #expect(calls.deadline == .seconds(3))
        let first = calls.take(through: 4)
        #expect(first.map(\.index) == [4])
        #expect(calls.takeAll(after: 5).count == 1 && calls.deadline != nil)
        #expect(calls.takeAll().count == 1 && calls.deadline == nil)
        #expect(calls.take(through: 99).isEmpty && calls.takeAll().isEmpty)
    }
}
