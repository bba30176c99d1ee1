internal import Raft

/// Decides, for one term of a leader, when it proposes an entry for timers and which effects it runs. Pure.
///
/// A step needs the state, which can be read only between two runs of commands. So each step also copies the values of the
/// effects that come next, and a slot that becomes free meanwhile is refilled from those.
struct SchedulerRules {
    /// What to do now.
    struct Step {
        /// Propose an entry that fires the due timers, and says that these effects are done.
        var upkeep: [EffectID]?
        /// Whether that entry also resumes the timers whose quarantine has ended.
        var resumesTimers = false
        var start: [Attempt] = []
        /// The queue of each of these.
        var queues: [String] = []
        /// Effects that have no attempt left. The entry that says so takes the place of an attempt.
        var giveUp: [(attempt: Attempt, failure: Failure)] = []
        /// Effects whose attempts have ignored their cancellation, and have lost their slots.
        var stuck: [EffectID] = []
        /// Poll again after this time, even if nothing is applied.
        var wake: Duration?
    }
    struct Attempt: Equatable {
        let id: EffectID
        let number: Int
    }
    /// An effect of any type, which may itself be an optional.
    private struct Value {
        let effect: any Sendable
        init(_ effect: some Sendable) { self.effect = effect }
    }
    struct Failure {
        var count: Int
        var reason: String
        var limits = EffectLimits()
        /// How many of the attempts do not count towards the limit.
        var excusedCount = 0

        var isFinal: Bool { limits.maximumAttempts.map { count - excusedCount >= $0 } ?? false }
    }

    static let pauses = Duration.milliseconds(100)...Duration.seconds(30)
    /// The wall clock can jump, so it is read at least this often while a timer is set.
    private let longestSleep: Duration

    /// How long a cancelled attempt may keep its slot.
    static let grace = Duration.seconds(5)
    /// An effect with this many attempts that never returned waits for one of them, because each keeps its memory.
    static let maximumStuckCount = 3

    /// How many effects one entry may report.
    private let maximumReportCount: Int
    /// The last effect that was put into its queue.
    private var cursor: EffectID?
    private var running: [EffectID: (number: Int, since: Instant, limits: EffectLimits, givesUp: Bool)] = [:]
    private var queues: [String: EffectQueue] = [:]
    /// Of the effects in the queues, as far as they say more than the queue's name.
    private var ownLimits: [EffectID: EffectLimits] = [:]
    /// Of the effects that are prepared, running, or waiting for a retry.
    private var values: [EffectID: Value] = [:]
    /// No running attempt has begun earlier.
    private var earliestStart: Instant?
    private var stuckCounts: [EffectID: Int] = [:]
    private(set) var failures: [EffectID: Failure] = [:]
    /// The effects that wait for the end of a quarantine, with its reason. They are in no queue.
    private(set) var suspended: [EffectID: String] = [:]
    /// The effects whose quarantine has ended since the last step.
    private var resumed: [EffectID] = []
    /// The quarantines that the last entry for timers has named; nil if they are not known.
    private var proposedQuarantine: TimerQuarantine?
    private var beganAt: Instant?
    private var done: [EffectID] = []
    private var isProposing = false
    private var proposesAfter: Instant?
    private var wakesAt: Instant?

    /// - Parameter isOnHost: whether the process may lead thousands of groups.
    init(maximumReportCount: Int, isOnHost: Bool = false) {
        self.maximumReportCount = maximumReportCount
        longestSleep = .seconds(isOnHost ? 10 : 1)
    }

    /// - Parameters:
    ///   - isAhead: whether `time` is ahead of the wall clocks.
    ///   - slotCount: how many effects of a queue may run at once, unless it has a limit of its own.
    ///   - timeout: after which an attempt is cancelled.
    ///   - mayGiveUp: false while the version that a limit needs is not in use. An effect without attempts then waits.
    ///   - limits: asked once for each of the ``newEffects(in:)`` that is not suspended.
    mutating func step<Machine>(
        _ context: ApplicationContext<Machine>, time: LeaderTime, isAhead: Bool = false, now: Instant,
        slotCount: Int, timeout: Duration = .seconds(60), timerQuarantine: TimerQuarantine = TimerQuarantine(),
        mayGiveUp: (EffectLimits) -> Bool = { _ in true },
        limits: (Machine.Effect, EffectID) -> EffectLimits = { effect, _ in Machine.limits(of: effect) }
    ) -> Step {
        let patience = min(timeout, .seconds(1 << 30)) + Self.grace
        var step = Step(stuck: abandon(before: now - patience, now: now))
        enqueue(context, limits)
        for name in queues.keys.sorted() {
            fillSlots(of: name, slotCount: slotCount, mayGiveUp: mayGiveUp, now: now, &step) {
                context.effects[$0].map(Value.init)
            }
            guard slotCount > 0 else { continue }
            for id in queues[name]?.prepare() ?? [] { values[id] = context.effects[id].map(Value.init) }
        }
        var wake = queues.values.compactMap { $0.nextRetry(usualSlotCount: slotCount) }.min()
        // A wake cannot be cancelled, so none is set far ahead.
        if !running.isEmpty { wake = min(wake ?? now + .seconds(1), now + .seconds(1)) }
        if !isProposing {
            let forTimers = nextUpkeep(context, isAhead: isAhead, now).map { now + min($0 - time, longestSleep) }
            step.resumesTimers = context.timers.heldCount > 0 && timerQuarantine != proposedQuarantine
            if let wanted = done.isEmpty && !step.resumesTimers ? forTimers : now {
                let due = max(wanted, proposesAfter ?? wanted)
                if due <= now { step.upkeep = takeReport() } else { wake = min(wake ?? due, due) }
            }
        }
        if step.upkeep != nil { proposedQuarantine = timerQuarantine }
        if let wake, wakesAt.map({ $0 <= now || wake < $0 }) ?? true {
            wakesAt = wake
            step.wake = wake - now
        }
        return step
    }

