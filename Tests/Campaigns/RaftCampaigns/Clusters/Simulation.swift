package import Raft

/// One run of a campaign: a simulated cluster with clients and random faults, and the checks of liveness at its end.
package final class Simulation {
    package let seed: UInt64
    package let profile: SimulationProfile
    let cluster: SimulatedCluster
    package let workload: Workload
    /// Another state machine with its clients, or nil. With a guest, the simulation's own clients make no calls.
    let guest: (any CampaignGuest)?
    private var plan: FaultPlan
    private let replayed: [TimedFault]?
    private(set) var isFaulty = true
    /// Why the run has ended without the checks of liveness; nil if it had them.
    var excuse: SimulationReport.Excuse?

    package var scheduler: Scheduler { cluster.scheduler }
    package var network: SimulatedNetwork { cluster.network }
    package var checker: SafetyChecker { cluster.checker }
    package var nodes: [SimulatedNode] { cluster.nodes }
    package var tally: MarkTally { cluster.tally }
    var timeout: Duration { cluster.timeout }
    /// Every fault so far, with its time. Pass them to the initializer to repeat the run.
    package var faults: [TimedFault] { cluster.faults }
    /// A hash over all events. Equal runs have equal hashes.
    package var trace: UInt64 { cluster.trace }

    /// - Parameters:
    ///   - seed: Determines every random choice, so the same seed repeats a run.
    ///   - nodeCount: 1 to 7. If nil, it is drawn from the seed.
    ///   - name: The kind of run, which limits what is drawn.
    ///   - given: The settings of the run. If nil, they are drawn from the seed.
    ///   - faults: The faults to repeat. If nil, faults are drawn from the seed.
    ///   - onLine: Receives a line with a time stamp for each notable event.
    ///   - guest: Another state machine for the nodes, with its own clients. If nil, the simulation uses its own.
    package init(
        seed: UInt64, nodeCount: Int? = nil, name: SimulationProfile.Name = .swarm,
        profile given: SimulationProfile? = nil, faults: [TimedFault]? = nil, guest: (any CampaignGuest)? = nil,
        onLine: (@Sendable (String) -> Void)? = nil
    ) throws {
        self.seed = seed
        var guest = guest
        if given?.runsApplication == true { guest = seed % 4 == 3 ? EventGuest() : AlarmGuest() }
        self.guest = guest
        let profile = given ?? SimulationProfile(ofRun: seed, nodeCount: nodeCount, name: name)
        self.profile = profile
        // With the simulation's own state machine such a run would pass without testing anything that it is meant for.
        guard profile.name != .keyvalue || guest != nil else { throw MissingGuest(name: profile.name) }
        let clusterProfile = try profile.clusterProfile()
        cluster = try SimulatedCluster(seed: seed, profile: clusterProfile, guest: guest, onLine: onLine)
        for node in cluster.nodes { node.isProgramCorrect = true }
        let scheduler = cluster.scheduler
        var random = cluster.unusedRandom
        workload = Workload(
            scheduler: scheduler, nodes: cluster.nodes, checker: cluster.checker, profile: profile.workload,
            seed: random.next())
        plan = FaultPlan(profile: clusterProfile, seed: random.next())
        replayed = faults
        try guest?.enter(
            SimulationWorld(
                scheduler: scheduler, profile: profile, seed: random.next(),
                say: { line in
                    if let onLine { onLine("\(Fault.text(scheduler.nanoseconds)): \(line())") }
                }, checker: checker, network: network, nodes: nodes))
    }

    /// Runs the cluster with faults for `events` events, or for `virtualTime` if it is given. Then repairs everything
    /// and checks that the cluster recovers.
    ///
    /// - Throws: The first ``Violation``.
    package func run(events: Int, virtualTime: Duration? = nil) throws(Violation) -> SimulationReport {
        defer { end() }
        say("\(profile.nodeCount) nodes, faults: \(profile.faults)")
        begin()
        if let replayed {
            replay(replayed[...])
        } else {
            nextFault()
        }
        if profile.layout.changes != 0 { changeLayout(LayoutChanges(profile.layout)) }
        let end = virtualTime.map { scheduler.now + $0 }
        while end.map({ scheduler.now < $0 }) ?? (scheduler.eventCount < events) { try step() }
        try conclude()
        cluster.mix(UInt64(checker.committed.count))
        cluster.mix(checker.committed.last?.prefix ?? 0)
        let own = (acknowledged: workload.acknowledgedCount, reads: workload.readCount, unknown: workload.unknownCount)
        let counts = guest?.counts ?? own
        return SimulationReport(
            events: scheduler.eventCount, virtualTime: scheduler.now, acknowledged: counts.acknowledged,
            reads: counts.reads, unknown: counts.unknown, committed: checker.committed.count,
            faults: faults.count, highestTerm: checker.termHighest, marks: tally.marks, trace: trace, excuse: excuse)
    }

    /// Starts all nodes and clients.
    package func begin() {
        cluster.begin()
        if let guest { return guest.begin() }
        for _ in 0..<profile.workload.clientCount { workload.addClient() }
        for _ in 0..<profile.workload.sessionClientCount { workload.addSessionClient() }
    }

    /// Releases everything. Waiting callbacks and the simulation refer to each other.
    package func end() {
        lastLines = nodes.map(\.line)
        cluster.end()
    }

    /// The calls of all clients, to be checked elsewhere.
    package var history: [HistoryOperation] { workload.history }

    /// One line for each node.
    package var nodeLines: [String] { lastLines.isEmpty ? nodes.map(\.line) : lastLines }
    private var lastLines: [String] = []

    package func step() throws(Violation) { try cluster.step() }
    package func say(_ line: @autoclosure () -> String) { cluster.say(line()) }
    package func node(_ id: NodeID) -> SimulatedNode? { cluster.node(id) }

    // MARK: Faults

    /// Repeats faults. Those with the same time happen together, in their original order.
    private func replay(_ faults: ArraySlice<TimedFault>) {
        guard let first = faults.first else { return }
        let count = faults.prefix { $0.time == first.time }.count
        scheduler.schedule(after: first.time - scheduler.nanoseconds) { [self] in
            guard isFaulty else { return }
            for fault in faults.prefix(count) { cluster.happen(fault.fault) }
            replay(faults.dropFirst(count))
        }
    }

    private func nextFault() {
        scheduler.schedule(after: plan.pause()) { [self] in
            guard isFaulty else { return }
            for fault in plan.next(nodes) { cluster.happen(fault) }
            nextFault()
        }
    }

    /// Ends all faults for the rest of the run.
    func endFaults() {
        isFaulty = false
        tally.isDisturbing = false
    }

    // Checks after convergence: the leader accepts writes, and the logs do not grow without limit.

    /// Invariant L14: The leader does not keep refusing a caller that sends one write at a time.
    ///
    /// The leader must accept ten writes in sequence. There are no other clients, so none may be rejected for lack of
    /// room.
    func takeWrites(_ core: [SimulatedNode]) throws(Violation) {
        workload.beginTrial(writes: 10, among: core)
        try wait(until: scheduler.now + timeout * 20 + .seconds(10), "L14", "ten writes at the leader did not succeed")
        {
            [self] in workload.trialIsDone
        }
    }

    /// Invariant L15: Every node builds snapshots by its policy, and purges its log.
    func shrink(_ core: [SimulatedNode]) throws(Violation) {
        // A leader keeps the entries after a snapshot that it is sending to a peer, and the peer may be gone.
        guard profile.makesSnapshots, core.count == nodes.count else { return }
        // A failed snapshot is retried within a minute.
        let patience = core.compactMap(\.settings.snapshotPolicy.interval).max() ?? .zero
        var missing: String?
        let end = scheduler.now + patience * 2 + .seconds(75)
        while scheduler.now < end {
            missing = core.lazy.compactMap { [checker] in $0.growth(checker) }.first
            if missing == nil { return }
            try run(for: .milliseconds(100))
        }
        throw failed("L15", "after healing: \(missing ?? "")")
    }
}

