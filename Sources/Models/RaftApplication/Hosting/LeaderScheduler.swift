internal import DequeModule
internal import Logging
internal import Raft

/// What runs the effects of an application.
package struct EffectPerformer<Effect>: Sendable {
    package var maximumConcurrent: Int
    /// After this time the performer cancels an attempt.
    package var timeout: Duration
    /// Begins an attempt, and reports its end: with an error, or nil if it is done.
    package var perform:
        @Sendable (Effect, EffectID, EffectAttempt, _ ended: @escaping @Sendable ((any Error)?) -> Void) -> Void
    /// Why an effect has to wait until ``ApplicationEngine/resumeEffects()``; nil if it can be attempted.
    package var refusal: @Sendable (Effect) -> RaftError? = { _ in nil }

    package init(
        maximumConcurrent: Int, timeout: Duration = .seconds(60),
        perform:
            @escaping @Sendable (Effect, EffectID, EffectAttempt, _ ended: @escaping @Sendable ((any Error)?) -> Void)
            -> Void
    ) {
        self.maximumConcurrent = maximumConcurrent
        self.timeout = timeout
        self.perform = perform
    }
}

/// Carries out the ``SchedulerRules`` while a node leads. It has no task, so the simulator can run it.
final class LeaderScheduler<Machine: ReplicatedApplication>: Sendable {
    typealias Node = RaftNode<HostedApplication<Machine>>
    private typealias Entry = HostedCommand<Machine.Command>

    /// An attempt that has its slot.
    private struct Start {
        let attempt: SchedulerRules.Attempt
        let effect: Machine.Effect
        let queue: String
        let term: Term
        let performer: EffectPerformer<Machine.Effect>
    }

    /// An effect that has no attempt left.
    private struct Surrender {
        let attempt: SchedulerRules.Attempt
        let effect: Machine.Effect?
        let failure: SchedulerRules.Failure
    }

    /// What a thread has to do for a step, once it has left the lock.
    private struct Work {
        var startCount = 0
        var surrenders: [Surrender] = []
    }

    private struct State {
        /// The term that the node leads.
        var term: Term?
        /// Nil until the node has applied everything of earlier terms.
        var rules: SchedulerRules?
        var isPolling = false
        var awaitsPerformer = false
        var performer: EffectPerformer<Machine.Effect>?
        /// Whether the performer may now accept effects that it has refused.
        var resumesEffects = false
        var counts = (timers: 0, held: 0, effects: 0)
        var failureCount = 0
        /// The `ReplicaTraps.quarantineRevision` that the rules and `timerQuarantine` have followed.
        var quarantineRevision: Int?
        var timerQuarantine = TimerQuarantine()
        var warnedAt: Instant?
        var checksTimeAt = Instant.zero
        /// The application's version at the last poll that has found effects.
        var versionInUse: UInt32 = 0
        /// Each thread takes as many as it has added, but from the front. So attempts begin in order, and the state machine's
        /// thread never works for the others.
        var starts = Deque<Start>()
        /// The calls of the performer that have not returned.
        var startingCount = 0

        mutating func add(_ step: SchedulerRules.Step, in term: Term) -> Work {
            var work = Work()
            for (attempt, queue) in zip(step.start, step.queues) {
                guard let performer, let effect = rules?.effect(attempt.id, as: Machine.Effect.self) else { continue }
                starts.append(Start(attempt: attempt, effect: effect, queue: queue, term: term, performer: performer))
                work.startCount += 1
            }
            work.surrenders = step.giveUp.map { attempt, failure in
                let effect = rules?.effect(attempt.id, as: Machine.Effect.self)
                return Surrender(attempt: attempt, effect: effect, failure: failure)
            }
            return work
        }
    }

    /// Limits the recursion under a performer that ends its attempts before it returns.
    private static var maximumStartingCount: Int { 32 }

    /// Both are nil unless the application has actors.
    let receiver: MessageReceiver<Machine>?
    private let sender: MessageSender<Machine>?
    private let recorder: EffectRecorder<Machine>
    private weak let node: Node?
    private let loop: any Loop
    private let clock: NodeTime
    private let maximumReportCount: Int
    private let isOnHost: Bool
    private let version: UInt32
    private let traces: EntryTraces?
    private let logger: Logger
    private let state = Locked(State())

