internal import DequeModule

/// Runs the rules of one role on the node's state. Every role uses the same loop.
///
/// Not `Sendable`: it is isolated to one role actor, which lends it the rules for each step.
final class RoleRunner<Rules: RoleRules> {
    // Unchecked: steps never overlap, and the runtime would otherwise check each access.
    @exclusivity(unchecked) private var state: NodeState?
    @exclusivity(unchecked) private var effects = Effects()
    /// The emptied array of the previous step, kept to reuse its storage.
    @exclusivity(unchecked) private var emptied: [Effect] = []
    private var announcedID: LogID?

    /// Takes the node's state and begins the role. Returns the next role if this one ends immediately.
    func begin(_ rules: inout Rules, _ taken: consuming NodeState, now: Instant) -> NextRole? {
        state = consume taken
        return Self.begin(&rules, &state!, &effects, now)
    }

    /// Decides on every waiting message. Synchronous, without I/O: it changes the state and records effects. Returns
    /// the next role if this one has ended.
    func step(_ rules: inout Rules, _ messages: inout [Message], now: Instant) -> NextRole? {
        guard state != nil else { return nil }
        // Pass everything by reference: the node's state and a leader's rules are about a hundred words long each.
        return Self.step(&rules, &state!, &effects, &messages, now)
    }

    private static func begin(
        _ rules: inout Rules, _ state: inout NodeState, _ effects: inout Effects, _ now: Instant
    ) -> NextRole? {
        state.now = now
        let before = StepInvariants(state)
        let transition = rules.begin(&state, &effects)
        return finish(&rules, &state, &effects, transition, before)
    }

    private static func step(
        _ rules: inout Rules, _ state: inout NodeState, _ effects: inout Effects, _ messages: inout [Message],
        _ now: Instant
    ) -> NextRole? {
        state.now = now
        state.settings.environment.clocks?.prepare(&messages, &state, isLeader: Rules.self == LeaderRules.self)
        let before = StepInvariants(state)
        var transition = Transition.stay
        // Messages that the previous role left unanswered come first.
        while transition == .stay, let message = state.inbox.popFirst() {
            transition = rules.handle(message, &state, &effects)
            if !noteTaken(transition, &state) { state.inbox.prepend(message) }
        }
        // Taken from the end, because a copy would count references to all their parts.
        if messages.count > 1 { messages.reverseByMoving() }
        while transition == .stay, let message = messages.popLast() {
            transition = rules.handle(message, &state, &effects)
            if !noteTaken(transition, &state) { state.inbox.append(message) }
        }
        while let message = messages.popLast() { state.inbox.append(message) }
        return finish(&rules, &state, &effects, transition, before)
    }

    /// Notes and returns whether this role has answered the message. Otherwise the message stays first in the queue for
    /// the next role.
    private static func noteTaken(_ transition: Transition, _ state: inout NodeState) -> Bool {
        if case .handOver = transition {
            state.handOverCount += 1
            return false
        }
        state.handOverCount = 0
        return true
    }

    private static func finish(
        _ rules: inout Rules, _ state: inout NodeState, _ effects: inout Effects, _ transition: Transition,
        _ before: StepInvariants
    ) -> NextRole? {
        var next: NextRole?
        switch transition {
        case .stay:
            rules.endStep(&state, &effects)
            let lagging = rules.laggingIndex(state)
            Snapshotting.maintain(&state, keepingLogAfter: rules.heldIndex, lagging: lagging, &effects)
        case .become(let role), .handOver(let role):
            next = role
            rules.end(&state, &effects)
        }
        state.serveIndexReads(&effects)
        state.keepHistoryID(&effects)
        if state.survey.nextQuestion != nil { state.continueSurvey(&effects) }
        if state.zoneSetting != .remembered { state.rememberZoneSetting(&effects) }
        state.reportRemoval(&effects)
        if state.floor != nil { state.seekFloor(&effects) }
        if !state.traces.isEmpty { state.noteTraces(&effects) }
        state.reviewWaiver(&effects)
        var bug: String?
        if let violation = before.violation(state) ?? rules.violation(state) {
            bug = "bug: this node broke an invariant: \(violation)"
        } else if state.handOverCount > 3 {
            bug = "bug: a message was handed over \(state.handOverCount) times"
        }
        if next == nil, let refusal = state.refusalAsWitness {
            rules.end(&state, &effects)
            next = .stopped(refusal)
        }
        if let bug {
            if next == nil { rules.end(&state, &effects) }
            let error = RaftError(.invariantViolated, bug, outcome: .unknown)
            effects.abandon(error)
            next = .stopped(error)
        }
        if let deadline = state.handedOver.deadline {
            let isEnding = if case .stopped? = next { true } else { false }
            if isEnding || state.now >= deadline { state.failHandedOver(&effects) }
        }
        return next
    }

    /// Updates `status`. It does not change `rules`; `inout` prevents a copy.
    func report(_ rules: inout Rules, as role: NodeRole, into status: inout NodeStatus, withPeers: Bool) -> RoleReport {
        guard state != nil else { return RoleReport() }
        return Self.report(&rules, &state!, role, &status, withPeers)
    }

    // Inlined into the actor, it would copy the rules.
    @inline(never)
    private static func report(
        _ rules: inout Rules, _ state: inout NodeState, _ role: NodeRole, _ status: inout NodeStatus, _ withPeers: Bool
    ) -> RoleReport {
        var areWritesUnawaited = false
        if let share = state.settings.environment.share {
            share.settle(&state, as: role, uncommitted: rules.uncommittedBytes)
            share.unawaited = rules.unawaited(state)
            areWritesUnawaited = role == .leader && !state.writes.isEmpty && share.unawaited.writes
        } else if role == .leader, !state.writes.isEmpty {
            areWritesUnawaited = rules.unawaited(state).writes
        }
        status.update(state, role: role)
        rules.report(into: &status, withPeers: withPeers, state)
        let sharedDeadline = earliest(
            earliest(state.handedOver.deadline, state.survey.nextQuestion), state.snapshots.retryTime(after: state.now))
        return RoleReport(
            deadline: earliest(rules.deadline(state), sharedDeadline),
            configurationID: state.membership.currentID, clusterGenerationID: state.membership.clusterGenerationID,
            history: state.history, leader: state.leader, lastLeaderContact: state.lastLeaderContact,
            unawaitedOrder: state.mayApplyLater ? state.applyOrdered : nil, areWritesUnawaited: areWritesUnawaited)
    }

    /// Gives up the node's state. Nil if this runner does not hold it.
    func releaseState() -> NodeState? { state.take() }

    func perform(with executor: EffectExecutor) {
        withState { state in
            guard announcedID != state.membership.currentID else { return }
            announcedID = state.membership.currentID
            executor.announce(state.membership.current, state.membership.currentID)
        }
        perform { executor.perform(&$0) }
    }

    /// Passes the effects that the last step decided to `body`, if there are any.
    @inline(__always)
    func perform(_ body: (inout [Effect]) -> Void) {
        guard !effects.list.isEmpty else { return }
        var decided: [Effect] = []
        swap(&decided, &emptied)
        effects.takeAll(into: &decided)
        body(&decided)
        decided.empty()
        emptied = decided
    }

    /// Accesses the node's state without copying it. Nil if this runner does not hold the state.
    @inline(__always)
    private func withState<Result>(_ body: (inout NodeState) -> Result) -> Result? {
        guard state != nil else { return nil }
        return body(&state!)
    }
}