/// The profile needs another state machine with its own clients, and none was given.
package struct MissingGuest: Error, CustomStringConvertible {
    let name: SimulationProfile.Name
    package var description: String {
        "profile \(name.rawValue) needs its own nodes and clients; create the run with KeyValueSimulation"
    }
}

extension SimulatedNode {
    /// Returns a description of the log entries that should have been purged, or nil if there are none.
    fileprivate func growth(_ checker: SafetyChecker) -> String? {
        guard let status = node?.status, status.lastApplied > 0 else { return nil }
        let policy = settings.snapshotPolicy
        let end = status.snapshot?.last.index ?? 0
        let count = status.lastApplied.distance(above: end)
        if let limit = policy.entryCount, count >= limit {
            return
                "node \(id) has applied \(count) entries since its last snapshot; the policy is one snapshot per \(limit)"
        }
        if policy.interval != nil, count > 0 {
            return "node \(id) has applied \(count) entries since its last snapshot, and made no new one in time"
        }
        if let limit = policy.logBytes, let entries = checker.mirrors[id]?.entries {
            let bytes = entries.dropFirst(Int(end.rawValue)).reduce(0) { $0 + $1.bytes }
            // The size of the log is known only approximately.
            let most = 2 * max(limit, Int(clamping: status.snapshot?.byteCount ?? 0)) + 40_000
            if bytes > most {
                return "node \(id) has \(bytes) bytes of log since its last snapshot; the maximum is \(most)"
            }
        }
        let kept = end.distance(above: min(end, status.purged))
        if kept > settings.maximumKeptEntries {
            return
                "node \(id) keeps \(kept) entries before the end of its snapshot; the maximum is \(settings.maximumKeptEntries)"
        }
        return nil
    }
}