    init(
        _ node: Node, _ clock: NodeTime, _ settings: Configuration, pressure: MessagePressure,
        readerCheck: ReaderCheck<Machine>?, traces: EntryTraces?, logger: Logger
    ) {
        self.node = node
        self.clock = clock
        self.traces = traces
        self.logger = logger
        loop = node.loop
        isOnHost = settings.environment.share != nil
        version = settings.applicationVersion
        maximumReportCount = min(max((settings.maximumCommandBytes - 16) / 64, 1), 1000)
        receiver = Machine.actorHooks.map {
            MessageReceiver(
                node, $0, pressure: pressure, readerCheck: readerCheck,
                maximumCommandBytes: settings.maximumCommandBytes)
        }
        sender = receiver.map { MessageSender(node, beside: $0, traces: traces, logger: logger) }
        recorder = EffectRecorder(node, maximumCommandBytes: settings.maximumCommandBytes)
        recorder.onEnd.set { [weak self] in self?.pollSoon() }
        receiver?.onResume.set { [weak self] in self?.pollSoon() }
        sender?.onNews.set { [weak self] in self?.pollSoon() }
        node.traps?.observeQuarantines { [weak self] in self?.pollSoon() }
        node.onLeadershipChange { [self] change in
            let term: Term? = if case .gained(let term) = change { term } else { nil }
            state.withLock { state in
                state.term = term
                state.rules = nil
                state.counts = (0, 0, 0)
                state.starts = []
            }
            sender?.endLeading()
            if let term { catchUp(term) }
        }
    }

    private var withholdsEffects: Bool {
        guard let node, !node.settings.performsEffectsInDrill else { return false }
        if node.settings.environment.isOnHostOfDrill { return true }
        return !isOnHost && node.clusterGenerationID.map(Succession.isDrill) == true
    }

    var gauges: [String: Double] {
        var gauges = (status ?? AgendaStatus()).gauges
        gauges["effect_failures"] = Double(state.withLock { $0.failureCount })
        return gauges
    }

    var failures: [EffectID: SchedulerRules.Failure] { state.withLock { $0.rules?.failures ?? [:] } }

    /// With the reason of each. Empty unless the node leads.
    var heldEffects: [EffectID: String] { state.withLock { $0.rules?.suspended ?? [:] } }

    /// Nil unless the node leads and has caught up.
    var status: AgendaStatus? {
        let known = state.withLock { state in
            state.rules.map {
                AgendaStatus(
                    timerCount: state.counts.timers, heldTimerCount: state.counts.held,
                    effectCount: state.counts.effects, heldEffectCount: $0.suspended.count, failures: $0.failures,
                    hasPerformer: state.performer != nil)
            }
        }
        guard var status = known else { return nil }
        let reading = clock.read()
        (status.offset, status.skews) = (reading.offset, reading.agreed.map(clock.skews) ?? [])
        sender?.addStatus(to: &status, time: reading.time)
        return status
    }

    func dropped(_ ids: [EffectID]) { state.withLock { for id in ids { $0.rules?.dropped(id) } } }

    /// - Returns: false if another one is set already.
    @discardableResult
    func setPerformer(_ performer: EffectPerformer<Machine.Effect>?) -> Bool {
        defer { pollSoon() }
        return state.withLock { state in
            guard performer == nil || state.performer == nil else { return false }
            state.performer = performer
            return true
        }
    }

    /// The next poll resumes them, so that an effect which the current poll is about to suspend is not missed.
    func resumeEffects() {
        state.withLock { $0.resumesEffects = true }
        pollSoon()
    }

    /// Waits for the entries of earlier leaders, which may say that effects are done.
    private func catchUp(_ term: Term) {
        guard state.withLock({ $0.term == term }) else { return }
        node?.readStateWithIndex(.linearizable, timeout: nil) { [self] machine, index in
            let rules = SchedulerRules(maximumReportCount: maximumReportCount, isOnHost: isOnHost)
            let messageStore = machine.context.messageStore
            state.withLock { state in
                guard state.term == term else { return }
                state.rules = rules
                sender?.beginLeading(in: term, with: messageStore)
            }
            follow(term, machine, index)
        } failure: { [self] _ in
            loop.after(SchedulerRules.pauses.lowerBound, Block { [self] in catchUp(term) })
        }
    }

