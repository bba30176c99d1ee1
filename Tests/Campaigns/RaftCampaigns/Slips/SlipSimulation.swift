internal import Raft

/// An operator starts most members without some of their writes: by a leftover bootstrap, or on old copies. The same seed gives
/// the same run.
///
/// The checks of a ``Simulation`` apply until the slip. They assume that a majority keeps its disks, so others follow it.
package final class SlipSimulation {
    private let world: Simulation
    private var random: RandomSource
    /// The member that keeps its data.
    private let keeper: SimulatedNode
    private let victims: [SimulatedNode]

    package init(seed: UInt64, onLine: (@Sendable (String) -> Void)? = nil) throws {
        var random = RandomSource(seed: seed ^ 0x736C_6970)
        var profile = SimulationProfile(seed: seed, nodeCount: random.pick([3, 3, 5]), name: .calm)
        profile.spareCount = 0
        profile.leaseWindow = nil
        profile.slowdown = .nothing
        profile.layout = ClusterLayout()
        profile.configuration.heartbeatInterval = .milliseconds(100)
        profile.configuration.electionTimeout = .milliseconds(400)...(.milliseconds(800))
        profile.configuration.sessionTimeout = .seconds(3600)
        profile.workload.clientCount = 2
        profile.workload.sessionClientCount = 0
        profile.workload.pause = 20_000_000...200_000_000
        // A snapshot does not show which entries its leader lacks.
        profile.makesSnapshots = false
        world = try Simulation(seed: seed, profile: profile, onLine: onLine)
        let keeper = random.pick(world.nodes)
        self.keeper = keeper
        victims = Array(world.nodes.filter { $0 !== keeper }.prefix(profile.nodeCount / 2 + random.pick([1, 2])))
        self.random = random
    }

    package func run() throws -> SimulationReport {
        defer { world.end() }
        world.begin()
        try random.pick([bootstrapAgain, rollBackBesideKeeper, rollBackBehindCut])()
        let workload = world.workload
        return SimulationReport(
            events: world.scheduler.eventCount, virtualTime: world.scheduler.now,
            acknowledged: workload.acknowledgedCount, reads: workload.readCount, unknown: workload.unknownCount,
            committed: world.checker.committed.count, faults: 1, highestTerm: world.checker.termHighest,
            marks: world.tally.marks, trace: world.trace, excuse: nil)
    }

    // MARK: Slips

    /// Invariant I49: Members that are bootstrapped a second time elect nobody while another one has its data, whether
    /// that runs or not.
    private func bootstrapAgain() throws {
        try awaitCommits(random.pick([2, 3, 10]))
        world.workload.isActive = false
        if random.pick([true, false]) { keeper.crash(losingPower: true) }
        world.say("nodes \(victims.map(\.id)) are bootstrapped again")
        for node in victims { node.crash(losingPower: false) }
        for node in victims { node.loseDisk() }
        for _ in 0..<2 {
            try pass(.seconds(5)) {
                guard let leader = victims.first(where: { $0.role == .leader }) else { return }
                throw world.failed("I49", "node \(leader.id) leads a second cluster")
            }
            keeper.start()
        }
    }

    /// Invariant I50: While a member runs and answers, old copies elect no leader without the entries that it has committed.
    private func rollBackBesideKeeper() throws {
        let (copies, committed) = try makeOldCopies()
        if random.pick([true, false]) {
            keeper.crash(losingPower: true)
            keeper.start()
        }
        try startVictims(on: copies)
        try pass(.seconds(8)) {
            guard let leader = victims.first(where: { $0.role == .leader }),
                let last = leader.node?.status.last, last.index <= committed.index, last != committed
            else { return }
            throw world.failed("I50", "node \(leader.id) leads without entry \(committed)")
        }
    }

    /// Invariant I51: A member whose committed entries a leader contradicts keeps its log and says why it has stopped,
    /// also after a restart.
    private func rollBackBehindCut() throws {
        let (copies, _) = try makeOldCopies()
        for node in world.nodes where node !== keeper { node.crash(losingPower: false) }
        world.network.setCut(
            Set(victims.flatMap { [NodePair(from: $0.id, to: keeper.id), NodePair(from: keeper.id, to: $0.id)] }))
        let status = keeper.node?.status
        try startVictims(on: copies)
        // In the keeper's own term, their entries would look like its own.
        while !victims.contains(where: { hasCommitted($0, afterTerm: status?.currentTerm ?? 0) }) {
            guard world.scheduler.now < .seconds(300) else { throw world.failed("L1", "the old copies elect nobody") }
            if let leader = victims.first(where: { $0.role == .leader }) {
                leader.crash(losingPower: false)
                leader.start()
            }
            try pass(.seconds(3))
        }
        world.network.setCut([])
        for _ in 0..<2 {
            try pass(.seconds(8))
            guard let now = keeper.node?.status, now.stopReason != nil, now.last == status?.last else {
                throw world.failed("I51", "node \(keeper.id) has not stopped with its log")
            }
            keeper.crash(losingPower: true)
            keeper.start()
        }
    }

    private func hasCommitted(_ node: SimulatedNode, afterTerm term: Term) -> Bool {
        node.node?.withStatus { $0.last.term > term && $0.commitIndex == $0.last.index } ?? false
    }

    // MARK: Old copies

    private struct Copy {
        let files: [String: [UInt8]]
        let mirror: SafetyChecker.Mirror
    }

    /// Copies the directories of the victims, and lets the cluster go on. Returns a later entry that all have committed.
    private func makeOldCopies() throws -> (copies: [Copy], committed: LogID) {
        try awaitCommits(random.pick([3, 10]))
        try wait("the members always write") { !victims.contains(where: \.isWriting) }
        let copies = victims.map { node in
            let mirror = SafetyChecker.Mirror(hardState: world.checker.mirrors[node.id]?.hardState ?? HardState())
            mirror.entries = world.checker.mirrors[node.id]?.entries ?? []
            return Copy(files: node.fileSystem.snapshot(), mirror: mirror)
        }
        try awaitCommits(copies.map(\.mirror.entries.count).reduce(0, max) + random.pick([5, 20]))
        world.workload.isActive = false
        try world.run(for: .seconds(4))
        try world.converge(world.nodes, "L4", "the logs did not converge")
        return (copies, world.checker.committed.last?.id ?? .zero)
    }

    private func startVictims(on copies: [Copy]) throws {
        world.say("nodes \(victims.map(\.id)) start from old copies")
        for node in victims { node.crash(losingPower: false) }
        for (node, copy) in zip(victims, copies) {
            node.fileSystem.settle()
            for path in Set(node.fileSystem.snapshot().keys).union(copy.files.keys).sorted() {
                node.fileSystem.setContents(of: path, to: copy.files[path])
            }
            world.checker.lostDisk(node.id)
            world.checker.mirrors[node.id] = copy.mirror
            node.isRotten = true
            node.start()
            try pass(.milliseconds(random.pick([0, 0, 50, 500])))
        }
    }

    // MARK: Time

    private func awaitCommits(_ count: Int) throws {
        try wait("fewer than \(count) entries are committed") { world.checker.committed.count >= count }
    }

    private func wait(_ what: String, until isDone: () -> Bool) throws {
        try world.wait(until: world.scheduler.now + .seconds(60), "L2", what, for: isDone)
    }

    /// Lets time pass with `check` as the only check.
    private func pass(_ time: Duration, check: () throws -> Void = {}) throws {
        let end = world.scheduler.now + time
        world.scheduler.schedule(after: time.nanoseconds) {}
        while world.scheduler.now < end, world.scheduler.step() { try check() }
    }
}
