package import Raft

/// The settings of one run, drawn from its seed.
///
/// Every run has a different set of faults, and some have none (Groce et al., "Swarm Testing", ISSTA 2012).
package struct SimulationProfile: Sendable {
    /// A profile that can be chosen on the command line. It limits the kinds of fault that are drawn.
    package enum Name: String, CaseIterable, Sendable {
        /// All kinds of fault.
        case swarm
        /// No faults.
        case calm
        /// No faults and no clients. Shows what an idle cluster costs.
        case idle
        /// Only faults of the network.
        case network
        /// Only faults of processes and clocks.
        case process
        /// Only faults of disks, and crashes.
        case disk
        /// All kinds of fault, in a run of half an hour with slow clients.
        case long
        /// Membership changes, with all kinds of fault except `rotEverywhere` and `machineFailures`.
        case churn
        /// Nodes that serve keys, watches and leases, with all kinds of fault except `rotEverywhere` and
        /// `machineFailures`. `KeyValueSimulation` creates these runs.
        case keyvalue

        var kinds: FaultKinds {
            switch self {
            case .swarm, .long:
                [
                    .crashes, .powerFailures, .partitions, .clogs, .transfers, .pauses, .diskErrors, .slowDisks, .rot,
                    .drift, .rotEverywhere, .lostDisks, .machineFailures, .snapshots, .strokes, .zones,
                ]
            case .churn:
                [
                    .crashes, .powerFailures, .partitions, .clogs, .transfers, .pauses, .diskErrors, .slowDisks, .rot,
                    .drift, .lostDisks, .churn, .snapshots, .strokes, .zones,
                ]
            case .keyvalue:
                [
                    .crashes, .powerFailures, .partitions, .clogs, .transfers, .pauses, .diskErrors, .slowDisks, .rot,
                    .drift, .lostDisks, .snapshots, .strokes, .zones,
                ]
            case .calm, .idle: []
            case .network: [.partitions, .clogs, .transfers, .snapshots]
            case .process: [.crashes, .pauses, .drift, .transfers, .machineFailures, .snapshots]
            case .disk:
                [.crashes, .powerFailures, .diskErrors, .slowDisks, .rot, .rotEverywhere, .lostDisks, .snapshots]
            }
        }
    }

    /// The kind of run.
    package var name: Name
    /// The initial number of members.
    package var nodeCount: Int
    /// The number of spare nodes, which belong to no cluster at first.
    package var spareCount = 0
    package var faults: FaultKinds
    /// The initial leadership preference of each member, in order of id. Members without one are `ordinary`.
    package var preferences: [LeadershipPreference] = []
    package var network = NetworkProfile()
    package var workload = WorkloadProfile()
    package var configuration: Configuration
    /// Where the nodes are, and which one is a witness.
    package var layout = ClusterLayout()
    /// The nodes that play an older release until the repair: one bit per node, in order of id.
    var olderNodes = 0
    package var slowdown = Slowdown.nothing
    /// If not 0, each node has its own settings, drawn from this seed.
    package var variation: UInt64 = 0
    /// How the run ends.
    package var finale = Finale.healed
    package var segmentBytes = 16 << 10
    /// Whether segments are created before they are needed.
    package var preparesSegments = false
    /// Whether nodes make snapshots and purge their logs. The configuration says when.
    package var makesSnapshots = false
    /// The initial value of `ClusterConfiguration.leaseWindow`.
    package var leaseWindow: Duration?
    /// The time of one disk write, in nanoseconds.
    package var diskLatency: ClosedRange<Int64> = 50_000...2_000_000
    /// The time that a slow state machine takes to apply one run of entries, in nanoseconds.
    package var applyLatency: ClosedRange<Int64> = 1_000...100_000
    /// The nodes whose state machines are slow: one bit per node, in order of id.
    package var slowMachines = 0
    /// The maximum time between two faults, in nanoseconds.
    package var faultPause: Int64 = 1_000_000_000
    /// Whether the disturbance points in the production code are active.
    package var isDisturbed = false
    /// Whether writes stop some virtual seconds before the repair, and resume only when the logs agree. This reveals
    /// faults that a new write would repair (L9).
    package var isQuietAtEnd = false
    /// Whether only a random quorum is repaired. The other nodes stay down or cut off.
    package var healsCoreOnly = false
    /// Whether the observation periods of L1, L5 and L6 have their full length.
    package var hasLongWindows = false
    /// Whether a healthy follower is cut off once more at the end, and must return without disturbing the leader (L8).
    package var hasReturn = false

    /// Whether the nodes run an application with timers and effects. Only with the faults of ``Name/keyvalue``.
    package var runsApplication = false

    /// `nodeCount` is 1 to 7. If nil, it is drawn from the seed.
    package init(seed: UInt64, nodeCount given: Int? = nil, name: Name = .swarm) {
        var random = RandomSource(seed: seed)
        func chance(_ percent: UInt64) -> Bool { random.next() % 100 < percent }
        func pick<Value>(_ values: [Value]) -> Value { random.pick(values) }
        self.name = name
        let isCalm = name == .calm || name == .idle
        let drawn = pick([1, 2, 3, 3, 3, 3, 4, 5, 5, 5, 7])
        nodeCount = given ?? drawn

        var settings = Configuration(id: 1, cluster: "simulated")
        let heartbeat = pick([20, 50, 70])
        let minimum = pick([150, 300, 450, 600])
        settings.heartbeatInterval = .milliseconds(heartbeat)
        settings.electionTimeout = .milliseconds(minimum)...(.milliseconds(minimum * pick([3, 4, 4, 6]) / 2))
        settings.maximumAppendBytes = pick([64, 1 << 10, 1 << 20])
        settings.maximumInflightAppends = pick([1, 2, 8, 64])
        settings.maximumInflightBytes = pick([256, 64 << 10, 4 << 20])
        settings.maximumTailBytes = pick([0, 1 << 10, 1 << 20])
        settings.maximumApplyBytes = pick([64, 1 << 10, 1 << 20])
        settings.maximumUncommittedBytes = pick([1 << 10, 16 << 10, 64 << 20])
        settings.maximumWaitingCalls = pick([4, 64, 65_536])
        configuration = settings

        workload.clientCount = pick([1, 2, 4, 8, 16])
        workload.pause = pick([100_000...20_000_000, 1_000_000...40_000_000, 5_000_000...200_000_000])
        workload.patience = pick([500_000_000, 3_000_000_000])
        workload.keyCount = pick([1, 4, 12])
        workload.padding = pick([0, 0, 200, 3000])

        network.delay = pick([10_000...100_000, 50_000...2_000_000, 100_000...20_000_000, 1_000_000...80_000_000])
        network.lossPerMille = pick([0, 0, 0, 10, 100, 300])
        network.duplicatePerMille = pick([0, 0, 10, 100])
        network.strayPerMille = pick([0, 0, 0, 5, 50])
        network.isOrdered = chance(60)
        network.letsRepliesSlip = chance(50)
        if isCalm {
            network.lossPerMille = 0
            network.duplicatePerMille = 0
            network.strayPerMille = 0
            network.delay = 50_000...2_000_000
        }

        segmentBytes = pick([4 << 10, 4 << 10, 16 << 10, 64 << 10])
        preparesSegments = chance(50)
        diskLatency = pick([50_000...200_000, 50_000...2_000_000, 1_000_000...30_000_000, 100_000...400_000_000])
        if isCalm { diskLatency = 50_000...2_000_000 }

        var kinds: FaultKinds = []
        func draw(_ kind: FaultKinds, _ percent: UInt64) { if chance(percent) { kinds.insert(kind) } }
        draw(.crashes, 60)
        draw(.powerFailures, kinds.contains(.crashes) ? 60 : 0)
        draw(.partitions, 60)
        draw(.clogs, 25)
        draw(.transfers, 30)
        draw(.pauses, 25)
        draw(.diskErrors, 20)
        draw(.slowDisks, 20)
        draw(.rot, 10)
        draw(.drift, 30)
        draw(.rotEverywhere, 2)
        draw(.lostDisks, 10)
        draw(.machineFailures, 8)
        faults = kinds.intersection(name.kinds)
        if drawSnapshots(RandomSource(seed: seed ^ 0x736E_6170)), name.kinds.contains(.snapshots) {
            faults.insert(.snapshots)
        }
        if makesSnapshots { drawPolicy(RandomSource(seed: seed ^ 0x706F_6C69)) }
        drawFaultSequences(RandomSource(seed: seed ^ 0x7374_726F))
        drawLeases(RandomSource(seed: seed ^ 0x6C65_6173))
        drawSessions(RandomSource(seed: seed ^ 0x5345_5353))
        if !isCalm {
            drawPreferences(RandomSource(seed: seed ^ 0x7072_6566))
            drawMachine(RandomSource(seed: seed ^ 0x6D61_6368))
        }
        faultPause = pick([300_000_000, 1_000_000_000, 4_000_000_000])
        isDisturbed = chance(30) && !isCalm
        isQuietAtEnd = chance(25)
        healsCoreOnly = chance(25)
        hasLongWindows = chance(20)
        hasReturn = chance(25)
        if name == .idle {
            workload.clientCount = 0
            workload.sessionClientCount = 0
        }
        if name == .keyvalue {
            // Leases last for seconds. With fewer heartbeats, more leases fit into a run.
            configuration.heartbeatInterval = .milliseconds(100)
            configuration.electionTimeout = .milliseconds(500)...(.milliseconds(minimum < 400 ? 750 : 1200))
            leaseWindow = leaseWindow.map { _ in configuration.electionTimeout.lowerBound }
            configuration.maximumClockDrift = min(configuration.maximumClockDrift, 50_000)
            if workload.silence > 0 { makeSessionsShort() }
            // Clock drift is drawn separately and often: the effect of clocks on leases is a purpose of these runs.
            var drifts = RandomSource(seed: seed ^ 0x6472_6966)
            if drifts.next() % 2 == 0 { faults.insert(.drift) }
            // The service's own calls to its node must not be rejected.
            configuration.maximumWaitingCalls = max(configuration.maximumWaitingCalls, 64)
        }
        if name == .churn {
            faults.insert(.churn)
            spareCount = pick([1, 2, 3])
            configuration.maximumReplicationLag = pick([1, 10, 1000])
            hasReturn = false
        }
        if !isCalm, name != .keyvalue {
            drawVariation(RandomSource(seed: seed ^ 0x7661_7279))
            drawFinale(RandomSource(seed: seed ^ 0x6669_6E61))
        }
        if name == .long {
            workload.clientCount = min(workload.clientCount, 4)
            workload.pause = 200_000_000...3_000_000_000
            faultPause = 20_000_000_000
            settings.heartbeatInterval = .milliseconds(100)
            settings.electionTimeout = .milliseconds(600)...(.milliseconds(1200))
            configuration.heartbeatInterval = settings.heartbeatInterval
            configuration.electionTimeout = settings.electionTimeout
            leaseWindow = leaseWindow.map { _ in settings.electionTimeout.lowerBound }
            if workload.silence > 0 { makeSessionsShort() }
        }
        drawLayout(seed: seed)
        drawSlowdown(RandomSource(seed: seed ^ 0x736C_6F77))
        if name == .churn { drawReleases(RandomSource(seed: seed ^ 0x7072_6576_696F_7573)) }
    }

    /// Makes sessions little longer than the minimum, with clients that return when their sessions end.
    mutating func makeSessionsShort() {
        configuration.sessionTimeout = configuration.electionTimeout.upperBound * 9 / 8
        workload.silence = configuration.sessionTimeout.nanoseconds
    }

    /// Draws from a separate random source, so that runs without strokes do not change.
    private mutating func drawFaultSequences(_ source: RandomSource) {
        var random = source
        guard name.kinds.contains(.strokes), random.next() % 100 < 30 else { return }
        faults.insert(.strokes)
        // Sends whole snapshots at once, and makes few snapshots except those that are requested.
        if makesSnapshots, random.next() % 2 == 0 {
            configuration.snapshotPieceBytes = 64 << 10
            configuration.snapshotPolicy = SnapshotPolicy(entryCount: nil, logBytes: nil)
        }
    }

    private mutating func drawLeases(_ source: RandomSource) {
        var random = source
        let shortest = configuration.electionTimeout.lowerBound
        leaseWindow = [nil, shortest, shortest, shortest * 3 / 4][Int(random.next() % 4)]
        configuration.maximumClockDrift = random.next() % 2 == 0 ? 50_000 : 200_000
        if configuration.unfitness(ofLeaseWindow: leaseWindow ?? shortest) != nil {
            configuration.maximumClockDrift = 50_000
            leaseWindow = leaseWindow.map { _ in shortest }
        }
    }

    /// Draws from a separate random source, so that runs without sessions do not change.
    private mutating func drawSessions(_ source: RandomSource) {
        var random = source
        func pick<Value>(_ values: [Value]) -> Value { random.pick(values) }
        guard random.next() % 100 < 30 else { return }
        workload.sessionClientCount = pick([1, 2, 2, 4])
        configuration.maximumSessions = pick([1, 2, 3, 100])
        configuration.maximumSessionReplies = pick([1, 3, 8, 256])
        configuration.maximumSessionReplyBytes = pick([8, 20, 100, 64 << 10])
        configuration.sessionTimeout = pick([.milliseconds(2500), .seconds(10), .seconds(3600)])
        if random.next() % 100 < 25 { makeSessionsShort() }
    }

    /// Makes some state machines slow. Draws from a separate random source, so that other runs do not change.
    private mutating func drawMachine(_ source: RandomSource) {
        var random = source
        guard random.next() % 100 < 15 else { return }
        let slow: [ClosedRange<Int64>] = [100_000...10_000_000, 1_000_000...60_000_000, 10_000_000...400_000_000]
        applyLatency = slow[Int(random.next() % 3)]
        slowMachines = Int(random.next() % 1024)
    }

    /// Draws from a separate random source, so that runs without preferences do not change.
    private mutating func drawPreferences(_ source: RandomSource) {
        var random = source
        func pick<Value>(_ values: [Value]) -> Value { random.pick(values) }
        configuration.steadyInterval = pick([.milliseconds(50), .milliseconds(500), .seconds(2)])
        configuration.preferenceInterval = pick([.milliseconds(300), .seconds(1), .seconds(5)])
        configuration.promotesLearners = random.next() % 2 == 0
        guard random.next() % 100 < 35 else { return }
        preferences = (0..<nodeCount).map { _ in pick([.ordinary, .ordinary, .preferred, .never, .never]) }
    }

    /// The initial preference of a member. At least one member with data may always lead, even after the number of nodes
    /// was reduced.
    func preference(ofNodeAt position: Int) -> LeadershipPreference {
        guard preferences.indices.contains(position) else { return .ordinary }
        let leaders = preferences.indices.prefix(nodeCount).filter { NodeID(UInt64($0 + 1)) != witness }
        let isHopeless = leaders.allSatisfy { preferences[$0] == .never }
        return isHopeless && position == leaders.first ? .ordinary : preferences[position]
    }

    /// Draws from a separate random source, so that runs without snapshots do not change. Returns whether snapshots are
    /// also requested explicitly.
    private mutating func drawSnapshots(_ source: RandomSource) -> Bool {
        var random = source
        func pick<Value>(_ values: [Value]) -> Value { random.pick(values) }
        makesSnapshots = random.next() % 100 < 60
        configuration.snapshotPolicy = SnapshotPolicy(entryCount: pick([1, 3, 10, 50, 250, nil]), logBytes: nil)
        configuration.maximumKeptEntries = pick([0, 1, 5, 20, 300])
        configuration.maximumHeldBytes = pick([0, 1 << 30])
        configuration.snapshotPieceBytes = pick([20, 64, 200, 4096])
        configuration.maximumInflightSnapshotPieces = pick([1, 2, 8])
        return makesSnapshots && random.next() % 2 == 0
    }
}