    private func follow(_ term: Term, _ machine: borrowing HostedApplication<Machine>, _ index: LogIndex) {
        guard state.withLock({ $0.term == term }) else { return }
        act(on: machine)
        node?.readState(after: index) { [self] in
            follow(term, $0, $1)
        } failure: { _ in
        }
    }

    func pollSoon() {
        let isNeeded = state.withLock { state in
            guard state.rules != nil, !state.isPolling else { return false }
            state.isPolling = true
            return true
        }
        guard isNeeded else { return }
        poll { [self] machine in
            state.withLock { $0.isPolling = false }
            act(on: machine)
        } failure: { [self] _ in
            state.withLock { $0.isPolling = false }
            loop.after(SchedulerRules.pauses.lowerBound, Block { [self] in pollSoon() })
        }
    }

    private func poll(
        _ body: @escaping @Sendable (borrowing HostedApplication<Machine>) -> Void,
        failure: @escaping @Sendable (RaftError) -> Void
    ) {
        guard let node else { return }
        guard isOnHost else { return node.readState(.local, timeout: nil, body, failure: failure) }
        // Wakes the group: only the answers to heartbeats tell whether the other clocks have jumped, too.
        if clock.needsReadings { node.readState(.linearizable, timeout: nil, { _ in }, failure: { _ in }) }
        // The node does not notice this, so the group goes on resting.
        node.readState(after: .zero, { machine, _ in body(machine) }, failure: failure)
    }

    private func act(on machine: borrowing HostedApplication<Machine>) {
        act(on: machine.context)
        sender?.act(on: machine)
    }

    private func act(on context: ApplicationContext<Machine>) {
        let term = state.withLock { state -> Term? in
            guard state.rules != nil else { return nil }
            if exchange(&state.resumesEffects, with: false) { state.rules?.resumeSuspended() }
            return state.term
        }
        guard let term else { return }
        recorder.act(on: context, in: term)
        let traps = node?.traps
        let timerQuarantine = context.timerQuarantine(adding: traps.map(followQuarantines))
        // Outside the lock: the program's code may hang, and the node's loop needs the lock.
        var limits: [EffectID: EffectLimits] = [:]
        if context.effects.count > 0 {
            for id in state.withLock({ $0.rules?.newEffects(in: context) ?? [] }) {
                if let effect = context.effects[id] {
                    limits[id] = self.limits(of: effect, id, in: term)
                } else if context.effects.slot(id) != nil {
                    suspend(id, because: Self.unreadable, in: term)
                }
            }
        }
        let (reading, now) = (clock.read(after: (context.now, term)), loop.now)
        let isWithheld = context.effects.count > 0 && withholdsEffects
        let versionInUse = context.effects.count > 0 ? node?.withStatus(\.applicationVersion) ?? 0 : 0
        let (step, performer, work) = state.withLock { state in
            if state.rules != nil {
                state.counts = (context.timers.count, context.timers.heldCount, context.effects.count)
            }
            let performer = isWithheld ? nil : state.performer
            let step = state.rules?.step(
                context, time: reading.time, isAhead: reading.offset > MemberClocks.tolerance, now: now,
                slotCount: performer?.maximumConcurrent ?? 0, timeout: performer?.timeout ?? .zero,
                timerQuarantine: timerQuarantine, mayGiveUp: { requiredVersion(of: $0) <= versionInUse },
                limits: { limits[$1] ?? EffectLimits() })
            state.failureCount += step?.stuck.count ?? 0
            state.versionInUse = versionInUse
            return (step, performer, step.map { state.add($0, in: term) } ?? Work())
        }
        guard let step else { return }
        if let wake = step.wake { loop.after(wake, Block { [self] in woke(for: now + wake) }) }
        if let report = step.upkeep {
            var content = Entry.Content.upkeep(.unstamped, done: report)
            if !timerQuarantine.isEmpty || step.resumesTimers {
                content = .repair(
                    .unstamped, .guardedUpkeep(done: report, holds: timerQuarantine, resumes: step.resumesTimers))
            }
            propose(content, reporting: report, in: term)
        }
        carryOut(work, in: term)
        if let id = step.stuck.first, isTimeToWarn(now) {
            logger.warning(
                "effect \(id) has timed out, and ignores its cancellation; it has lost its slot. Make the closure of performEffects end when its task is cancelled"
            )
        }
        checkTime(now)
        if isWithheld {
            guard isTimeToWarn(now) else { return }
            logger.notice(
                "a drill runs no effects (\(context.effects.count) waiting), unless it starts with --drill-effects (performsEffectsInDrill)"
            )
        } else if performer == nil, context.effects.count > 0 {
            awaitPerformer()
        }
    }