    /// Fills the free slots of a queue without the state. The result has only attempts, and effects to give up.
    mutating func refill(_ queue: String, slotCount: Int, now: Instant, mayGiveUp: (EffectLimits) -> Bool) -> Step {
        var step = Step()
        fillSlots(of: queue, slotCount: slotCount, mayGiveUp: mayGiveUp, now: now, &step, pending: nil)
        return step
    }

    /// The value of an effect that a step has named.
    func effect<Effect>(_ id: EffectID, as _: Effect.Type) -> Effect? {
        guard let value = values[id] else { return nil }
        return value.effect as? Effect
    }

    /// While the time is ahead of the clocks, the next leader continues from the last entry. So a leader records its progress:
    /// often at first, since terms may be short.
    private mutating func nextUpkeep(
        _ context: ApplicationContext<some ReplicatedApplication>, isAhead: Bool, _ now: Instant
    ) -> LeaderTime? {
        let began = beganAt ?? now
        beganAt = began
        guard let due = context.nextUpkeep else { return nil }
        guard isAhead else { return due }
        return min(due, context.now + min(max((now - began) / 8, .milliseconds(50)), .seconds(60)))
    }

    private mutating func abandon(before limit: Instant, now: Instant) -> [EffectID] {
        guard let earliest = earliestStart, earliest <= limit else { return [] }
        let late = running.filter { $0.value.since <= limit }.sorted { $0.key < $1.key }
        for (id, attempt) in late {
            stuckCounts[id, default: 0] += 1
            _ = ended(
                Attempt(id: id, number: attempt.number), failure: "it has timed out, and ignores its cancellation",
                now: now)
        }
        earliestStart = running.values.map(\.since).min()
        return late.map(\.key)
    }

    /// Forgets the failures of an effect that is no longer pending.
    mutating func dropped(_ id: EffectID) {
        failures[id] = nil
        stuckCounts[id] = nil
        ownLimits[id] = nil
        values[id] = nil
        suspended[id] = nil
    }

    /// Lets one of the ``newEffects(in:)`` wait, or one whose attempt the last step has asked for. That attempt does not count.
    mutating func suspend(_ id: EffectID, because reason: String) {
        suspended[id] = reason
        values[id] = nil
        guard let attempt = running.removeValue(forKey: id) else { return }
        queues[attempt.limits.queue]?.freeSlot(isRetry: attempt.number > 1)
    }

    /// Treats all suspended effects as new. The caller must suspend again those that still have to wait.
    mutating func resumeSuspended() {
        resumed += suspended.keys.sorted()
        suspended = [:]
    }

    /// Those that the next step puts into their queues.
    func newEffects(in context: ApplicationContext<some ReplicatedApplication>) -> [EffectID] {
        resumed
            + Array(
                sequence(state: cursor) { last in
                    last = context.runnableEffect(after: last)
                    return last
                })
    }

    private mutating func takeReport() -> [EffectID] {
        let report = Array(done.suffix(maximumReportCount))
        done.removeLast(report.count)
        isProposing = true
        return report
    }

    private mutating func enqueue<Machine>(
        _ context: ApplicationContext<Machine>, _ limitsOf: (Machine.Effect, EffectID) -> EffectLimits
    ) {
        guard context.effects.count > 0 else { return }
        for id in context.effects.inOrderOfRequests(newEffects(in: context)) {
            cursor = max(cursor ?? id, id)
            guard suspended[id] == nil, let effect = context.effects[id] else { continue }
            let limits = limitsOf(effect, id)
            queues[limits.queue, default: EffectQueue()].append(id)
            queues[limits.queue]?.maximumConcurrent = limits.maximumConcurrent
            if limits != EffectLimits(queue: limits.queue) { ownLimits[id] = limits }
        }
        resumed = []
    }

