// The timers in force, and the election timer.

extension NodeState {
    var timing: ClusterTiming { settings.timing(recorded: membership.timing, isLeader: leader == me) }

    /// Whether the timers in force follow from measured round trips.
    private var hasDerivedTiming: Bool { membership.timing != nil && settings.derivesTiming }

    /// How long a write may take before this node neither leads nor campaigns. Derived timers may be shorter than a pause of
    /// a healthy disk, and heartbeats continue meanwhile.
    var longestWrite: Duration {
        pace.longestWrite(usually: max(timing.electionTimeout.lowerBound, settings.electionTimeout.lowerBound))
    }

    /// Whether this node waits three times as long before it campaigns, so that others can win first. True if it should
    /// never lead, if its log has no room for the commands that a leader gets, if it has stepped down for others, or if it
    /// rebuilds its state.
    private var delaysElection: Bool { preference == .never || logShortage != nil || standsBack || isRebuilding }

    var isRebuilding: Bool {
        repair != nil || lastApplied < min(settings.environment.leadsAfterApplying, log.last.index)
    }

    /// Restarts the wait for a leader. With derived timers it ends in the first third of their range: candidates that begin
    /// together agree on one of them, and only their later rounds need the whole range.
    mutating func resetElectionTimer() {
        let range = timing.electionTimeout
        resetElectionTimer(
            within: hasDerivedTiming ? range.lowerBound...(range.lowerBound * 2 + range.upperBound) / 3 : range)
    }

    private mutating func resetElectionTimer(within usual: ClosedRange<Duration>) {
        shortRounds = 0
        let factor = pace.factor * (delaysElection ? 3 : 1)
        let range = factor == 1 ? usual : usual.lowerBound * factor...usual.upperBound * factor
        electionTimer.reset(now: now, range: range, random: &random)
    }

    /// Shortens the election timer because the leader is known to be gone. Voters campaign at a random time within one
    /// heartbeat interval (Raft §5.2), and those that wait for others a little later.
    mutating func shortenElectionTimeout() {
        let beat = timing.heartbeatInterval
        electionTimer.reset(now: now, range: delaysElection ? beat * 2...beat * 3 : .zero...beat, random: &random)
        shortRounds = Self.maximumShortRounds
    }

    /// Expects heartbeats again, because the link to a resting leader has closed, or its host has been silent for the
    /// minimum election timeout. So that part of the wait is over.
    mutating func endRest() {
        guard isResting else { return }
        restTerm = nil
        guard mayCampaign else { return }
        let (beat, range) = (timing.heartbeatInterval, timing.electionTimeout)
        resetElectionTimer(within: beat...(beat + range.upperBound - range.lowerBound))
        // Of the many groups that wake together, some split their vote.
        shortRounds = 2
    }

    /// Sets the timeout of an election round. Candidates that know the leader to be gone start within one heartbeat
    /// interval of each other. They split the vote more often, so their next rounds begin sooner than the election
    /// timeout.
    mutating func startRoundTimer() {
        guard shortRounds > 0 else { return resetElectionTimer(within: timing.electionTimeout) }
        let beat = timing.heartbeatInterval
        // A round must outlast a round trip. With derived timers that can take two heartbeat intervals.
        let least = beat * ((hasDerivedTiming ? 3 : 1) + (delaysElection ? 2 : 0))
        electionTimer.reset(now: now, range: least...least + beat, random: &random)
    }

    /// Returns to the usual election timeouts once the leader of this term has committed an entry. Heartbeats do not wait
    /// for answers, so they keep these timers from running out however long the way is.
    mutating func restorePace() {
        if !pace.isUsual, log.term(at: commitIndex) == currentTerm { pace.restore() }
    }
}