    private func carryOut(_ work: Work, in term: Term) {
        for _ in 0..<work.startCount {
            let next = state.withLock { state in
                if !state.starts.isEmpty { state.startingCount += 1 }
                return state.starts.popFirst()
            }
            guard let next else { break }
            let cause = traces?.span(of: next.attempt.id.index)
            let which = EffectAttempt(number: next.attempt.number, term: next.term, queue: next.queue, cause: cause)
            start(next.attempt, of: next.effect, as: which, by: next.performer)
            state.withLock { $0.startingCount -= 1 }
        }
        for surrender in work.surrenders {
            if let effect = surrender.effect, suspendIfRefused(effect, surrender.attempt.id, in: term) { continue }
            giveUp(surrender.attempt, after: surrender.failure, in: term)
        }
    }

    /// Gives a slot that has become free to the next effect. The next poll may be a whole run of commands away.
    private func refill(_ queue: String, in term: Term) {
        guard let node, !node.gate.isOutvoted, node.withStatus({ $0.leads(in: term) }) else { return }
        let now = loop.now
        let work = state.withLock { state in
            guard state.term == term, state.startingCount < Self.maximumStartingCount,
                let slotCount = state.performer?.maximumConcurrent
            else { return Work() }
            let versionInUse = state.versionInUse
            let step = state.rules?.refill(queue, slotCount: slotCount, now: now) {
                requiredVersion(of: $0) <= versionInUse
            }
            return step.map { state.add($0, in: term) } ?? Work()
        }
        carryOut(work, in: term)
    }

    /// Lets the suspended effects try again if the quarantines have changed, and returns those of timers.
    private func followQuarantines(_ traps: ReplicaTraps) -> TimerQuarantine {
        let revision = traps.quarantineRevision
        return state.withLock { state in
            if state.quarantineRevision != revision {
                state.quarantineRevision = revision
                state.timerQuarantine = TimerQuarantine(traps)
                state.rules?.resumeSuspended()
            }
            return state.timerQuarantine
        }
    }

    private static var unreadable: RaftError {
        RaftError(
            .unsupportedByMembers,
            "the leader's build cannot decode it; it runs once a build leads that can. Or discard it with `raft held drop`"
        )
    }

    private func suspendIfRefused(_ effect: Machine.Effect, _ id: EffectID, in term: Term) -> Bool {
        guard let refusal = node?.traps?.refusal(of: TrapSubject(effect: effect, id, of: Machine.self)) else {
            return false
        }
        suspend(id, because: refusal, in: term)
        return true
    }

    private func suspend(_ id: EffectID, because refusal: RaftError, in term: Term) {
        state.withLock { if $0.term == term { $0.rules?.suspend(id, because: refusal.message) } }
        // Its slot may be free now.
        pollSoon()
    }

    /// Nil if the effect is suspended.
    private func limits(of effect: Machine.Effect, _ id: EffectID, in term: Term) -> EffectLimits? {
        if suspendIfRefused(effect, id, in: term) { return nil }
        let traps = node?.traps
        let subject: @Sendable () -> TrapSubject = {
            TrapSubject(effect: effect, id, of: Machine.self, in: "limits(of:)")
        }
        return traps.run(subject) { Machine.limits(of: effect) }
    }

    private func start(
        _ attempt: SchedulerRules.Attempt, of effect: Machine.Effect, as which: EffectAttempt,
        by performer: EffectPerformer<Machine.Effect>
    ) {
        if let refusal = performer.refusal(effect) {
            if isTimeToWarn(loop.now) { logger.warning("effect \(attempt.id) waits: \(refusal.message)") }
            return suspend(attempt.id, because: refusal, in: which.term)
        }
        let traps = node?.traps
        let mark: ReplicaTraps.EffectMark?
        do { mark = try traps?.begin(effect: TrapSubject(effect: effect, attempt.id, of: Machine.self)) } catch {
            return suspend(attempt.id, because: error, in: which.term)
        }
        performer.perform(effect, attempt.id, which) { [self] error in
            if let mark { traps?.end(mark) }
            ended(attempt, in: which.term, error)
            refill(which.queue, in: which.term)
        }
    }