extension SimulationProfile: CustomStringConvertible {
    package var description: String {
        """
        \(nodeCount) nodes\(spareCount > 0 ? " and \(spareCount) spare" : ""); faults: \(faults)\(isDisturbed ? "; disturbed" : "")\(preferences.isEmpty ? "" : "; \((0..<nodeCount).map { "\($0 + 1) \(preference(ofNodeAt: $0))" }.joined(separator: ", "))")
        network: \(network)\(layout == ClusterLayout() ? "" : "; \(layout)")
        disk: \(diskLatency) ns per write, segments of \(segmentBytes) bytes\(preparesSegments ? ", prepared" : ""); slow state machines \(String(slowMachines, radix: 2)): \(applyLatency) ns
        clients: \(workload)
        sessions: at most \(configuration.maximumSessions) for \(configuration.sessionTimeout), each with \(configuration.maximumSessionReplies) replies and \(configuration.maximumSessionReplyBytes) bytes
        election timeout \(configuration.electionTimeout), heartbeat \(configuration.heartbeatInterval), \(leaseWindow.map { "leases of \($0)" } ?? "no leases"), clock drift up to \(configuration.maximumClockDrift) ppm
        \(makesSnapshots ? "snapshots after \(configuration.snapshotPolicy.entryCount.map(String.init) ?? "no") entries, \(configuration.snapshotPolicy.logBytes.map(String.init) ?? "no") bytes, \(configuration.snapshotPolicy.interval.map { "\($0)" } ?? "no time") in pieces of \(configuration.snapshotPieceBytes) bytes, keeping \(configuration.maximumKeptEntries)" : "no snapshots")
        appends of \(configuration.maximumAppendBytes) bytes, \(configuration.maximumInflightAppends) and \(configuration.maximumInflightBytes) bytes in flight, tail \(configuration.maximumTailBytes)\(variation == 0 ? "" : "; each node has its own settings")\(olderNodes == 0 ? "" : "; older releases \(String(olderNodes, radix: 2))")
        end: \(finale.rawValue)\(healsCoreOnly ? ", only a majority returns" : "")\(slowdown == .nothing ? "" : "; then slower for good: \(slowdown)")
        """
    }
}

