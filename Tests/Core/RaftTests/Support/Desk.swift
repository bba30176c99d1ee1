import Testing

@testable import Raft

/// The state of one node with the rules of one role, without actors, clocks or `await`.
///
/// A test feeds a message together with everything that it may cause. Any other effect or state change fails the test.
final class Desk<Rules: RoleRules> {
    var rules: Rules
    var state: NodeState
    let path = Path()
    /// When the election timer was last started. Its length is random.
    private var timerStartedAt: Instant?
    private var timerDeadline: Instant?

    /// Everything in the node's state that a message can change.
    struct State: Equatable {
        var hardState: HardState
        var durableHardState: HardState
        var last: LogID
        var purged = LogID.zero
        var durableIndex: LogIndex
        var commitIndex: LogIndex
        var applyOrdered: LogIndex
        var lastApplied: LogIndex
        var leader: NodeID?
        var lastLeaderContact: Instant?
        /// When the election timer was started, or nil if it is not running.
        var timerStartedAt: Instant?
        var snapshot: LogID? = nil
        var isStopping: Bool
        var voters: [NodeID]?
    }

    /// - Parameters:
    ///   - log: the terms of the entries from index 1 on, all of them durable.
    ///   - voters: nil for a node that belongs to no cluster.
    init(
        _ rules: Rules, me: NodeID = 1, term: Term = 1, vote: NodeID? = nil, log: [Term] = [],
        commit: LogIndex = 0, voters: [NodeID]? = [1, 2, 3], nextVoters: [NodeID]? = nil, learners: [NodeID] = [],
        leader: NodeID? = nil, lastContact: Instant? = nil, now: Instant = .seconds(100),
        joinedExistingCluster: Bool = false,
        configuration: ClusterConfiguration? = nil, makesSnapshots: Bool = false,
        configure: (inout Configuration) -> Void = { _ in }
    ) {
        self.rules = rules
        var settings = Configuration(id: me)
        settings.environment.watchesLinks = false
        configure(&settings)
        var membership = MembershipHistory()
        if let voters {
            membership.append(configuration ?? Self.configuration(voters, nextVoters, learners), at: .zero)
        }
        state = NodeState(
            settings: settings,
            recovered: RecoveredLog(
                hardState: HardState(currentTerm: term, votedFor: vote), purged: .zero, termStarts: [], last: .zero,
                configurations: [], incarnation: Incarnation(rawValue: 1)),
            membership: membership, applied: .zero, joinedExistingCluster: joinedExistingCluster,
            random: RandomSource(seed: 7), now: now,
            snapshots: SnapshotState(builder: Incarnation(rawValue: 1), isEnabled: makesSnapshots, now: now))
        var effects = Effects()
        if !log.isEmpty {
            state.write(keeping: .zero, [batch(from: 1, log)], configurations: [], &effects)
            sync(effects.takeAll())
        }
        if commit > 0 {
            state.commit(through: commit)
            state.orderApply(&effects)
            state.noteApplied(through: commit)
        }
        state.leader = leader
        state.lastLeaderContact = lastContact
    }

    static func configuration(
        _ voters: [NodeID], _ nextVoters: [NodeID]? = nil, _ learners: [NodeID] = [], version: ClusterVersion = .lowest
    ) -> ClusterConfiguration {
        let ids = Set(voters + (nextVoters ?? []) + learners).sorted()
        do {
            return try ClusterConfiguration(
                voterSets: [voters] + (nextVoters.map { [$0] } ?? []),
                members: ids.map { .init(id: $0, address: "node-\($0)") }, policy: .init(version: version))
        } catch { preconditionFailure("the test built an invalid configuration: \(error)") }
    }

    var summary: State {
        if state.electionTimer.deadline != timerDeadline {
            timerDeadline = state.electionTimer.deadline
            timerStartedAt = timerDeadline == nil ? nil : state.now
        }
        return State(
            hardState: state.hardState, durableHardState: state.durableHardState, last: state.log.last,
            purged: state.log.purged, durableIndex: state.durableIndex, commitIndex: state.commitIndex,
            applyOrdered: state.applyOrdered,
            lastApplied: state.lastApplied, leader: state.leader, lastLeaderContact: state.lastLeaderContact,
            timerStartedAt: timerStartedAt, snapshot: state.snapshots.newest?.last, isStopping: state.isStopping,
            voters: state.membership.current?.voters)
    }

    var now: Instant {
        get { state.now }
        set { state.now = newValue }
    }

