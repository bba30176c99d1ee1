internal import HeapModule
internal import Raft

/// Decides, for one term of a leader, when it proposes an entry for timers and which effects it runs. Pure.
struct DutyRules {
    /// What to do now.
    struct Step {
        /// Propose an entry that fires the due timers, and says that these effects are done.
        var upkeep: [EffectID]?
        var start: [Attempt] = []
        /// Effects whose attempts have ignored their cancellation, and have lost their slots.
        var stuck: [EffectID] = []
        /// Look again after this time, even if nothing is applied.
        var wake: Duration?
    }
    struct Attempt: Equatable {
        let id: EffectID
        let number: Int
    }
    struct Failure {
        var count: Int
        var reason: String
    }
    private struct Retry: Comparable {
        let due: Instant
        let id: EffectID
        static func < (a: Retry, b: Retry) -> Bool { (a.due, a.id) < (b.due, b.id) }
    }

    static let pauses = Duration.milliseconds(100)...Duration.seconds(30)
    /// The wall clock can jump, so it is read at least this often while a timer is set.
    private let longestSleep: Duration

    /// How long a cancelled attempt may keep its slot.
    static let grace = Duration.seconds(5)
    /// An effect with so many attempts that never returned waits for one of them, because each keeps its memory.
    static let maximumStuckCount = 3

    /// How many effects one entry may report.
    private let maximumReportCount: Int
    /// The last effect that was started for the first time.
    private var cursor: EffectID?
    private var running: [EffectID: (number: Int, since: Instant)] = [:]
    private var runningRetryCount = 0
    /// No running attempt has begun earlier.
    private var earliestStart: Instant?
    private var stuckCounts: [EffectID: Int] = [:]
    private(set) var failures: [EffectID: Failure] = [:]
    private var beganAt: Instant?
    private var retries = Heap<Retry>()
    private var done: [EffectID] = []
    private var isProposing = false
    private var proposesAfter: Instant?
    private var wakesAt: Instant?
    /// New effects and retries take turns, so that neither kind starves the other.
    private var prefersRetry = false

    /// - Parameter isOnHost: whether the process may lead thousands of groups.
    init(maximumReportCount: Int, isOnHost: Bool = false) {
        self.maximumReportCount = maximumReportCount
        longestSleep = .seconds(isOnHost ? 10 : 1)
    }

    /// - Parameters:
    ///   - isAhead: whether `time` is ahead of the wall clocks.
    ///   - slotCount: how many effects may run at once.
    ///   - timeout: after which an attempt is cancelled.
    mutating func step(
        _ context: ApplicationContext<some Application>, time: LeaderTime, isAhead: Bool = false, now: Instant,
        slotCount: Int, timeout: Duration = .seconds(60)
    ) -> Step {
        let patience = min(timeout, .seconds(1 << 30)) + Self.grace
        var step = Step(stuck: abandon(before: now - patience, now: now))
        // Effects that time out again and again would otherwise come to hold every slot.
        let retrySlotCount = max(slotCount / 2, 1)
        while running.count < slotCount,
            let id = next(context.effects, now, mayRetry: runningRetryCount < retrySlotCount)
        {
            let number = (failures[id]?.count ?? 0) + 1
            running[id] = (number, now)
            if number > 1 { runningRetryCount += 1 }
            earliestStart = earliestStart ?? now
            step.start.append(Attempt(id: id, number: number))
        }
        var wake = running.count < slotCount && runningRetryCount < retrySlotCount ? retries.min?.due : nil
        // A wake cannot be cancelled, so none is set far ahead.
        if !running.isEmpty { wake = min(wake ?? now + .seconds(1), now + .seconds(1)) }
        if !isProposing {
            let forTimers = nextUpkeep(context, isAhead: isAhead, now).map { now + min($0 - time, longestSleep) }
            if let wanted = done.isEmpty ? forTimers : now {
                let due = max(wanted, proposesAfter ?? wanted)
                if due <= now { step.upkeep = takeReport() } else { wake = min(wake ?? due, due) }
            }
        }
        if let wake, wakesAt.map({ $0 <= now || wake < $0 }) ?? true {
            wakesAt = wake
            step.wake = wake - now
        }
        return step
    }

    /// While the time is ahead of the clocks, the next leader continues from the last entry. So a leader records its progress:
    /// often at first, since terms may be short.
    private mutating func nextUpkeep(
        _ context: ApplicationContext<some Application>, isAhead: Bool, _ now: Instant
    ) -> LeaderTime? {
        let began = beganAt ?? now
        beganAt = began
        guard let due = context.timers.nextDue, due < .held else { return nil }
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
    mutating func dropped(_ id: EffectID) { (failures[id], stuckCounts[id]) = (nil, nil) }

    private mutating func takeReport() -> [EffectID] {
        let report = Array(done.suffix(maximumReportCount))
        done.removeLast(report.count)
        isProposing = true
        return report
    }

    private mutating func next<Effect>(_ effects: PendingEffects<Effect>, _ now: Instant, mayRetry: Bool) -> EffectID? {
        while let retry = retries.min, effects[retry.id] == nil { dropped(retries.removeMin().id) }
        let (new, hasRetry) = (effects.first(after: cursor), retries.min.map { $0.due <= now } ?? false)
        prefersRetry.toggle()
        if mayRetry, hasRetry, prefersRetry || new == nil { return retries.removeMin().id }
        cursor = new ?? cursor
        return new
    }

    /// Notes that the wake for `time` has come. The clock may still show a little less.
    mutating func woke(for time: Instant) { if wakesAt == time { wakesAt = nil } }

    /// Notes the end of an attempt. After a failure, returns the pause before the next one.
    mutating func ended(_ attempt: Attempt, failure: String?, now: Instant) -> Duration? {
        let id = attempt.id
        guard running[id]?.number == attempt.number else {
            guard let count = stuckCounts[id] else { return nil }
            if count == Self.maximumStuckCount { retries.insert(Retry(due: now, id: id)) }
            stuckCounts[id] = count > 1 ? count - 1 : nil
            return nil
        }
        running[id] = nil
        if attempt.number > 1 { runningRetryCount -= 1 }
        guard let failure else {
            dropped(id)
            done.append(id)
            return nil
        }
        let pause = min(Self.pauses.lowerBound * (1 << min(attempt.number - 1, 16)), Self.pauses.upperBound)
        failures[id] = Failure(count: attempt.number, reason: failure.cut(toBytes: 300))
        if stuckCounts[id] != Self.maximumStuckCount { retries.insert(Retry(due: now + pause, id: id)) }
        return pause
    }

    /// Notes the result of the entry that a step has asked for.
    mutating func proposed(_ report: [EffectID], isApplied: Bool, now: Instant) {
        isProposing = false
        guard !isApplied else { return }
        done += report
        proposesAfter = now + Self.pauses.lowerBound
    }
}
