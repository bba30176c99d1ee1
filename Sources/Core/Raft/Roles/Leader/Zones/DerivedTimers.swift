// Derived timers: the leader computes the election timeout and the heartbeat interval from the round trips that it measures
// (``ClusterTiming``) and from the pauses of the voters (``RecentPauses``), and records them in the configuration.
//
// Why it is safe: Raft's safety does not depend on timers. Leases do, but their window is recorded separately, and derived
// timers never fall below what it needs.
//
// Why it makes progress: timers that are too short cannot stay in force, because rounds get longer after failed elections
// (``ElectionPace``), and a value that the operator sets wins over the recorded one.

/// When a leader may shorten the timers.
struct DerivedTimers: Sendable {
    /// When this leader last changed the timers, or began to lead.
    var since: Instant = .zero
    /// How long timers stay before shorter ones replace them. Grows when these turn out to be too short.
    private var pause: Duration = .seconds(30)
    private var wereShortened = false

    func mayShorten(now: Instant) -> Bool { now - since >= pause }

    mutating func changed(from old: ClusterTiming?, to new: ClusterTiming?, now: Instant) {
        since = now
        guard let old, let new else { return }
        let isShorter = new.electionTimeout.lowerBound < old.electionTimeout.lowerBound
        if wereShortened, !isShorter { pause = min(pause * 2, .seconds(600)) }
        wereShortened = isShorter
    }
}

extension LeaderRules {
    /// The timers for the cluster. The old ones stay until others are much better, or until enough is measured.
    func neededTiming(_ configuration: ClusterConfiguration, _ state: borrowing NodeState) -> ClusterTiming? {
        guard let bounds = state.settings.timingBounds, state.settings.derivesTiming else { return nil }
        let old = configuration.policy.timing
        var measured: [Duration] = []
        var pause = state.pauses.longestMilliseconds(now: state.now)
        for voter in configuration.voters where voter != state.me {
            // A voter that is down has no part in this: its last answers may have been slow for the same reason. Nor has
            // one whose link flaps.
            guard let at = position(of: voter), isInContact(voter, state), !progress[at].presence.link.isFlapping else {
                continue
            }
            // One that has just come may be far away.
            guard let longest = progress[at].contact.roundTrip.longest else { return old }
            measured.append(longest)
            // A witness never sends heartbeats.
            if !progress[at].isWitness { pause = max(pause, progress[at].facts.pauseMilliseconds) }
        }
        guard !measured.isEmpty else { return old }
        let needed = ClusterTiming.needed(
            for: measured, pause: .milliseconds(pause), leaseWindow: configuration.leaseWindow, within: bounds)
        guard let old else { return needed }
        // Load makes round trips longer for a while. Shorter timers wait until that is over.
        let mayShorten = leadership.timers.mayShorten(now: state.now)
        return needed.isWorthReplacing(old, mayShorten: mayShorten) ? needed : old
    }

    /// Whether a heartbeat to this peer waits behind the data of a member that catches up: the peer itself, or another
    /// one in its distant zone. That queue ends with this leader, so it would not delay an election.
    func isLinkFilled(to at: Int, _ state: borrowing NodeState) -> Bool {
        let zone = progress[at].relay.distantZone
        for other in progress.indices where other == at || (zone != 0 && progress[other].relay.distantZone == zone) {
            if case .snapshot = progress[other].state { return true }
            guard progress[other].inflightBytes >= Progress.worthwhileBytes else { continue }
            let due = rounds.commitIndex(at: state.now - Self.toleratedLag) ?? state.commitIndex
            if progress[other].matchIndex < due { return true }
        }
        return false
    }
}
