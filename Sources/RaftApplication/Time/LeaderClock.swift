internal import Raft

/// The time that a node gives to entries: its wall clock, unless that is behind the cluster's time. Pure.
///
/// Then the time continues from there at 99 % of its speed. So timers keep working after a leader whose clock was ahead, and
/// the wall clock catches up in the end.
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
