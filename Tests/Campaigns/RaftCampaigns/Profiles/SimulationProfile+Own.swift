internal import Raft

// Settings that differ between nodes, within the allowed limits.

extension SimulationProfile {
    /// The settings of this node.
    ///
    /// If ``variation`` is not 0, each node has its own timeouts and limits. No node has a shorter election timeout
    /// than ``configuration`` says, because leases depend on it. No node sends fewer heartbeats, or assumes a smaller
    /// clock drift. With zones, no node has timers of its own.
    func settings(of id: NodeID) -> Configuration {
        let hasZones = layout.zoneCount > 0
        var own = hasZones ? configuration.withoutTimers(within: layout.timingBounds) : configuration
        own.id = id
        own.zone = ClusterLayout.name(ofZone: layout.zone(of: id))
        own.environment.isWitness = id == witness
        // The key-value service has commands that its first release does not know.
        if name == .keyvalue { own.applicationVersion = 1 }
        // A witness applies no commands, so its program need not know the newest ones.
        if name == .churn, witness != nil, id != witness { own.applicationVersion = 1 }
        if olderNodes != 0 {
            let isOlder = olderNodes >> Int(id.rawValue - 1) & 1 == 1
            own.environment.play(isOlder ? .lowest : .newest)
            // So a newer leader finds the cluster below the lowest version.
            if isOlder { own.raisesClusterVersion = false }
            // The newer nodes also have a command that the older ones cannot apply.
            own.applicationVersion = isOlder ? 0 : 1
        }
        guard variation != 0 else { return own }
        var random = RandomSource(seed: variation &+ id.rawValue &* 0x9E37_79B9_7F4A_7C15)
        func pick<Value>(_ values: [Value]) -> Value { random.pick(values) }
        let halves = pick([2, 2, 3, 4])
        let beats = pick([1, 1, 2])
        if !hasZones {
            let usual = configuration.electionTimeout
            own.electionTimeout = (usual.lowerBound * halves / 2)...(usual.upperBound * halves / 2)
            own.heartbeatInterval = configuration.heartbeatInterval / beats
        }
        own.maximumAppendBytes = pick([64, 1 << 10, 1 << 20])
        own.maximumInflightAppends = pick([1, 2, 8, 64])
        own.maximumInflightBytes = pick([256, 64 << 10, 4 << 20])
        own.maximumTailBytes = pick([0, 1 << 10, 1 << 20])
        own.maximumApplyBytes = pick([64, 1 << 10, 1 << 20])
        own.maximumUncommittedBytes = pick([1 << 10, 16 << 10, 64 << 20])
        own.maximumKeptEntries = pick([0, 1, 5, 20, 300])
        own.snapshotPieceBytes = pick([20, 200, 4096, configuration.snapshotPieceBytes])
        own.maximumInflightSnapshotPieces = pick([1, 2, 8])
        own.maximumSessions = pick([1, 3, 100])
        own.maximumSessionReplies = pick([1, 8, 256])
        own.maximumSessionReplyBytes = pick([8, 100, 64 << 10])
        own.sessionTimeout = max(own.sessionTimeout, own.electionTimeout.upperBound * 9 / 8)
        own.promotesLearners = pick([true, false])
        // If snapshots are made only on request, that holds for all nodes: the run waits for the requested ones.
        if configuration.snapshotPolicy != .manual {
            own.snapshotPolicy = pick([
                configuration.snapshotPolicy, SnapshotPolicy(entryCount: 7, logBytes: nil),
                SnapshotPolicy(entryCount: nil, logBytes: 2000), SnapshotPolicy(entryCount: 100, logBytes: nil),
            ])
        }
        own.maximumClockDrift = min(configuration.maximumClockDrift * pick([1, 1, 2]), 200_000)
        let isFit = leaseWindow.map { own.unfitness(ofLeaseWindow: $0) == nil } ?? true
        if !isFit || (try? own.validate()) == nil { own.maximumClockDrift = configuration.maximumClockDrift }
        return own
    }

    /// The part of this profile that the nodes, their network and their faults depend on.
    func clusterProfile() throws -> ClusterProfile {
        var cluster = ClusterProfile(nodeCount: nodeCount, configuration: configuration)
        cluster.spareCount = spareCount
        for id in cluster.ids {
            cluster.ownSettings[id] = settings(of: id)
            if slowMachines >> Int(id.rawValue - 1) & 1 == 1 { cluster.applyLatencies[id] = applyLatency }
        }
        cluster.members = try members(Array(cluster.ids.prefix(nodeCount)))
        cluster.network = network
        cluster.layout = layout
        cluster.segmentBytes = segmentBytes
        cluster.preparesSegments = preparesSegments
        cluster.makesSnapshots = makesSnapshots
        cluster.diskLatency = diskLatency
        cluster.faults = faults
        cluster.faultPause = faultPause
        cluster.hastensAllClocks = name == .keyvalue
        cluster.isDisturbed = isDisturbed
        return cluster
    }

    /// Draws from a separate random source, so that runs in which all nodes have the same settings do not change.
    mutating func drawVariation(_ source: RandomSource) {
        var random = source
        if random.next() % 100 < 25 { variation = random.next() | 1 }
    }

    /// Lets some nodes play an older release: often only spare ones, which are then added to a cluster of the newer one.
    ///
    /// The first configuration must not need the newer one. Draws from a separate random source, so that other runs do not
    /// change. The number is chosen so that no seed in the lists of the tests is affected.
    mutating func drawReleases(_ source: RandomSource) {
        var random = source
        guard random.next() % 100 < 25, layout.zoneCount == 0, witness == nil else { return }
        let isOfSpares = random.next() % 2 == 0
        let drawn = 1 + Int(random.next() % UInt64(1 << (isOfSpares ? spareCount : nodeCount + spareCount) - 1))
        olderNodes = isOfSpares ? drawn << nodeCount : drawn
    }

    /// Makes snapshots depend on log size or time instead of the number of entries.
    mutating func drawPolicy(_ source: RandomSource) {
        var random = source
        func pick<Value>(_ values: [Value]) -> Value { random.pick(values) }
        guard random.next() % 100 < 35 else { return }
        let bytes = pick([200, 2000, 20_000])
        let interval = pick([Duration.milliseconds(200), .seconds(1), .seconds(4)])
        configuration.snapshotPolicy = pick([
            SnapshotPolicy(entryCount: nil, logBytes: bytes), SnapshotPolicy(entryCount: nil, logBytes: bytes),
            SnapshotPolicy(entryCount: nil, logBytes: nil, interval: interval),
            SnapshotPolicy(entryCount: nil, logBytes: bytes, interval: interval),
        ])
    }
}
