internal import Raft
internal import RaftStorage

/// The cluster of a scenario: production nodes on a simulated network, disk and clock, and ghosts.
final class ScenarioWorld: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    let settings: ScenarioSettings
    let scheduler: Scheduler
    let network: SimulatedNetwork
    /// Checks the safety invariants of the cluster. After a recovery, this is the checker of the recovered cluster.
    private(set) var checker: SafetyChecker
    /// The checkers of the clusters that were left behind by recoveries.
    private var earlier: [SafetyChecker] = []
    let traffic: TrafficControl
    let calls: ScenarioCalls
    /// One for each member. That of a ghost does not run.
    let nodes: [SimulatedNode]
    let lastingFaults: LastingFaults
    private(set) var ghosts: [NodeID: Ghost] = [:]
    private let members: ClusterConfiguration
    private var cuts: Set<SimulatedNetwork.Pair> = []
    /// The time of a sync, if the disks have changed for good.
    private var lastingDiskLatency: ClosedRange<Int64>?

    init(_ settings: ScenarioSettings) throws {
        self.settings = settings
        var random = RandomSource(seed: settings.seed)
        scheduler = Scheduler(seed: random.next())
        network = SimulatedNetwork(scheduler: scheduler, profile: settings.network, seed: random.next())
        network.revealsIncarnations = settings.bindsIncarnations
        let ids = settings.ids
        members = try settings.members()
        checker = SafetyChecker(
            voters: settings.founders, spares: settings.joining, limits: settings.common,
            tally: MarkTally(seed: settings.seed, isArmed: false))
        traffic = TrafficControl(network)
        calls = ScenarioCalls(checker: checker)
        checker.tally.sessions = SessionChecker { [unowned checker] in checker.fail($0, $1) }
        nodes = ids.map { [scheduler, network, checker, members] id in
            var own = settings.configuration(of: id)
            own.environment.hooks = checker.tally
            let setting = SimulatedNode.Setting(
                configuration: own, members: settings.joining.contains(id) ? nil : members, segmentBytes: 16 << 10,
                diskLatency: settings.diskLatency, preparesSegments: settings.preparesSegments,
                makesSnapshots: settings.makesSnapshots, clockOffset: scheduler.nanoseconds, seed: random.next(),
                log: { _ in })
            return SimulatedNode(setting, scheduler: scheduler, network: network, checker: checker)
        }
        lastingFaults = LastingFaults(scheduler: scheduler, network: network, nodes: nodes)
        checker.witnesses = settings.witnesses
        checker.fewestCopies = members.policy.durableZones
        checker.watchTime { [unowned scheduler] in scheduler.nanoseconds }
        for node in nodes {
            node.isProgramCorrect = true
            tellChecker(about: node)
            let beginning = settings.beginnings[node.id]
            if settings.isReal(node.id) {
                if let beginning { try node.prepare(beginning.state, entries(beginning.log), isKnown: false) }
            } else {
                let hello = Hello(
                    cluster: settings.common.cluster, node: node.id, incarnation: try node.incarnation(),
                    bootstrap: nil, configuration: .zero)
                ghosts[node.id] = try Ghost(
                    hello: hello, state: beginning?.state ?? HardState(), log: entries(beginning?.log ?? []),
                    network: network, checker: checker)
            }
        }
        network.onRequest = { [unowned self] request, _ in
            if ghosts[request.sender] == nil { node(request.sender).checker.sending(request) }
        }
        network.onReply = { [unowned self] in
            if ghosts[$1] == nil {
                node($1).checker.replying($0, from: $1, to: $2)
            } else {
                checker.acknowledged($0, by: $1, to: $2)
            }
        }
        network.onReplyArrival = { [unowned self] in node($2).checker.arrived($0, from: $1, at: $2, isOnOpenLink: $3) }
        network.onArrival = { [unowned self] from, to in
            let (theirs, ours) = (node(from.node).checker, node(to.node).checker)
            if theirs !== ours {
                ours.fail(
                    "I15", "node \(to.node) accepted a message from node \(from.node), which belongs to another cluster"
                )
            }
        }
    }

    /// Gives the checker the node's settings, with its true zone.
    private func tellChecker(about node: SimulatedNode) {
        var truth = node.settings
        truth.zone = truth.zone ?? settings.places[node.id]?.zone
        node.checker.ownLimits[node.id] = truth
    }

    /// Returns entry 1, the cluster's configuration, followed by generated commands with these ids.
    private func entries(_ ids: [LogID]) -> [Entry] {
        Self.entry(LogID(term: 0, index: 1), .configuration, members.encoded) + Self.commands(ids)
    }

    static func commands(_ ids: [LogID]) -> [Entry] {
        ids.flatMap { entry($0, .command, ScenarioCalls.payload(of: $0)) }
    }

    private static func entry(_ id: LogID, _ kind: EntryKind, _ payload: [UInt8]) -> [Entry] {
        var builder = EntryBatch.Builder(first: id.index, term: id.term)
        builder.append(kind, payload)
        return builder.finish().map { [$0[0]] } ?? []
    }

    func node(_ id: NodeID) -> SimulatedNode { nodes[Int(id.rawValue) - 1] }
    var realNodes: [SimulatedNode] { nodes.filter { ghosts[$0.id] == nil } }

    /// The leader. If two nodes consider themselves leader, the one with the later term.
    var leader: SimulatedNode? {
        nodes.filter { $0.node?.status.role == .leader }.max { $0.term < $1.term }
    }

    // MARK: Time

    /// Runs until `isDone` returns true or `limit` has passed. Returns whether `isDone` returned true.
    func run(for limit: Duration, until isDone: () -> Bool = { false }) throws -> Bool {
        let end = scheduler.now + limit
        scheduler.schedule(after: limit.nanoseconds) {}
        while true {
            if isDone() { return true }
            if scheduler.now >= end { return false }
            guard scheduler.step() else {
                throw Violation(invariant: "L1", text: "no events are left: the cluster is stuck")
            }
            if let id = scheduler.lastNode { node(id).observe() }
            if let violation { throw violation }
        }
    }

    /// The first violation of an invariant.
    var violation: Violation? {
        for truth in [checker] + earlier {
            if let violation = truth.violation ?? LeaseChecker.violation(nodes, truth) { return violation }
        }
        return nil
    }

    // MARK: Processes

    func start(_ id: NodeID) { if ghosts[id] == nil { node(id).start() } }

    /// Starts a stopped node with other settings. Later starts keep them.
    func start(_ id: NodeID, with options: [StartOption]) {
        node(id).settings = node(id).settings.with(options)
        tellChecker(about: node(id))
        start(id)
    }

    func stop(_ id: NodeID) {
        guard let node = node(id).node else { return }
        node.stop { [self] in
            _ = $0
            // The process ends after everything is closed.
            scheduler.schedule(after: 0) { self.node(id).crash(losingPower: false) }
        }
    }

    /// Deletes the data of a stopped node. If it starts again, it is a new incarnation.
    func loseDisk(of id: NodeID) {
        let files = node(id).fileSystem
        for path in files.snapshot().keys.sorted() { files.setContents(of: path, to: nil) }
        node(id).checker.lostDisk(id)
    }

    /// Recovers a new cluster from the disk of `id` alone. Nodes that belong to no cluster yet can join it.
    func recover(from id: NodeID) throws {
        let old = node(id).checker
        let spares = nodes.filter { $0.members == nil && $0.checker === old && $0.id != id }
        try node(id).recover { plan in
            guard plan.survivor.last == old.mirrors[id]?.ids.last else {
                throw RaftError(
                    .storage, "node \(id) crashed during a write; wait until its disk is idle before the crash")
            }
            let belongs = plan.survivor.configuration.contains
            checker = SafetyChecker(after: old, plan, spares: spares.map(\.id).filter { !belongs($0) })
            for spare in spares where !belongs(spare.id) { spare.joins(checker) }
            return checker
        }
        earlier.append(old)
        calls.goOn(by: checker)
    }

    /// Advances a node's clock until it campaigns. Returns whether it did.
    func campaign(_ id: NodeID) throws -> Bool {
        let node = node(id)
        guard let loop = node.loops.first else { return false }
        let step = Duration.milliseconds(10)
        let wasCandidate = node.node?.status.role == .candidate
        for count in 1...10_000 {
            loop.skip(step)
            _ = try run(for: .microseconds(100))
            let role = node.node?.status.role
            if wasCandidate ? step * count > node.settings.electionTimeout.upperBound : role == .candidate {
                return true
            }
            if role == .leader { return true }
        }
        return false
    }

    // MARK: The network

    func cut(_ pairs: Set<SimulatedNetwork.Pair>) {
        cuts.formUnion(pairs)
        network.setCut(cuts)
    }

    func heal() {
        lastingFaults.end { $0.slowNode == nil }
        cuts = []
        network.setCut([])
    }

    // MARK: Distances and speeds

    func make(_ change: LastingChange) {
        switch change {
        case .distance(let time, let zones):
            for (from, here) in settings.places {
                for (to, there) in settings.places where here.zone != there.zone {
                    guard zones.map({ Set([$0, $1]) == [here.zone, there.zone] }) ?? true else { continue }
                    network.distances[.init(from: from, to: to)] = time.nanoseconds
                }
            }
        case .bandwidth(let bytesPerSecond): network.layout.bytesPerSecond = bytesPerSecond
        case .network(let delay): network.profile.delay = delay
        case .disks(let latency):
            lastingDiskLatency = latency
            for node in nodes { node.slowDisk(latency) }
        }
    }

    // MARK: The end

    /// Ends all faults. Ghosts become real nodes with the state that they have claimed.
    func endFaults(without: Set<NodeID>) throws {
        traffic.letAllPass()
        lastingFaults.end()
        heal()
        network.profile.lossPerMille = 0
        for node in nodes where !without.contains(node.id) {
            for loop in node.loops { loop.release() }
            node.heal()
            if let lastingDiskLatency { node.slowDisk(lastingDiskLatency) }
            if let ghost = ghosts.removeValue(forKey: node.id) {
                ghost.end()
                try node.prepare(ghost.state, ghost.log, isKnown: true)
            }
            node.start()
        }
    }

    /// Returns those of the given nodes that are members in the current configuration.
    func members(among nodes: [SimulatedNode]) -> [SimulatedNode] {
        guard let configuration = leader?.node?.status.configuration else { return nodes }
        return nodes.filter { configuration.member($0.id) != nil }
    }

    func haveConverged(_ members: [SimulatedNode]) -> Bool {
        let statuses = members.compactMap { $0.node?.status }
        guard statuses.count == members.count, statuses.filter({ $0.role == .leader }).count == 1,
            let first = statuses.first, first.configuration?.isJoint == false
        else { return false }
        return statuses.allSatisfy {
            $0.last == first.last && $0.lastApplied == first.last.index && $0.currentTerm == first.currentTerm
        } && Set(members.map { $0.logHash }).count == 1
    }
}

