/// Derives the election timeouts of all groups on a host from its round trips to the other hosts, and from its own pauses, by
/// the rule of ``ClusterTiming``. Nothing is recorded: resting groups measure nothing, and safety does not depend on timers.
package struct HostTimers: Sendable {
    /// How long timers stay before shorter ones replace them.
    private static var hold: Duration { .seconds(30) }

    private let configured: ClusterTiming
    /// Nil if the operator has set the timers.
    private let bounds: ClosedRange<Duration>?
    private var pauses = RecentPauses()
    private var neededAt = Instant.zero
    /// The election timeouts in force, as a percentage of the configured ones.
    package private(set) var percentage = 100

    package init(_ settings: Configuration) {
        configured = settings.bounded.timing(recorded: nil)
        bounds = settings.derivesTiming ? settings.timingBounds : nil
    }

    package var timing: ClusterTiming { configured.lengthened(toPercentage: percentage) }

    package mutating func note(pause: Duration, now: Instant) { if pause > .zero { pauses.note(pause, now: now) } }

    package mutating func note(roundTrips: [Duration], now: Instant) {
        guard let bounds else { return }
        let pause = Duration.milliseconds(pauses.longestMilliseconds(now: now))
        let needed = ClusterTiming.needed(for: roundTrips, pause: pause, leaseWindow: nil, within: bounds)
        let wanted = max(Int(needed.electionTimeout.lowerBound * 100 / configured.electionTimeout.lowerBound), 100)
        if wanted >= percentage || now - neededAt >= Self.hold { (percentage, neededAt) = (wanted, now) }
    }
}

extension Configuration {
    /// Sets the timers from which those of a host are derived.
    package mutating func deriveTiming(from least: ClusterTiming) {
        (heartbeatInterval, electionTimeout) = (least.heartbeatInterval, least.electionTimeout)
        timingBounds = least.electionTimeout.lowerBound...(.seconds(10))
        environment.hasOwnTiming = false
    }
}
