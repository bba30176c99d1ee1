public import Raft

/// A simulated cluster that runs in one thread and is determined by one seed.
///
/// The nodes run the production code: roles, replication streams, log writer, applier and log store. Only the network,
/// the disk and the clock are simulated.
public final class Simulation {
    public let seed: UInt64
    public let profile: SimulationProfile
    package let scheduler: Scheduler
    package let network: SimulatedNetwork
    /// Checks the safety invariants of the cluster. After a recovery, this is the checker of the recovered cluster.
    package private(set) var checker: SafetyChecker
    /// The checkers of the clusters that were left behind by recoveries.
    private var earlier: [SafetyChecker] = []
    package let nodes: [SimulatedNode]
    let majority: MajorityChecker
    /// The longest election timeout in the settings of any node.
    let longestTimeout: Duration
    package let workload: Workload
    package let tally: MarkTally
    /// Another state machine with its clients, or nil. With a guest, the simulation's own clients make no calls.
    let guest: (any SimulationGuest)?
    private var plan: FaultPlan
    private let replayed: [TimedFault]?
    private(set) var isFaulty = true
    /// Why the run has ended without the checks of liveness; nil if it had them.
    var excuse: SimulationReport.Excuse?
    /// Every fault so far, with its time. Pass them to ``init(seed:nodeCount:name:profile:faults:onLine:)`` to repeat the
    /// run.
    public private(set) var faults: [TimedFault] = []
    /// Receives a line for each notable event. Nil if nobody needs them.
    private let onLine: (@Sendable (String) -> Void)?
    /// A hash over all events. Equal runs have equal hashes.
    public private(set) var trace: UInt64 = 0xCBF2_9CE4_8422_2325

    /// - Parameters:
    ///   - seed: Determines every random choice, so the same seed repeats a run.
    ///   - nodeCount: 1 to 7. If nil, it is drawn from the seed.
    ///   - name: The kind of run, which limits what is drawn.
    ///   - given: The settings of the run. If nil, they are drawn from the seed.
    ///   - faults: The faults to repeat. If nil, faults are drawn from the seed.
    ///   - onLine: Receives a line with a time stamp for each notable event.
    public convenience init(
        seed: UInt64, nodeCount: Int? = nil, name: SimulationProfile.Name = .swarm,
        profile given: SimulationProfile? = nil, faults: [TimedFault]? = nil,
        onLine: (@Sendable (String) -> Void)? = nil
    ) throws {
        try self.init(
            seed: seed, nodeCount: nodeCount, name: name, profile: given, faults: faults, guest: nil, onLine: onLine)
    }

