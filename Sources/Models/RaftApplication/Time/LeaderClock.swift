internal import Raft

/// The time that a leader gives to entries: that of the wall clocks, unless they are behind the cluster's time. Pure.
///
/// Then the time continues from there at 99 % of its speed. So timers keep working after the clocks were ahead, and
/// the wall clocks catch up in the end.
struct LeaderClock {
    private var known: (time: LeaderTime, at: Instant)?

    /// - Parameter reading: the wall clock, or the time of the last applied entry.
    mutating func time(atLeast reading: LeaderTime, now: Instant) -> LeaderTime {
        if let known, case let continued = known.time + max(now - known.at, .zero) * 99 / 100, continued > reading {
            return continued
        }
        known = (reading, now)
        return reading
    }
}
