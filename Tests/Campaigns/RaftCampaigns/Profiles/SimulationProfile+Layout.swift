internal import Raft

// Runs whose nodes are in several zones, and runs with a witness.

extension SimulationProfile {
    /// Draws from separate random sources, so that runs without zones and witnesses do not change. The numbers are chosen
    /// so that no seed in the lists of the tests is affected.
    mutating func drawLayout(seed: UInt64) {
        guard name.kinds.contains(.zones) else { return }
        drawWitness(RandomSource(seed: seed ^ 0x7769_746E_616B_766C))
        drawZones(RandomSource(seed: seed ^ 0x7A6F_6E65_617A_6763))
    }

    private mutating func drawWitness(_ source: RandomSource) {
        var random = source
        guard random.next() % 100 < 20, nodeCount == 3 || nodeCount == 5 else { return }
        layout.witness = 1 + Int(random.next() % UInt64(nodeCount))
        layout.isRecorded = random.next() % 2 == 0
    }

    private mutating func drawZones(_ source: RandomSource) {
        var random = source
        func chance(_ percent: UInt64) -> Bool { random.next() % 100 < percent }
        func pick<Value>(_ values: [Value]) -> Value { random.pick(values) }
        func draw(_ range: ClosedRange<Int64>) -> Int64 {
            range.lowerBound + Int64(random.next() % UInt64(range.upperBound - range.lowerBound + 1))
        }
        guard chance(15), nodeCount > 1 else { return }
        layout.zoneCount = nodeCount > 2 ? pick([2, 3, 3]) : 2
        // Round trips of 5 to 20 ms, or to 100 ms. No zone is further from another than the way through the third one.
        let (least, most): (Int64, Int64) = (2_500_000, pick([10_000_000, 50_000_000, 50_000_000]))
        let (second, third) = (draw(least...most), draw(least...most))
        layout.delays = [second, third, draw(max(abs(second - third), least)...min(second + third, most))]
        layout.jitter = pick([0, 1_000_000, 10_000_000])
        layout.lossPerMille = pick([0, 0, 10, 50])
        layout.bytesPerSecond = pick([0, 0, 0, 200_000, 2_000_000])
        if chance(50), max(layout.longestDelay, diskLatency.upperBound) <= 20_000_000 {
            layout.timingBounds = .milliseconds(200)...(.seconds(1))
        }
        if chance(40) { layout.preferredZone = 1 + Int(random.next() % UInt64(layout.zoneCount)) }
        if chance(40) { layout.durableZones = 2 }
        // In three zones nearly every majority has two of them, so the policy would rarely matter.
        if layout.durableZones == 2, layout.delays[0] % 2 == 0 { layout.zoneCount = 2 }
        let isPlain = layout.preferredZone == 0 && layout.durableZones == 1
        layout.isRecorded = !isPlain || chance(50)
        if name == .churn, chance(60) { layout.changes = random.next() | 1 }
        if chance(70) { faults.insert(.zones) }
        network.delay = 50_000...1_000_000
        network.lossPerMille = min(network.lossPerMille, 10)
        if chance(50) {
            // Neighbours pass on only entries of some size.
            workload.padding = 3000
            configuration.maximumAppendBytes = 1 << 20
            configuration.maximumInflightBytes = 4 << 20
        }
        // On a slow link, one message should not take longer than an election timeout.
        if layout.bytesPerSecond > 0 {
            configuration.maximumAppendBytes = min(configuration.maximumAppendBytes, 64 << 10)
        }
        // The timers that apply until the leader has measured enough: the defaults.
        let usual = Configuration(id: 1)
        configuration.heartbeatInterval = usual.heartbeatInterval
        configuration.electionTimeout = usual.electionTimeout
        let window = pick([Duration.milliseconds(400), .milliseconds(750), .seconds(1)])
        leaseWindow = leaseWindow.map { _ in window }
        if workload.silence > 0 { makeSessionsShort() }
        configuration.sessionTimeout = max(
            configuration.sessionTimeout, configuration.electionTimeout.upperBound * 9 / 8)
    }

    /// The witness, or nil if there is none. Only a cluster of at least three nodes has one.
    var witness: NodeID? {
        (1...nodeCount).contains(layout.witness) && nodeCount > 2 ? NodeID(UInt64(layout.witness)) : nil
    }

    /// The first configuration of the cluster.
    func members(_ ids: [NodeID]) throws -> ClusterConfiguration {
        let founders = ids.enumerated().map { position, id in
            ClusterConfiguration.Member(
                id: id, address: "simulated:\(id)", preference: preference(ofNodeAt: position),
                zone: layout.isRecorded ? ClusterLayout.name(ofZone: layout.zone(of: id)) : nil,
                isWitness: layout.isRecorded && id == witness)
        }
        guard layout.zoneCount > 0, layout.isRecorded else {
            return try ClusterConfiguration(voters: founders, leaseWindow: leaseWindow)
        }
        // There may be fewer zones with data than were drawn, because one of them has only the witness.
        let zones = Set(ids.filter { $0 != witness }.map(layout.zone))
        let policy = ClusterConfiguration.Policy(
            preferredZone: zones.contains(layout.preferredZone)
                ? ClusterLayout.name(ofZone: layout.preferredZone) : nil,
            durableZones: min(layout.durableZones, zones.count))
        return try ClusterConfiguration(voterSets: [ids], members: founders, leaseWindow: leaseWindow, policy: policy)
    }
}

extension Configuration {
    /// These settings without the timers, so that the leader derives those. Only what a run draws is copied, because a
    /// timer that was set once counts as chosen.
    func withoutTimers(within bounds: ClosedRange<Duration>) -> Configuration {
        var copy = Configuration(id: id, cluster: cluster)
        func take<Value>(_ path: WritableKeyPath<Configuration, Value>) { copy[keyPath: path] = self[keyPath: path] }
        copy.timingBounds = bounds
        take(\.maximumAppendBytes)
        take(\.maximumInflightAppends)
        take(\.maximumInflightBytes)
        take(\.maximumTailBytes)
        take(\.maximumApplyBytes)
        take(\.maximumUncommittedBytes)
        take(\.maximumWaitingCalls)
        take(\.maximumReplicationLag)
        take(\.maximumClockDrift)
        take(\.maximumSessions)
        take(\.maximumSessionReplies)
        take(\.maximumSessionReplyBytes)
        take(\.sessionTimeout)
        take(\.steadyInterval)
        take(\.preferenceInterval)
        take(\.followsWritesAfter)
        take(\.promotesLearners)
        take(\.snapshotPolicy)
        take(\.maximumKeptEntries)
        take(\.maximumHeldBytes)
        take(\.snapshotPieceBytes)
        take(\.maximumInflightSnapshotPieces)
        return copy
    }
}