    /// - Parameter guest: Another state machine to run on the nodes, with its own clients. If nil, the simulation uses
    ///   its own.
    package init(
        seed: UInt64, nodeCount: Int? = nil, name: SimulationProfile.Name = .swarm,
        profile given: SimulationProfile? = nil, faults: [TimedFault]? = nil, guest: (any SimulationGuest)?,
        onLine: (@Sendable (String) -> Void)? = nil
    ) throws {
        self.seed = seed
        let guest = given?.runsApplication == true ? AlarmGuest() : guest
        self.guest = guest
        self.onLine = onLine
        var random = RandomSource(seed: seed)
        let profileSeed = random.next()
        let profile = given ?? SimulationProfile(seed: profileSeed, nodeCount: nodeCount, name: name)
        self.profile = profile
        // With the simulation's own state machine such a run would pass without testing anything that it is meant for.
        guard profile.name != .keyvalue || guest != nil else { throw MissingGuest(name: profile.name) }
        let scheduler = Scheduler(seed: random.next())
        self.scheduler = scheduler
        let network = SimulatedNetwork(scheduler: scheduler, profile: profile.network, seed: random.next())
        network.mayRefuse = true
        network.layout = profile.layout
        self.network = network
        let ids = (1...profile.nodeCount).map { NodeID(UInt64($0)) }
        let members = try profile.members(ids)
        let spares = (0..<profile.spareCount).map { NodeID(UInt64(profile.nodeCount + 1 + $0)) }
        let tally = MarkTally(seed: random.next(), isArmed: profile.isDisturbed, probesEmptily: !profile.faults.isEmpty)
        self.tally = tally
        let checker = SafetyChecker(
            voters: ids, spares: spares, limits: profile.configuration, tally: tally)
        self.checker = checker
        longestTimeout = profile.longestTimeout
        if let witness = profile.witness { checker.witnesses = [witness] }
        checker.fewestCopies = members.policy.durableZones
        for id in ids + spares { checker.ownLimits[id] = profile.settings(of: id) }
        checker.watchTime { scheduler.nanoseconds }
        tally.sessions = Simulation.sessionChecker(checker, profile, of: ids + spares)
        checker.watchElections(joining: Set(spares))
        majority = MajorityChecker(profile)
        nodes = (ids + spares).map { id in
            var own = profile.settings(of: id)
            own.environment.hooks = tally
            let setting = SimulatedNode.Setting(
                configuration: own, members: ids.contains(id) ? members : nil, segmentBytes: profile.segmentBytes,
                diskLatency: profile.diskLatency, applyLatency: profile.applyLatency(of: id),
                preparesSegments: profile.preparesSegments,
                makesSnapshots: profile.makesSnapshots,
                clockOffset: Int64(random.next() % 1_000_000_000_000), seed: random.next(),
                log: { line in onLine?("\(Fault.text(scheduler.nanoseconds)): \(line)") })
            return SimulatedNode(
                setting, scheduler: scheduler, network: network, checker: checker, guest: guest)
        }
        workload = Workload(
            scheduler: scheduler, nodes: nodes, checker: checker, profile: profile.workload, seed: random.next())
        plan = FaultPlan(profile: profile, seed: random.next())
        if let guest {
            checker.guest = guest
            try guest.enter(
                SimulationWorld(
                    scheduler: scheduler, profile: profile, seed: random.next(),
                    say: { line in
                        if let onLine { onLine("\(Fault.text(scheduler.nanoseconds)): \(line())") }
                    }, checker: checker, network: network, nodes: nodes))
        }
        replayed = faults
        checker.messages = MessageChecker()
        checker.messages?.olderNodes = Set(
            nodes.filter { $0.settings.environment.supportedVersion != .newest }.map(\.id))
        // Messages are checked by the checker of the cluster that the node belongs to.
        let all = nodes
        func truth(_ id: NodeID) -> SafetyChecker { all[Int(id.rawValue) - 1].checker }
        network.onRequest = { request, node in
            let checker = truth(request.sender)
            checker.sending(request)
            checker.checkClaims(of: request, to: node)
        }
        network.onRequestArrival = { truth($1).arrived($0, at: $1) }
        network.onReplyArrival = { truth($2).arrived($0, from: $1, at: $2, isOnOpenLink: $3) }
        network.onReply = { truth($1).replying($0, from: $1, to: $2) }
        network.onMark = { tally.reached($0) }
        network.onArrival = { [nodes] from, to in
            let checker = truth(to.node)
            guard truth(from.node) === checker else {
                // A node with an empty log cannot yet tell clusters of the same name apart, and has no vote.
                let ends = [from.node, to.node].map { nodes[Int($0.rawValue) - 1].node }
                if ends.contains(where: { $0?.withStatus { $0.last == .zero } ?? true }) { return }
                return checker.fail(
                    "I15", "node \(to.node) accepted a message from node \(from.node), which belongs to another cluster"
                )
            }
            checker.heard(from.node, at: to.node)
            let sender = nodes[Int(from.node.rawValue) - 1]
            guard sender.lifetime === from else { return }
            checker.arrived(from: from.node, sender.node?.withStatus(\.incarnation), at: to.node)
        }
    }

    /// Runs the cluster with faults for `events` events, or for `virtualTime` if it is given. Then repairs everything
    /// and checks that the cluster recovers.
    ///
    /// - Throws: The first ``Violation``.
    public func run(events: Int, virtualTime: Duration? = nil) throws(Violation) -> SimulationReport {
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
        mix(UInt64(checker.committed.count))
        mix(checker.committed.last?.prefix ?? 0)
        let own = (acknowledged: workload.acknowledgedCount, reads: workload.readCount, unknown: workload.unknownCount)
        let counts = guest?.counts ?? own
        return SimulationReport(
            events: scheduler.eventCount, virtualTime: scheduler.now, acknowledged: counts.acknowledged,
            reads: counts.reads, unknown: counts.unknown, committed: checker.committed.count,
            faults: faults.count, highestTerm: checker.termHighest, marks: tally.marks, trace: trace, excuse: excuse)
    }

