/// The timers of a cluster, the same on every member.
///
/// The leader derives them from the round trips that it measures and from the pauses of the voters, and records them in
/// the configuration. They are never below what ``Configuration/timingBounds`` allows.
public struct ClusterTiming: Hashable, Sendable {
    /// How often a leader sends heartbeats.
    public var heartbeatInterval: Duration
    /// How long a follower waits for a leader before it starts an election.
    public var electionTimeout: ClosedRange<Duration>

    package init(heartbeatInterval: Duration, electionTimeout: ClosedRange<Duration>) {
        self.heartbeatInterval = heartbeatInterval
        self.electionTimeout = electionTimeout
    }

    /// The reason why these timers cannot work, or nil if they can.
    var fault: String? {
        guard heartbeatInterval > .zero, electionTimeout.upperBound <= .seconds(3600) else {
            return "heartbeat \(heartbeatInterval), election timeout \(electionTimeout)"
        }
        guard electionTimeout.lowerBound > heartbeatInterval.bounded * 2 else {
            return "election timeout \(electionTimeout.lowerBound) is not above 2 × heartbeat \(heartbeatInterval)"
        }
        return electionTimeout.upperBound > electionTimeout.lowerBound
            ? nil : "election timeout \(electionTimeout.lowerBound) has no range to draw from"
    }
}

extension ClusterTiming {
    /// The timers that a cluster needs for these round trips from the leader to its voters.
    ///
    /// A follower that becomes leader may be further away from the others than this leader is, but never further than
    /// the two longest of these paths together. An election needs three round trips and three writes. A heartbeat that is
    /// lost is sent again by TCP after about one round trip and 200 ms.
    ///
    /// - Parameter leaseWindow: Voters keep a lease for this long. They would refuse a candidate that starts earlier.
    static func needed(
        for roundTrips: [Duration], pause: Duration = .zero, leaseWindow: Duration?,
        within bounds: ClosedRange<Duration>
    ) -> ClusterTiming {
        // What takes longer than the bounds allow was no round trip, but a pause.
        let furthest = min(roundTrips.sorted(by: >).prefix(2).reduce(.zero, +), bounds.upperBound / 4)
        let wanted = max(furthest * 4, RecentPauses.electionTimeout(for: pause)).rounded
        let least = max(min(max(wanted, bounds.lowerBound), bounds.upperBound), leaseWindow ?? .zero)
        return ClusterTiming(
            heartbeatInterval: (least / 8).rounded, electionTimeout: least...(least / 4 * 7 + furthest))
    }

    func lengthened(toPercentage percentage: Int) -> ClusterTiming {
        // Every step asks for the timers, and dividing durations is slow.
        guard percentage != 100 else { return self }
        let (least, most) = (electionTimeout.lowerBound, electionTimeout.upperBound)
        return ClusterTiming(
            heartbeatInterval: heartbeatInterval, electionTimeout: least * percentage / 100...most * percentage / 100)
    }

    /// Whether timers that were derived before should be replaced by these. Longer ones are needed at once; shorter ones
    /// are only worth an entry in the log if they save much.
    func isWorthReplacing(_ old: ClusterTiming, mayShorten: Bool) -> Bool {
        electionTimeout.lowerBound > old.electionTimeout.lowerBound
            || (mayShorten && electionTimeout.lowerBound * 3 < old.electionTimeout.lowerBound * 2)
    }
}

extension Configuration {
    /// The timers of this node in a cluster that has recorded these, or none. What its operator has set wins: recorded timers
    /// that elect nobody could never be replaced otherwise.
    package func timing(recorded: ClusterTiming?, isLeader: Bool = false) -> ClusterTiming {
        var chosen = ClusterTiming(heartbeatInterval: heartbeatInterval, electionTimeout: electionTimeout)
        guard let recorded else { return chosen }
        if !environment.hasOwnTiming, let timingBounds {
            guard recorded.electionTimeout.lowerBound < timingBounds.lowerBound else { return recorded }
            chosen = .needed(for: [], leaseWindow: nil, within: timingBounds)
        }
        // Until this node has recorded its choice as leader, the others expect and send heartbeats as recorded.
        let intervals = (chosen.heartbeatInterval, recorded.heartbeatInterval)
        chosen.heartbeatInterval = isLeader ? min(intervals.0, intervals.1) : max(intervals.0, intervals.1)
        return chosen
    }
}

extension Duration {
    /// Rounded up by at most a quarter, so that small differences between measurements give the same timers: 40, 50, 60,
    /// 70, 80, 100, 120, 140, 160 ms, and so on.
    fileprivate var rounded: Duration {
        let milliseconds = Int64((self + .microseconds(999)) / .milliseconds(1))
        var step: Int64 = 5
        while milliseconds > step * 8 { step *= 2 }
        return .milliseconds(max((milliseconds + step - 1) / step * step, 5))
    }
}