extension SimulatedNode {
    var term: Term { node?.status.currentTerm ?? 0 }

    /// A hash over the log on disk.
    var logHash: UInt64? { checker.mirrors[id]?.entries.last?.prefix }

    /// The incarnation of the data directory, which is created if it does not exist.
    func incarnation() throws -> Incarnation {
        let directory = try openDirectory()
        defer { directory.close() }
        return directory.identity.incarnation
    }

    private func openDirectory() throws -> DataDirectory {
        var random = randomness(3)
        return try DataDirectory.open(
            path, cluster: settings.cluster, node: id, mode: .create, fileSystem: fileSystem, using: &random)
    }

    /// Writes a state with the real log store, as an earlier process of the node would have.
    ///
    /// - Parameter isKnown: Whether the checker already knows this state.
    func prepare(_ state: HardState, _ log: [Entry], isKnown: Bool) throws {
        let directory = try openDirectory()
        defer { directory.close() }
        let segments = try SegmentedLog(directory: directory, segmentBytes: segmentBytes)
        let store: any LogStore =
            isKnown
            ? segments
            : ObservedLogStore(
                segments, node: id, checker: checker, fileSystem: fileSystem, path: "\(path)/log")
        _ = try store.open()
        try store.write([.hardState(state)] + log.batches.map { .append($0) })
        store.close()
    }
}