    /// Starts all nodes and clients.
    package func begin() {
        for node in nodes { node.start() }
        if let guest { return guest.begin() }
        for _ in 0..<profile.workload.clientCount { workload.addClient() }
        for _ in 0..<profile.workload.sessionClientCount { workload.addSessionClient() }
    }

    /// Releases everything. Waiting callbacks and the simulation refer to each other.
    package func end() {
        lastLines = nodes.map(\.line)
        guest?.end()
        scheduler.end()
        for node in nodes { node.end() }
        network.forget()
        tally.sessions = nil
        tally.oldSessions = [:]
    }

    /// The calls of all clients, to be checked elsewhere.
    public var history: [HistoryOperation] { workload.history }

    /// One line for each node.
    public var nodeLines: [String] { lastLines.isEmpty ? nodes.map(\.line) : lastLines }
    private var lastLines: [String] = []

    package func step() throws(Violation) {
        guard scheduler.step() else {
            throw Violation(invariant: "L1", text: "no events are left: the cluster is stuck")
        }
        if let id = scheduler.lastNode, id.rawValue <= nodes.count { nodes[Int(id.rawValue) - 1].observe() }
        mix(UInt64(bitPattern: scheduler.nanoseconds))
        mix(scheduler.lastNode?.rawValue ?? 0)
        if checker.hasFailed, let violation = checker.violation { throw violation }
        if let violation = LeaseChecker.violation(nodes, checker) { throw violation }
        if scheduler.eventCount % 64 == 0 {
            let violation = majority.violation(
                nodes, network, checker, timeout: timeout, now: scheduler.nanoseconds)
            if let violation { throw violation }
            for checker in earlier { if let violation = checker.violation { throw violation } }
        }
    }

    /// Checks sessions: I18, I20 and I33.
    private static func sessionChecker(
        _ checker: SafetyChecker, _ profile: SimulationProfile, of ids: [NodeID]
    ) -> SessionChecker {
        let sessions = SessionChecker { checker.fail($0, $1) }
        let shortest = ids.map { profile.settings(of: $0).sessionTimeout.nanoseconds }.min() ?? 0
        // The leader's clock may be fast.
        sessions.leastSilence =
            shortest / (1_000_000 + Int64(profile.configuration.maximumClockDrift)) * 1_000_000 - 1_000_000
        sessions.age = { [unowned checker] index in
            let position = Int(clamping: index.rawValue) - 1
            guard checker.committedAt.indices.contains(position) else { return nil }
            return checker.now() - checker.committedAt[position]
        }
        return sessions
    }

    /// Checks the sessions of a node in the cluster that was recovered from it. The other nodes stay in the old cluster,
    /// which may go on with other entries at the same indices.
    ///
    /// - Parameter last: the last entry of the survivor. The new cluster leaves out some indices after it, and its first term
    ///   may also be one of the old cluster.
    func watchSessions(of survivor: NodeID, through last: LogIndex, by next: SafetyChecker) {
        let sessions = Simulation.sessionChecker(next, profile, of: nodes.map(\.id))
        if let old = tally.sessions {
            sessions.takeOver(old, through: Set(next.committed.prefix(Int(last.rawValue)).map(\.id)))
            for node in nodes where node.id != survivor { tally.oldSessions[node.id] = old }
        }
        tally.sessions = sessions
    }

    /// Continues with another cluster. Nodes that stay in the old one are checked by the old checker.
    func goOn(by next: SafetyChecker) {
        earlier.append(checker)
        checker = next
    }

    private func mix(_ value: UInt64) { trace = (trace ^ value) &* 0x0000_0100_0000_01B3 }

    package func say(_ line: @autoclosure () -> String) { onLine?("\(Fault.text(scheduler.nanoseconds)): \(line())") }

    // MARK: Faults

    /// Repeats faults. Those with the same time happen together, in their original order.
    private func replay(_ faults: ArraySlice<TimedFault>) {
        guard let first = faults.first else { return }
        let count = faults.prefix { $0.time == first.time }.count
        scheduler.schedule(after: first.time - scheduler.nanoseconds) { [self] in
            guard isFaulty else { return }
            for fault in faults.prefix(count) { happen(fault.fault) }
            replay(faults.dropFirst(count))
        }
    }

