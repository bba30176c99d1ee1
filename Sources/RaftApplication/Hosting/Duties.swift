internal import Logging
package import Raft

/// What runs the effects of an application.
package struct EffectPerformer<Effect>: Sendable {
    package var maximumConcurrent: Int
    /// Begins an attempt for the leader of a term, and reports its end: with an error, or nil if it is done.
    package var perform: @Sendable (Effect, EffectID, Term, _ ended: @escaping @Sendable ((any Error)?) -> Void) -> Void

    package init(
        maximumConcurrent: Int,
        perform:
            @escaping @Sendable (Effect, EffectID, Term, _ ended: @escaping @Sendable ((any Error)?) -> Void) -> Void
    ) {
        self.maximumConcurrent = maximumConcurrent
        self.perform = perform
    }
}

/// Carries out the ``DutyRules`` while a node leads. It has no task, so the simulator can run it.
final class Duties<Machine: Application>: Sendable {
    typealias Node = RaftNode<HostedApplication<Machine>>

    private struct State {
        /// The term that the node leads.
        var term: Term?
        /// Nil until the node has applied everything of earlier terms.
        var rules: DutyRules?
        var isLooking = false
        var awaitsPerformer = false
        var performer: EffectPerformer<Machine.Effect>?
        var counts = (timers: 0, effects: 0)
        var failureCount = 0
        var warnedAt: Instant?
    }

    private weak let node: Node?
    private let loop: any Loop
    private let clock: NodeTime
    private let maximumReportCount: Int
    private let logger: Logger
    private let state = Locked(State())

    init(_ node: Node, _ clock: NodeTime, maximumCommandBytes: Int, logger: Logger) {
        self.node = node
        self.clock = clock
        self.logger = logger
        loop = node.loop
        maximumReportCount = min(max((maximumCommandBytes - 16) / 12, 1), 1000)
        node.onLeadershipChange { [self] change in
            let term: Term? = if case .gained(let term) = change { term } else { nil }
            state.withLock { ($0.term, $0.rules, $0.counts) = (term, nil, (0, 0)) }
            if let term { catchUp(term) }
        }
    }

    var gauges: [String: Double] {
        state.withLock {
            [
                "timers": Double($0.counts.timers), "pending_effects": Double($0.counts.effects),
                "effect_failures": Double($0.failureCount),
            ]
        }
    }

    /// - Returns: false if another one is set already.
    @discardableResult
    func setPerformer(_ performer: EffectPerformer<Machine.Effect>?) -> Bool {
        defer { lookSoon() }
        return state.withLock { state in
            guard performer == nil || state.performer == nil else { return false }
            state.performer = performer
            return true
        }
    }

    /// Waits for the entries of earlier leaders, which may say that effects are done.
    private func catchUp(_ term: Term) {
        guard state.withLock({ $0.term == term }) else { return }
        node?.lookWithIndex(.linearizable, timeout: nil) { [self] machine, index in
            state.withLock { if $0.term == term { $0.rules = DutyRules(maximumReportCount: maximumReportCount) } }
            follow(term, machine, index)
        } failure: { [self] _ in
            loop.after(DutyRules.pauses.lowerBound, Block { [self] in catchUp(term) })
        }
    }

    private func follow(_ term: Term, _ machine: borrowing HostedApplication<Machine>, _ index: LogIndex) {
        guard state.withLock({ $0.term == term }) else { return }
        act(on: machine.context)
        node?.look(after: index) { [self] in
            follow(term, $0, $1)
        } failure: { _ in
        }
    }

    private func lookSoon() {
        let isNeeded = state.withLock { state in
            guard state.rules != nil, !state.isLooking else { return false }
            state.isLooking = true
            return true
        }
        guard isNeeded else { return }
        node?.look(.local, timeout: nil) { [self] machine in
            state.withLock { $0.isLooking = false }
            act(on: machine.context)
        } failure: { [self] _ in
            state.withLock { $0.isLooking = false }
            loop.after(DutyRules.pauses.lowerBound, Block { [self] in lookSoon() })
        }
    }

    private func act(on context: ApplicationContext<Machine>) {
        let (time, now) = (clock.time(atLeast: context.now), loop.now)
        let (term, step, performer) = state.withLock { state in
            if state.rules != nil { state.counts = (context.timers.count, context.effects.count) }
            let slotCount = state.performer?.maximumConcurrent ?? 0
            return (state.term, state.rules?.step(context, time: time, now: now, slotCount: slotCount), state.performer)
        }
        guard let term, let step else { return }
        if let wake = step.wake { loop.after(wake, Block { [self] in woke(for: now + wake) }) }
        if let report = step.upkeep { propose(report, at: time, in: term) }
        for id in step.start {
            guard let effect = context.effects[id] else { continue }
            performer?.perform(effect, id, term) { [self] in ended(id, in: term, $0) }
        }
        if performer == nil, context.effects.count > 0 { awaitPerformer() }
    }

    private func woke(for time: Instant) {
        state.withLock { $0.rules?.woke(for: time) }
        lookSoon()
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
                        "this leader runs no effects (\(count) waiting); call performEffects on every member")
                }
                lookSoon()
            })
    }

    private func propose(_ report: [EffectID], at time: LeaderTime, in term: Term) {
        let command = HostedCommand<Machine.Command>(.upkeep(time, done: report), requiredVersion: Machine.firstVersion)
        node?.propose(command, options: ProposalOptions(term: term)) { [self] result in
            let (isApplied, now) = ((try? result.get()) != nil, loop.now)
            state.withLock { if $0.term == term { $0.rules?.proposed(report, isApplied: isApplied, now: now) } }
            lookSoon()
        }
    }

    private func ended(_ id: EffectID, in term: Term, _ error: (any Error)?) {
        let now = loop.now
        let pause = state.withLock { state -> Duration? in
            guard state.term == term, let pause = state.rules?.ended(id, isDone: error == nil, now: now) else {
                return nil
            }
            state.failureCount += 1
            return pause
        }
        if let pause, let error, isTimeToWarn(now) {
            logger.warning("effect \(id) has failed, and is tried again in \(pause): \(error)")
        }
        lookSoon()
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

/// The ``LeaderClock`` of one node, for any thread.
final class NodeTime: Sendable {
    private let loop: any Loop
    private let wallClock: @Sendable () -> LeaderTime
    private let clock = Locked(LeaderClock())

    init(_ loop: any Loop, wallClock: @escaping @Sendable () -> LeaderTime) {
        self.loop = loop
        self.wallClock = wallClock
    }

    func time(atLeast applied: LeaderTime = LeaderTime(nanoseconds: 0)) -> LeaderTime {
        let reading = max(wallClock(), applied)
        return clock.withLock { $0.time(atLeast: reading, now: loop.now) }
    }
}