    /// Checks every ten seconds, and repeats a warning after ten minutes.
    private func checkTime(_ now: Instant) {
        guard state.withLock({ $0.checksTimeAt <= now }) else { return }
        let problems = status?.timeProblems ?? []
        state.withLock { $0.checksTimeAt = now + .seconds(problems.isEmpty ? 10 : 600) }
        for problem in problems { logger.warning("\(problem)") }
    }

    private func woke(for time: Instant) {
        state.withLock { $0.rules?.woke(for: time) }
        pollSoon()
    }

    /// A program gets a moment to call `performEffects`. Then it is reminded, also if no entry arrives.
    private func awaitPerformer() {
        guard !state.withLock({ exchange(&$0.awaitsPerformer, with: true) }) else { return }
        loop.after(
            .seconds(2),
            Block { [self] in
                let count = state.withLock { state in
                    state.awaitsPerformer = false
                    return state.performer == nil ? state.counts.effects : 0
                }
                if count > 0, isTimeToWarn(loop.now) {
                    logger.warning(
                        "this leader runs no effects (\(count) waiting); call performEffects on every member (for actors, onEffect)"
                    )
                }
                pollSoon()
            })
    }

    private func propose(_ content: Entry.Content, reporting report: [EffectID], in term: Term) {
        let command = Entry(content, requiredVersion: Machine.firstVersion)
        node?.proposeUncounted(command, options: ProposalOptions(term: term)) { [self] result in
            let (isApplied, now) = ((try? result.get()) != nil, loop.now)
            state.withLock { if $0.term == term { $0.rules?.proposed(report, isApplied: isApplied, now: now) } }
            pollSoon()
        }
    }

    /// The version from which an effect may be given up. Unless the program says otherwise, its `gaveUp` may be new in this
    /// release: an earlier one would not call it, and it may need this version's migration.
    private func requiredVersion(of limits: EffectLimits) -> UInt32 {
        max(limits.requiredVersion ?? version, Machine.firstVersion)
    }

    private func giveUp(_ attempt: SchedulerRules.Attempt, after failure: SchedulerRules.Failure, in term: Term) {
        let reason = failure.reason
        let command = HostedCommand<Machine.Command>(
            .repair(.unstamped, .giveUp(attempt.id, reason: reason)),
            requiredVersion: requiredVersion(of: failure.limits))
        node?.proposeUncounted(command, options: ProposalOptions(term: term)) { [self] result in
            if result.failure == nil { logger.notice("effect \(attempt.id) is given up: \(reason)") }
            ended(attempt, in: term, result.failure.map { RaftError($0.code, "it cannot be given up: \($0.message)") })
        }
    }

    private func ended(_ attempt: SchedulerRules.Attempt, in term: Term, _ error: (any Error)?) {
        let (now, failure) = (loop.now, error.map { "\($0)" })
        // The handler's own call has to wait for a rollout, a quarantine or a stop of writes. Its work outside may have succeeded.
        let isStopped = error != nil && node?.withStatus { $0.writeStop != nil } == true
        let isExcused = isStopped || error is ExcusedFailure || (error as? any CallFailure)?.mustWait == true
        let pause = state.withLock { state -> Duration? in
            guard state.term == term,
                let pause = state.rules?.ended(attempt, failure: failure, isExcused: isExcused, now: now)
            else {
                return nil
            }
            state.failureCount += 1
            return pause
        }
        if let pause, pause > .zero, let error, isTimeToWarn(now) {
            // The error may quote a client, and a program's own log may not escape line ends.
            let reason = MemberText.escaped("\(error)")
            logger.warning("effect \(attempt.id) has failed, and is tried again in \(pause): \(reason)")
        }
        pollSoon()
    }

    /// At most every ten seconds.
    private func isTimeToWarn(_ now: Instant) -> Bool {
        state.withLock { state in
            let isDue = state.warnedAt.map { now - $0 >= .seconds(10) } ?? true
            if isDue { state.warnedAt = now }
            return isDue
        }
    }
}
