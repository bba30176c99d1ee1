package import Raft
internal import RaftGroups

/// Runs four or five hosts with groups that are created, moved and deleted, under faults. The same seed gives the same run.
package final class HostSimulation: HostSurroundings, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    package let seed: UInt64
    package let scheduler: Scheduler
    package let wires: HostWires
    let checker = HostChecker()
    /// Nil in tests that drive the hosts by hand. Those skip the real number of indexes in a recovery.
    var safety: GroupSafety?
    package let say: @Sendable (String) -> Void
    package var random: RandomSource
    package var template = Configuration(onHost: 1, cluster: "simulation")
    var settings = HostConfiguration()
    /// The hosts that are not in one of two zones by turns.
    var zones: [NodeID: UInt64] = [:]
    private(set) var hosts: [SimulatedHost] = []
    private(set) var plans: [GroupPlan] = []
    var counts = (acknowledged: 0, reads: 0, unknown: 0, faults: 0)
    var lastCommand: UInt64 = 0
    /// Whether there are faults, new changes of groups, and callers.
    var isStormy = true
    /// The host that has lost its disk. A second one could take a majority with it.
    var bereft: NodeID?
    /// False where names are used again, or groups are recovered from stale replicas.
    var hasOneHistoryPerName = true
    private let onLine: (@Sendable (String) -> Void)?

    package init(seed: UInt64, onLine: (@Sendable (String) -> Void)? = nil) {
        let scheduler = Scheduler(seed: seed)
        (self.seed, self.scheduler, random) = (seed, scheduler, RandomSource(seed: seed))
        self.onLine = onLine
        say = { onLine?("\(scheduler.nanoseconds / 1_000_000) ms: \($0)") }
        wires = HostWires(scheduler, seed: random.next())
        template.snapshotPolicy = SnapshotPolicy(entryCount: pick([10, 100, 10_000]), logBytes: nil)
        template.maximumKeptEntries = pick([0, 5, 100])
        template.maximumKeptBytes = 4 << 10
        template.environment.needsPorts = true
        settings.maximumLogBytes = pick([32 << 10, 32 << 10, 128 << 10])
        settings.maximumMemoryBytes = pick([8 << 10, 1 << 20])
        settings.restsIdleGroups = pick([true, true, true, false])
        settings.leaderZones = pick([[], [], ["zone-0"]])
        hosts = (1...pick([4, 5]) as ClosedRange<UInt64>).map { SimulatedHost(NodeID($0), in: self) }
        plans = (1...pick([2, 6, 12])).map { GroupPlan("g\($0)", in: self) }
        safety = GroupSafety(self)
        wires.onSend = { [unowned self] in safety?.sent($0, by: $1, to: $2) }
    }

    package func fail(_ invariant: String, _ text: String) { checker.fail(invariant, text) }
    func zone(of host: NodeID) -> String { "zone-\(zones[host] ?? host.rawValue % 2)" }
    func host(_ id: NodeID) -> SimulatedHost { hosts[Int(id.rawValue) - 1] }
    var addresses: [NodeID: String] { Dictionary(uniqueKeysWithValues: hosts.map { ($0.id, "simulated:\($0.id)") }) }

    /// - Throws: a ``Violation``.
    package func run() throws -> SimulationReport {
        defer { end() }
        try OperatorRun(in: HostSimulation(seed: ~seed, onLine: onLine)).run()
        for host in hosts { host.start() }
        for plan in plans { scheduler.schedule(after: time(upTo: 8000)) { plan.next() } }
        scheduler.schedule(after: time(upTo: 3000), disturb)
        scheduler.schedule(after: 0, watch)
        call()
        try run(for: .seconds(40))
        try finish()
        try loseMajorities()
        return report()
    }

    func report() -> SimulationReport {
        SimulationReport(
            events: scheduler.eventCount, virtualTime: scheduler.now, acknowledged: counts.acknowledged,
            reads: counts.reads,
            unknown: counts.unknown, committed: checker.appliedCount, faults: counts.faults,
            highestTerm: checker.highestTerm,
            marks: MarkSet(), trace: random.next(), excuse: nil)
    }

    func end() {
        for host in hosts { host.crash(losingPower: true) }
        for host in hosts { host.fileSystem.erase() }
        scheduler.end()
    }

    func run(for duration: Duration) throws {
        let end = scheduler.now + duration
        while scheduler.now < end, scheduler.step() {
            if let id = scheduler.lastNode { safety?.look(at: host(id)) }
            if let id = scheduler.lastNode, host(id).isExcused, host(id).fileSystem.hasStopped {
                interrupt(host(id), losingPower: pick([true, true, false]))
            }
            if let violation = checker.violation { throw violation }
        }
    }

    func watch() {
        checker.look(at: hosts, in: self)
        checker.checkCorrectProgram(on: hosts)
        wires.checkSilence()
        scheduler.schedule(after: 100_000_000, watch)
    }

    /// A line for each replica.
    package var replicaLines: [String] { hosts.flatMap(\.replicaLines).sorted() }

    // MARK: Callers

    /// Calls the first group often, and others so rarely that they rest.
    private func call() {
        guard isStormy else { return }
        let isPause = Int(scheduler.now / .seconds(4)) % 3 == 2
        let (name, host) = (random.next() % 12 == 0 ? pick(plans).name : plans[0].name, pick(hosts))
        if !isPause, let node = host.host?.group(name)?.node, host.isAwake {
            if random.next() % 4 == 0 { read(name, node) {} } else { write(name, node) {} }
        }
        scheduler.schedule(after: time(upTo: 40), call)
    }

    func write(_ name: String, _ node: RaftNode<Chain>, _ done: @escaping @Sendable () -> Void) {
        lastCommand += 1
        let command = Chain.Command(
            id: lastCommand, padding: random.next() % 200 == 0 ? 40_000 : Int(random.next() % 400))
        node.propose(command, options: ProposalOptions(timeout: .seconds(3), forwarding: .toLeader())) {
            [unowned self] in
            switch $0 {
            case .success(let count):
                counts.acknowledged += 1
                checker.acknowledged(command.id, as: count, in: name)
                done()
            case .failure(let error): if error.outcome == .unknown { counts.unknown += 1 }
            }
        }
    }

    func read(_ name: String, _ node: RaftNode<Chain>, _ done: @escaping @Sendable () -> Void) {
        let (least, id) = (checker.acknowledgedCount(of: name), node.withStatus(\.id))
        node.readState(.linearizable, timeout: .seconds(3)) { [unowned self] chain in
            counts.reads += 1
            checker.read(chain.count, chain.hash, least: least, in: name, on: id)
            done()
        } failure: { _ in
        }
    }

    // MARK: Faults

    func interrupt(_ host: SimulatedHost, losingPower: Bool) {
        say("host \(host.id) \(losingPower ? "loses its power" : "is killed")")
        host.crash(losingPower: losingPower)
        scheduler.schedule(after: time(upTo: pick([100, 3000, 12_000]))) { host.start() }
    }

    private func disturb() {
        guard isStormy else { return }
        counts.faults += 1
        let (host, duration) = (pick(hosts), time(upTo: pick([1000, 9000])))
        func note(_ text: String) { say("fault at host \(host.id), for \(duration / 1_000_000) ms: \(text)") }
        func later(_ body: @escaping () -> Void) { scheduler.schedule(after: duration, body) }
        switch random.next() % 16 {
        case 0, 1: interrupt(host, losingPower: pick([true, false]))
        case 2: for host in hosts { interrupt(host, losingPower: true) }
        case 3, 4:
            note("a crash during a write")
            host.isExcused = true
            host.fileSystem.stop(afterChanges: Int(random.next() % 30))
        case 5, 6, 7:
            let others = pick([hosts, [pick(hosts)]]).map(\.id).filter { $0 != host.id }
            note("cut off from \(others)")
            wires.cuts.formUnion(others.map { [host.id, $0] })
            later { [self] in wires.cuts.subtract(others.map { [host.id, $0] }) }
        case 8:
            note("paused")
            if let lifetime = host.lifetime { scheduler.pause(lifetime, nanoseconds: duration) }
        case 9:
            note("a connection breaks, and the disk hangs")
            wires.reset(at: host.id)
            host.hangDisk(nanoseconds: duration / 2)
        case 10:
            note("stopped")
            host.stop()
            later { host.start() }
        case 11:
            note("the disk fails, or is full")
            host.isExcused = true
            if pick([true, false]) {
                host.fileSystem.failNext(pick([.write, .sync]), at: "/data/")
            } else {
                host.fileSystem.limitCapacity(host.fileSystem.byteCount)
            }
            later {
                host.fileSystem.limitCapacity(nil)
                host.start()
            }
        case 12:
            note("drained")
            host.host?.drain(pick([true, true, false]), within: .seconds(1), HostCall { _ in })
        case 13:
            note("a state machine fails")
            host.failingGroups.insert(pick(plans).name)
        case 14 where bereft == nil:
            note("the disk is lost")
            bereft = host.id
            host.loseDisk()
            later { host.start() }
        default: break
        }
        scheduler.schedule(after: time(upTo: seed % 3 == 0 ? 8000 : 3000), disturb)
    }
}