extension SimulationProfile {
    /// Something that only some runs have. A campaign can select its seeds by it.
    package enum Feature: String, CaseIterable, Sendable {
        /// The nodes are in several zones.
        case zones
        /// Whole zones are cut off, lose power or become slow.
        case zoneFaults = "zone-faults"
        /// One voter is a witness.
        case witness
        /// Each write needs copies in several zones at first.
        case copies
        /// The network or the disks become slower for good at the end.
        case slowdown
    }

    /// The settings that a ``Simulation`` with these arguments draws, without the cost of creating its nodes.
    package init(ofRun seed: UInt64, nodeCount: Int?, name: Name) {
        var random = RandomSource(seed: seed)
        self.init(seed: random.next(), nodeCount: nodeCount, name: name)
    }

    /// The settings of a run with timers and effects.
    package init(ofApplicationRun seed: UInt64, nodeCount: Int? = nil) {
        self.init(ofRun: seed, nodeCount: nodeCount, name: .keyvalue)
        runsApplication = true
    }

    /// The settings of a run whose clients send batches, while the leadership moves often.
    package init(ofBatchRun seed: UInt64, nodeCount: Int? = nil) {
        self.init(ofRun: seed, nodeCount: nodeCount, name: .swarm)
        workload.sendsBatches = true
        workload.sessionClientCount = max(workload.sessionClientCount, 2)
        workload.clientCount = min(workload.clientCount, 2)
        faults.formUnion([.transfers, .partitions])
        // An election can cut a batch only if it takes several appends.
        if seed % 4 > 0 { (configuration.maximumAppendBytes, configuration.maximumInflightAppends) = (64, 2) }
    }

    package func has(_ feature: Feature) -> Bool {
        switch feature {
        case .zones: layout.zoneCount > 0
        case .zoneFaults: layout.zoneCount > 0 && faults.contains(.zones)
        case .witness: witness != nil
        case .copies: layout.durableZones > 1
        case .slowdown: slowdown != .nothing
        }
    }
}
