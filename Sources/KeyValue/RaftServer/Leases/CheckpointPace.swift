/// Decides when a leader writes the idle times of leases. Often at first, so that even short terms count; then so rarely
/// that a restart forgets a fifth of the term, or five minutes.
///
/// A restart of all members extends a lease by the time since the last such entry. The entries are at least a second
/// apart, or a millisecond for each lease if that is longer. A state that is rebuilt from a snapshot lacks the earlier
/// ones.
struct CheckpointPace {
    private var times: (first: Duration, last: Duration)?

    /// - Parameter leaseCount: limits the work to a thousand leases per second.
    mutating func isDue(now: Duration, leaseCount: Int) -> Bool {
        let (first, last) = times ?? (now, now)
        let interval = max(min((last - first) / 4, .seconds(300)), .seconds(1), .milliseconds(leaseCount))
        let isDue = now - last >= interval
        times = (first, isDue ? now : last)
        return isDue
    }
}
