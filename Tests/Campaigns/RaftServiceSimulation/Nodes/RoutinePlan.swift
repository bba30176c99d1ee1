/// The settings of one ``RoutineSimulation``.
struct RoutinePlan {
    let hasCrashes: Bool
    var profile: SimulationProfile
    /// How long it takes to restore a snapshot, and to replay the log at a start. Zero for a small state.
    let restoreTime: Duration
    /// The longest round trip between two members, with a write to disk.
    let roundTrip: Duration
    /// Each call has one of these.
    let timeouts: [Duration]

    init(seed: UInt64, hasCrashes: Bool, using random: inout RandomSource) {
        self.hasCrashes = hasCrashes
        profile = SimulationProfile(seed: seed, nodeCount: random.pick([3, 3, 5]), name: .calm)
        // Two for the growth to five, and one for a replacement.
        profile.spareCount = 6 - profile.nodeCount
        profile.leaseWindow = nil
        profile.network.isOrdered = true
        profile.network.delay = 50_000...500_000
        profile.diskLatency = 50_000...2_000_000
        profile.segmentBytes = 16 << 10
        let delays: [Int64] = random.pick([[], [5_000_000, 30_000_000, 40_000_000]])
        if !delays.isEmpty { profile.layout = ClusterLayout(zoneCount: 3, delays: delays.shuffled(using: &random)) }
        // The defaults, but with a log so short that a new member needs a snapshot.
        profile.configuration = Configuration(id: 1, cluster: profile.configuration.cluster)
        profile.configuration.snapshotPolicy = SnapshotPolicy(entryCount: 500, logBytes: nil)
        profile.configuration.maximumKeptEntries = 400
        profile.makesSnapshots = true
        restoreTime = random.pick([.zero, .seconds(3)])
        let delay = (delays.max() ?? 0) + profile.network.delay.upperBound
        roundTrip = .nanoseconds(2 * delay + profile.diskLatency.upperBound)
        timeouts = hasCrashes ? [.milliseconds(300), .seconds(2), .seconds(30), .seconds(30)] : [.seconds(30)]
    }

    /// See "Routine events" in docs/internals/testing.md.
    var maximumPause: Duration { roundTrip * 16 + profile.configuration.heartbeatInterval * 3 }
}
