package import Raft

// Runs whose nodes are in several zones.

extension Simulation {
    /// The longest election timeout of any node at the moment.
    var presentTimeout: Duration {
        guard profile.layout.zoneCount > 0 else { return cluster.longestTimeout }
        return nodes.reduce(cluster.longestTimeout) { max($0, $1.timing.electionTimeout.upperBound) }
    }

    /// Makes one request after another to change what the configuration says about places, until the faults end.
    func changeLayout(_ changes: LayoutChanges) {
        var changes = changes
        scheduler.schedule(after: changes.pause()) { [self] in
            guard isFaulty else { return }
            let (node, request) = changes.next(nodes)
            say("ask \(node.id): \(request)")
            node.change(request)
            changeLayout(changes)
        }
    }

    /// The true distances between those of these nodes that vote.
    package func distances(among core: [SimulatedNode]) -> QuorumDistances {
        let ids = core.map(\.id)
        return QuorumDistances(of: checker.committedConfiguration?.voters ?? []) { voter in
            guard ids.contains(voter) else { return nil }
            // Zero would mean that the round trip is not measured.
            let times = ids.map { ($0, Duration.nanoseconds(profile.layout.delay(voter, $0) * 2 + 1000)) }
            return Dictionary(uniqueKeysWithValues: times)
        }
    }

    /// Whether a leader may hand over at any time, without a fault, because others are nearer to a quorum (L20).
    func mayYield(_ leader: NodeID, among core: [SimulatedNode]) -> Bool {
        let voters = core.filter { !$0.settings.environment.isWitness }.map(\.id)
        return !distances(among: core).isNear(leader, comparedWith: voters)
    }

    /// Invariant L16: Recorded timers end within their bounds, near what the distances need. The cluster elects and
    /// commits even if round trips or syncs permanently exceed the election timeout.
    func settleTimers(_ core: [SimulatedNode]) throws(Violation) {
        guard profile.layout.zoneCount > 0 else { return }
        // The measurements from the time of the faults must be replaced first. There are 32 of each voter.
        let interval = nodes.map(\.timing.heartbeatInterval).max() ?? .zero
        // After shorter timers had to be taken back, a leader waits up to ten minutes before it tries again.
        let end = scheduler.now + interval * 100 + timeout * 20 + .seconds(600)
        while let problem = unfitTimers(core) {
            guard scheduler.now <= end else { throw failed("L16", "after healing: \(problem)") }
            try run(for: .milliseconds(100))
        }
        try converge(core, "L4", "the logs did not converge after the timers had changed")
    }

    /// Returns a description of timers that should still change, or nil if there are none.
    private func unfitTimers(_ core: [SimulatedNode]) -> String? {
        guard let configuration = leader(of: core)?.node?.status.configuration else { return "there is no leader" }
        // A sole voter has no round trips to derive timers from, and nobody waits for them.
        guard configuration.voters.count > 1 else { return nil }
        guard let timing = configuration.policy.timing else { return "no timers are recorded" }
        let bounds = profile.layout.timingBounds
        let window = configuration.leaseWindow ?? .zero
        // Twice the longest round trip, four times. Messages also wait for the loops of both nodes.
        let distance = Duration.nanoseconds(profile.layout.longestDelay - profile.layout.jitter + 5_000_000)
        let needed = max(min(distance * 16, bounds.upperBound), bounds.lowerBound, window)
        // Timers are rounded up, and replaced by shorter ones only if those save a third.
        let (least, most) = (timing.electionTimeout.lowerBound, timing.electionTimeout.upperBound)
        guard least >= bounds.lowerBound, least <= needed * 8 / 5 + .milliseconds(20) else {
            return "the minimum election timeout is \(least), although \(needed) is enough within the bounds \(bounds)"
        }
        // Three quarters more, and the time of two round trips, which is at most a quarter.
        guard most <= least * 21 / 10 + .milliseconds(20) else {
            return "the maximum election timeout is \(most), although the minimum is \(least)"
        }
        return nil
    }
}
