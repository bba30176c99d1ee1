/// Counts a client's writes at the leader, and decides when to report them. Pure.
///
/// A leader that follows the writes learns from these reports where its distant clients are.
struct WriteReports: Sendable {
    private var count: UInt32 = 0
    private var nextReport = Duration.zero
    /// Until then the leader gets no reports, because it does not use them.
    private var pausedUntil = Duration.zero

    private static let interval = Duration.seconds(1)
    private static let pause = Duration.seconds(300)

    mutating func noteWrite(count more: UInt32 = 1) { count += min(more, .max - count) }

    mutating func noteUnwanted(now: Duration) { pausedUntil = now + Self.pause }

    /// Another leader may use the reports.
    mutating func noteNewLeader() { (count, pausedUntil) = (0, .zero) }

    /// Returns the number of writes to report now, or nil. Writes during a pause are never reported.
    mutating func take(now: Duration) -> UInt32? {
        guard now >= nextReport, count > 0 else { return nil }
        defer { (count, nextReport) = (0, now + Self.interval) }
        return now >= pausedUntil ? count : nil
    }
}