    /// Copies of values for `#expect`, because a node's state cannot be copied.
    var isRemoved: Bool { state.isRemoved }
    var joinedExistingCluster: Bool { state.joinedExistingCluster }
    var mayVote: Bool { state.mayVote }
    var isConfigurationCommitted: Bool { state.isConfigurationCommitted }
    var commitIndex: LogIndex { state.commitIndex }
    var noLeaderReason: String? { state.noLeaderReason }

    // MARK: Steps

    private(set) var lastWrite: WriteID?
    private(set) var effects: [Effect] = []

    /// Runs one step with these messages, as `RoleRunner` does.
    @discardableResult
    func step(_ messages: [Message]) -> (transition: Transition, acts: [Act]) {
        run { rules, state, effects in
            var transition = Transition.stay
            for message in messages where transition == .stay { transition = rules.handle(message, &state, &effects) }
            return transition
        }
    }

    @discardableResult
    func begin() -> (transition: Transition, acts: [Act]) { run { $0.begin(&$1, &$2) } }

    private func run(
        _ body: (inout Rules, inout NodeState, inout Effects) -> Transition
    ) -> (transition: Transition, acts: [Act]) {
        var gathered = Effects()
        let before = StepInvariants(state)
        let transition = body(&rules, &state, &gathered)
        if transition == .stay {
            rules.endStep(&state, &gathered)
            let lagging = rules.laggingIndex(state)
            Snapshotting.maintain(&state, keepingLogAfter: rules.heldIndex, lagging: lagging, &gathered)
        } else {
            rules.end(&state, &gathered)
        }
        state.serveIndexReads(&gathered)
        state.seekFloor(&gathered)
        if !state.traces.isEmpty { state.noteTraces(&gathered) }
        if let violation = before.violation(state) ?? rules.violation(state) { Issue.record("invariant: \(violation)") }
        effects = gathered.takeAll()
        for effect in effects {
            switch effect {
            case .write(_, let id, _): lastWrite = id
            case .fail(let calls, let error): for call in calls { call.fail(error) }
            case .succeed(let call): call.succeed()
            default: break
            }
        }
        return (transition, effects.map(Act.init))
    }

    /// Lets the state machine catch up. A leader admits few commands while it applies none.
    func applyAll() { state.noteApplied(through: state.applyOrdered) }

    /// Completes all disk writes among these effects.
    func sync(_ effects: [Effect]) {
        var none = Effects()
        for case .write(_, let id, _) in effects { _ = state.finishWrites(through: id, &none) }
    }

    /// Feeds one message and compares all its effects with what the test expects.
    func expect(
        _ message: Message, _ transition: Transition = .stay, _ acts: [Act] = [],
        at location: SourceLocation = #_sourceLocation, changing change: (inout State) -> Void = { _ in }
    ) {
        check({ step([message]) }, transition, acts, location, change)
    }

    func expectBegin(
        _ transition: Transition = .stay, _ acts: [Act] = [], at location: SourceLocation = #_sourceLocation,
        changing change: (inout State) -> Void = { _ in }
    ) {
        check({ begin() }, transition, acts, location, change)
    }

    private func check(
        _ act: () -> (transition: Transition, acts: [Act]), _ transition: Transition, _ acts: [Act],
        _ location: SourceLocation,
        _ change: (inout State) -> Void
    ) {
        var expected = summary
        change(&expected)
        let (got, did) = act()
        let reached = summary
        #expect(got == transition, sourceLocation: location)
        #expect(did == acts, sourceLocation: location)
        #expect(reached == expected, sourceLocation: location)
    }

    // MARK: Messages

    func request(_ request: PeerRequest) -> Message { .request(request, reply: path) }
}

/// A reply path that leads nowhere, because tests look at replies as effects.
final class Path: ReplyPath {
    func send(_ reply: PeerReply) {}
}

/// A caller that records its answers.
final class Caller: Sendable {
    private let answers = Locked<[RaftError?]>([])
    var answerCount: Int { answers.withLock { $0.count } }
    /// The error of the first answer, or nil if that was a success or there is none.
    var error: RaftError? { answers.withLock { $0.first ?? nil } }

    var completion: PendingCompletion { PendingCompletion { [self] result in note(result) } }
    func note(_ result: Result<some Any, RaftError>) {
        answers.withLock { answers in
            switch result {
            case .success: answers.append(nil)
            case .failure(let error): answers.append(error)
            }
        }
    }
}

extension Message {
    static func command(_ text: String, _ call: PendingCall = PendingCall()) -> Message {
        .propose(Proposal(payload: Array(text.utf8), call: call))
    }
}

extension StreamID {
    init(_ number: UInt64) { self.init(rawValue: number) }
}

extension Duration {
    static func ms(_ count: Int64) -> Duration { .milliseconds(count) }
}
