/// Limits how many refusals of each caller are recorded, so that none can fill the disk or hide another. Pure.
struct RefusalBudget {
    /// A caller gets this many records at once, and one more at each ``interval``.
    static let burstCount = 200
    static let interval = Duration.milliseconds(100)

    /// For each caller, when its budget is whole again, and how many refusals were left out.
    private var callers: [String: (fullAt: Duration, skippedCount: Int)] = [:]

    /// - Returns: whether to record a refusal.
    mutating func admit(_ caller: String, at now: Duration) -> Bool {
        var (fullAt, skippedCount) = callers[caller] ?? (now, 0)
        let isAdmitted = fullAt - now < Self.interval * Self.burstCount
        if isAdmitted { fullAt = max(fullAt, now) + Self.interval } else { skippedCount += 1 }
        callers[caller] = (fullAt, skippedCount)
        return isAdmitted
    }

    /// Returns how many refusals of each caller were left out since the last call.
    mutating func takeSkipped(at now: Duration) -> [(caller: String, count: Int)] {
        defer { callers = callers.compactMapValues { $0.fullAt > now ? ($0.fullAt, 0) : nil } }
        return callers.filter { $0.value.skippedCount > 0 }.map { ($0.key, $0.value.skippedCount) }.sorted {
            $0.caller < $1.caller
        }
    }
}