    private func nextFault() {
        scheduler.schedule(after: plan.pause()) { [self] in
            guard isFaulty else { return }
            for fault in plan.next(nodes) { happen(fault) }
            nextFault()
        }
    }

    package func node(_ id: NodeID) -> SimulatedNode? { nodes.first { $0.id == id } }

    /// Whether this node may lose its data permanently while every committed entry keeps an intact copy.
    private func isExpendable(_ id: NodeID) -> Bool {
        let others = nodes.filter { !$0.isRotten && $0.id != id }
        return checker.canServe(others.map(\.id))
    }

    /// Whether a majority of the initial members would be without data, and one of them bootstrapped again. They would elect
    /// a leader of their own, and no rule can prevent that.
    private func wouldBeginSecondHistory(emptying id: NodeID, isBootstrapped: Bool) -> Bool {
        let empty = nodes.prefix(profile.nodeCount).filter { node in
            node.id == id || checker.withoutMemory.contains(node.id) && checker.mirrors[node.id]!.entries.count <= 1
        }
        return empty.count * 2 > profile.nodeCount
            && empty.contains { $0.id == id ? isBootstrapped : $0.members != nil }
    }

    /// Makes a fault happen. Does nothing if the fault does not apply at the moment, such as a crash of a stopped node.
    func happen(_ fault: Fault) {
        say(fault.description)
        faults.append(TimedFault(at: scheduler.nanoseconds, fault))
        switch fault {
        case .blackout where nodes.allSatisfy(\.isUp): tally.reached(.powerLostEverywhere)
        case .loseDisk(let id):
            // The others must have met this incarnation of the node. Otherwise they could not recognize the next one.
            guard node(id)?.isRotten == false, isExpendable(id), checker.isKnown(id) else { return }
            if wouldBeginSecondHistory(emptying: id, isBootstrapped: node(id)?.members != nil) { return }
        case .addAnew(let id, _): if wouldBeginSecondHistory(emptying: id, isBootstrapped: false) { return }
        case .changeMembers(let asked, .add(let id, let address, let isPromoted), let guarding):
            // Half of the operators say where a new member is.
            guard let own = node(id)?.settings, own.zone != nil, scheduler.nanoseconds % 2 == 0 else { break }
            let request = ConfigurationRequest.add(
                id, address: address, promotedWhenReady: isPromoted, zone: own.zone,
                isWitness: own.environment.isWitness)
            node(asked)?.change(request, guardedBy: guarding)
            return
        case .rot(let id, _, _, _), .crashAtInstall(let id, _, _):
            // Bits rot on so few nodes that every committed entry keeps an intact copy, unless the run is about that
            // (like the ClusterFaultAtlas of TigerBeetle's simulator).
            let isSpared = !profile.faults.contains(.rotEverywhere) && node(id)?.isRotten == false
            if isSpared, !isExpendable(id) { return }
        default: break
        }
        fault.happen(to: nodes, on: network)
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

/// The result of a run without a violation.
public struct SimulationReport: Sendable, Hashable {
    public var events: Int
    public var virtualTime: Duration
    public var acknowledged: Int
    public var reads: Int
    public var unknown: Int
    public var committed: Int
    public var faults: Int
    public var highestTerm: Term
    public var marks: MarkSet
    public var trace: UInt64
    /// Why the run has ended without the checks of liveness; nil if it had them.
    public var excuse: Excuse?

    package init(
        events: Int, virtualTime: Duration, acknowledged: Int, reads: Int, unknown: Int, committed: Int, faults: Int,
        highestTerm: Term, marks: MarkSet, trace: UInt64, excuse: Excuse? = nil
    ) {
        (self.events, self.virtualTime, self.faults) = (events, virtualTime, faults)
        (self.acknowledged, self.reads, self.unknown, self.committed) = (acknowledged, reads, unknown, committed)
        (self.highestTerm, self.marks, self.trace, self.excuse) = (highestTerm, marks, trace, excuse)
    }

    /// A reason why no cluster could have continued.
    public enum Excuse: String, Sendable, CaseIterable {
        /// Too few voters have intact data.
        case lostData = "too much data lost"
        /// The members with intact data are in fewer zones than the policy asks for.
        case lostZones = "too few zones left"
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
