internal import HeapModule
internal import Raft

/// Decides, for one term of a leader, when it proposes an entry for timers and which effects it runs. Pure.
struct DutyRules {
    /// What to do now.
    struct Step {
        /// Propose an entry that fires the due timers, and says that these effects are done.
        var upkeep: [EffectID]?
        var start: [EffectID] = []
        /// Look again after this time, even if nothing is applied.
        var wake: Duration?
    }
    private struct Retry: Comparable {
        let due: Instant
        let id: EffectID
        static func < (a: Retry, b: Retry) -> Bool { (a.due, a.id) < (b.due, b.id) }
    }

    static let pauses = Duration.milliseconds(100)...Duration.seconds(30)
    /// The wall clock can jump, so it is read at least this often while a timer is set.
    private static let longestSleep = Duration.seconds(1)

    /// How many effects one entry may report.
    private let maximumReportCount: Int
    /// The last effect that was started for the first time.
    private var cursor: EffectID?
    private var running: Set<EffectID> = []
    private var failureCounts: [EffectID: Int] = [:]
    private var retries = Heap<Retry>()
    private var done: [EffectID] = []
    private var isProposing = false
    private var proposesAfter: Instant?
    private var wakesAt: Instant?
    /// New effects and retries take turns, so that neither kind starves the other.
    private var prefersRetry = false

    init(maximumReportCount: Int) { self.maximumReportCount = maximumReportCount }

    /// - Parameter slotCount: how many effects may run at once.
    mutating func step(
        _ context: ApplicationContext<some Application>, time: LeaderTime, now: Instant, slotCount: Int
    ) -> Step {
        var step = Step()
        while running.count < slotCount, let id = next(context.effects, now) {
            running.insert(id)
            step.start.append(id)
        }
        var wake = running.count < slotCount ? retries.min?.due : nil
        if !isProposing {
            let forTimers = context.timers.nextDue.map { now + min($0 - time, Self.longestSleep) }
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

    private mutating func takeReport() -> [EffectID] {
        let report = Array(done.suffix(maximumReportCount))
        done.removeLast(report.count)
        isProposing = true
        return report
    }

    private mutating func next<Effect>(_ effects: PendingEffects<Effect>, _ now: Instant) -> EffectID? {
        while let retry = retries.min, effects[retry.id] == nil { failureCounts[retries.removeMin().id] = nil }
        let (new, hasRetry) = (effects.first(after: cursor), retries.min.map { $0.due <= now } ?? false)
        prefersRetry.toggle()
        if hasRetry, prefersRetry || new == nil { return retries.removeMin().id }
        cursor = new ?? cursor
        return new
    }

    /// Notes that the wake for `time` has come. The clock may still show a little less.
    mutating func woke(for time: Instant) { if wakesAt == time { wakesAt = nil } }

    /// Notes the end of an attempt. After a failure, returns the pause before the next one.
    mutating func ended(_ id: EffectID, isDone: Bool, now: Instant) -> Duration? {
        guard running.remove(id) != nil else { return nil }
        let count = failureCounts.removeValue(forKey: id) ?? 0
        guard !isDone else {
            done.append(id)
            return nil
        }
        let pause = min(Self.pauses.lowerBound * (1 << min(count, 16)), Self.pauses.upperBound)
        failureCounts[id] = count + 1
        retries.insert(Retry(due: now + pause, id: id))
        return pause
    }

    /// Notes the result of the entry that ``step(_:time:now:slotCount:)`` has asked for.
    mutating func proposed(_ report: [EffectID], isApplied: Bool, now: Instant) {
        isProposing = false
        guard !isApplied else { return }
        done += report
        proposesAfter = now + Self.pauses.lowerBound
    }
}
