import Testing

@testable import Raft

/// Rules that the test scripts, for behaviour that is the same in every role.
private struct ScriptedRules: RoleRules {
    var onTick: @Sendable (inout NodeState, inout Effects) -> Transition = { _, _ in .stay }
    var waiting: [PendingCall] = []

    mutating func begin(_ state: inout NodeState, _ effects: inout Effects) -> Transition { .stay }
    mutating func handle(_ message: Message, _ state: inout NodeState, _ effects: inout Effects) -> Transition {
        switch message {
        case .local(.tick): return onTick(&state, &effects)
        case .client(.read(let call, _)): waiting.append(call)
        case .admin(.stop): return .become(.stopped(nil))
        case .peer(.request): return .handOver(.follower)
        default: break
        }
        return .stay
    }
    mutating func end(_ state: inout NodeState, _ effects: inout Effects) {
        effects.add(.fail(waiting, RaftError(.notLeader, "the role has ended")))
        waiting = []
    }
    func deadline(_ state: borrowing NodeState) -> Instant? { nil }
}

@Suite("The role runner")
struct RoleRunnerTests {
    private func runner(_ rules: inout ScriptedRules) -> RoleRunner<ScriptedRules> {
        let runner = RoleRunner<ScriptedRules>()
        _ = runner.begin(&rules, Self.state(), now: .seconds(1))
        return runner
    }

    static func state() -> NodeState {
        NodeState(
            settings: Configuration(id: 1),
            recovered: RecoveredLog(
                hardState: HardState(currentTerm: 5, votedFor: 2), purged: .zero, termStarts: [], last: .zero,
                configurations: [], incarnation: Incarnation(rawValue: 1)), membership: MembershipHistory(),
            applied: .zero, random: RandomSource(seed: 1), now: .zero)
    }

    @Test(
        "A step that breaks an invariant stops the node without any of its effects and answers all callers"
    )
    func violation() {
        var rules = ScriptedRules()
        let proposer = PendingCall()
        let reader = PendingCall()
        let admin = PendingCompletion { _ in }
        rules.onTick = { state, effects in
            effects.add(.apply(CommittedRun(first: 1, through: 1, entries: [], calls: [(1, proposer)])))
            effects.add(.serveReads([reader], at: 1))
            effects.add(.succeed(admin))
            _ = state.persist(HardState(currentTerm: 4), &effects)
            return .stay
        }
        let runner = runner(&rules)
        var messages: [Message] = [.read(PendingCall()), .tick]
        let next = runner.step(&rules, &messages, now: .seconds(2))
        guard case .stopped(let reason?)? = next else { return #expect(Bool(false), "it goes on") }
        #expect(reason.code == .invariantViolated)
        #expect(reason.message.contains("currentTerm went back from 5 to 4"))
        var acts: [Act] = []
        runner.perform { acts = $0.map(Act.init) }
        #expect(
            acts == [
                .fail(1, .invariantViolated), .fail(1, .invariantViolated), .fail(1, .invariantViolated),
                .fail(1, .notLeader),
            ])
    }

    @Test("Unprocessed messages move to the next role with the node's state, a handed-over message first")
    func inboxTravels() throws {
        var rules = ScriptedRules()
        let runner = runner(&rules)
        let path = Path()
        var messages: [Message] = [
            .tick, .request(.timeoutNow(TimeoutNowRequest(term: 5, leader: 2, lastLog: .zero)), reply: path), .tick,
        ]
        let next = runner.step(&rules, &messages, now: .seconds(2))
        #expect(next == .follower)
        #expect(messages.isEmpty)
        guard let state = runner.releaseState() else { return #expect(Bool(false), "no state") }
        let count = state.inbox.count
        guard case .peer(.request)? = state.inbox.first else { return #expect(Bool(false), "not in front") }
        #expect(count == 2)
        #expect(runner.step(&rules, &messages, now: .seconds(2)) == nil, "there is no step without the node's state")
    }

    @Test("A message that is handed over more than three times is a bug and stops the node")
    func handedOverTooOften() {
        var held: NodeState? = Self.state()
        var messages: [Message] = [
            .request(.timeoutNow(TimeoutNowRequest(term: 5, leader: 2, lastLog: .zero)), reply: Path())
        ]
        var ends: [NextRole?] = []
        for _ in 0..<4 {
            var rules = ScriptedRules()
            let runner = RoleRunner<ScriptedRules>()
            _ = runner.begin(&rules, held.take()!, now: .zero)
            ends.append(runner.step(&rules, &messages, now: .zero))
            held = runner.releaseState()
        }
        #expect(ends[..<3].allSatisfy { $0 == .follower })
        #expect(ends[3] == .stopped(RaftError(.invariantViolated, "")))
    }
}