    /// - Parameter pending: the value of an effect in the state; nil if the state is not at hand.
    private mutating func fillSlots(
        of name: String, slotCount: Int, mayGiveUp: (EffectLimits) -> Bool, now: Instant, _ step: inout Step,
        pending: ((EffectID) -> Value?)?
    ) {
        while let id = queues[name]?.next(now: now, usualSlotCount: slotCount, onlyPrepared: pending == nil) {
            if let pending { values[id] = pending(id) }
            guard values[id] != nil else {
                dropped(id)
                continue
            }
            let limits = ownLimits[id] ?? EffectLimits(queue: name)
            let givesUp = failures[id]?.isFinal == true
            if givesUp, !mayGiveUp(limits) {
                retry(id, limits, at: now + .seconds(1))
                continue
            }
            let attempt = Attempt(id: id, number: (failures[id]?.count ?? 0) + 1)
            queues[name]?.takeSlot(isRetry: attempt.number > 1)
            earliestStart = earliestStart ?? now
            running[id] = (attempt.number, now, limits, givesUp)
            if givesUp, let failure = failures[id] {
                step.giveUp.append((attempt, failure))
            } else {
                step.start.append(attempt)
                step.queues.append(name)
            }
        }
        if queues[name]?.isIdle == true { queues[name] = nil }
    }

    private mutating func retry(_ id: EffectID, _ limits: EffectLimits, at due: Instant) {
        queues[limits.queue, default: EffectQueue()].retry(id, at: due)
        queues[limits.queue]?.maximumConcurrent = limits.maximumConcurrent
    }

    /// Notes that the wake for `time` has come. The clock may still show a little less.
    mutating func woke(for time: Instant) { if wakesAt == time { wakesAt = nil } }

    /// Notes the end of an attempt. After a failure, returns the pause before the next one.
    ///
    /// - Parameter isExcused: whether the failure says nothing about the effect, so that it uses up no attempt.
    mutating func ended(_ attempt: Attempt, failure: String?, isExcused: Bool = false, now: Instant) -> Duration? {
        let id = attempt.id
        guard let (number, _, limits, givesUp) = running[id], number == attempt.number else {
            guard let count = stuckCounts[id] else { return nil }
            if count == Self.maximumStuckCount, let failure = failures[id], !failure.isFinal {
                retry(id, failure.limits, at: now)
            }
            stuckCounts[id] = count > 1 ? count - 1 : nil
            return nil
        }
        running[id] = nil
        queues[limits.queue]?.freeSlot(isRetry: attempt.number > 1)
        guard let failure else {
            dropped(id)
            done.append(id)
            return nil
        }
        var pause = min(Self.pauses.lowerBound * (1 << min(attempt.number - 1, 16)), Self.pauses.upperBound)
        var noted = failures[id] ?? Failure(count: 0, reason: "")
        let wasFinal = noted.isFinal
        noted.count = attempt.number
        noted.limits = limits
        // If the entry that gives up has failed, the application must still learn why the effect has.
        if !givesUp {
            noted.reason = failure.cut(toBytes: 300)
            if isExcused { noted.excusedCount += 1 }
        }
        failures[id] = noted
        if noted.isFinal, !wasFinal { pause = .zero }
        if noted.isFinal || stuckCounts[id] != Self.maximumStuckCount { retry(id, limits, at: now + pause) }
        return pause
    }

    /// Notes the result of the entry that a step has asked for.
    mutating func proposed(_ report: [EffectID], isApplied: Bool, now: Instant) {
        isProposing = false
        guard !isApplied else { return }
        done += report
        proposesAfter = now + Self.pauses.lowerBound
        proposedQuarantine = nil
    }
}

extension ApplicationContext {
    /// When an entry is needed to fire a timer, to show that leases can be renewed, or to forget keys; nil if none is.
    fileprivate var nextUpkeep: LeaderTime? {
        // The timers from before the upgrade need the id of the group in each backup, and any entry brings it.
        if origins.groupID == nil, timers.count > 0, clusterVersion >= .entrySeeds { return now }
        var due = timers.nextDue ?? .trapped
        if let rank = timers.queue.leaseCounts.keys.min() {
            due = min(due, now + LeaseClock.longestPause(ofRank: rank))
        }
        if let expiry = keys.log.nextExpiry {
            // Any client's message forgets them too. So a busy group needs no such entry, and an idle one only one a minute.
            due = min(due, expiry + .seconds(60))
        }
        return due < .trapped ? due : nil
    }
}
