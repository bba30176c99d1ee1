/// The hosts, the network and the clients of a ``ServiceSimulation``, and its time.
final class ServiceWorld: HostSurroundings, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.

    /// The number of payments in a minute.
    enum Load: Int {
        case none = 0
        case low = 30
        case usual = 300
        case high = 3000
    }

    private static let tick = Duration.milliseconds(20)
    /// How long the planner may act on what was true before a fault began or ended.
    private static let noticeTime = Duration.seconds(20)

    let seed: UInt64
    let scheduler: Scheduler
    let wires: HostWires
    let say: @Sendable (String) -> Void
    let layout = GroupLayout(
        groupCount: SimulatedBank.groupCount, replicaCount: SimulatedBank.replicaCount, bootstraps: true)
    var random: RandomSource
    var template = Configuration(onHost: 1, cluster: "simulation")
    var settings = HostConfiguration()
    var ledger = BankLedger()
    var load = Load.none
    /// Hosts of 0.5.0 do not, so during an upgrade only the detour takes messages across a broken link.
    var hostsRelayCalls = true
    private(set) var hosts: [ServiceHost] = []
    /// The identity of the client.
    let teller: Principal
    private var clients: [BankClient] = []
    private(set) lazy var calls = CallNetwork(self)
    private lazy var silence = SilenceChecker(self)
    private(set) lazy var program = ProgramFaults(self)
    private(set) lazy var releases = ReleaseChecker(self)
    private(set) lazy var placement = PlacementChecker(self)
    private(set) var checker = HostChecker()
    private(set) var faultCount = 0
    /// From when on every host must have noticed all faults so far.
    private(set) var calmFrom = Instant.zero
    private(set) var violation: Violation?
    private var tickCount = 0

    init(seed: UInt64, hostCounts: [UInt64], onLine: (@Sendable (String) -> Void)?) throws {
        // This makes the catalog of messages while no host is running, so that it has those of all builds.
        try SimulatedBank.validate()
        let scheduler = Scheduler(seed: seed)
        self.seed = seed
        self.scheduler = scheduler
        say = { onLine?("\(scheduler.nanoseconds / 1_000_000) ms: \($0)") }
        random = RandomSource(seed: seed)
        wires = HostWires(scheduler, seed: random.next())
        teller = try Principal(cluster: template.cluster, role: .client, name: "teller")
        template.snapshotPolicy = SnapshotPolicy(entryCount: pick([30, 300]), logBytes: nil)
        template.maximumKeptEntries = pick([0, 0, 100])
        template.sessionTimeout = .seconds(24 * 3600)
        settings.replacesHostsAfter = .seconds(20)
        settings.maximumLogBytes = pick([32 << 10, 128 << 10])
        settings.restsIdleGroups = chance(80)
        settings.leaderZones = pick([[], [], [], ["zone-0"]])
        hosts = (1...pick(hostCounts)).map { ServiceHost(NodeID($0), zone: "zone-\(random.next() % 4)", in: self) }
        try beginGeneration()
        tick()
    }

    func end() {
        for host in hosts {
            host.machine.crash(losingPower: false)
            host.machine.fileSystem.erase()
        }
        client.end()
        calls.checkSilence()
        scheduler.end()
    }

    /// Call it before a restore or a recovery. Sessions end there, and terms may be used again.
    func beginGeneration() throws {
        clients.last?.end()
        clients = [try BankClient(in: self)]
        checker = HostChecker()
        placement = PlacementChecker(self)
    }

    // MARK: Hosts

    var groups: [Int] { Array(layout.names.indices) }
    var addresses: [NodeID: String] { Dictionary(uniqueKeysWithValues: hosts.map { ($0.id, "simulated:\($0.id)") }) }
    var soundHosts: [ServiceHost] { hosts.filter { $0.defect == nil } }
    func host(_ id: NodeID) -> ServiceHost { hosts[Int(id.rawValue) - 1] }

    /// The host whose code is running in the current event.
    var currentHost: ServiceHost? { scheduler.lastNode.flatMap { $0 == CallNetwork.clientID ? nil : host($0) } }

    /// The same, but nil while it tries its program on its data.
    var runningHost: ServiceHost? { currentHost?.process == nil ? nil : currentHost }

    /// The one with the highest term, since a deposed leader may not know it yet.
    func leader(of group: Int) -> ServiceHost.Node? {
        let nodes = hosts.filter(\.machine.isAwake).compactMap { $0.node(of: group) }
        return nodes.filter { $0.raft.withStatus { $0.role == .leader } }.max {
            $0.status.currentTerm < $1.status.currentTerm
        }
    }

    func awaitLeader(of group: Int) throws -> ServiceHost.Node {
        while true {
            if let leader = leader(of: group) { return leader }
            try wait("H12") { leader(of: group) == nil ? "group \(group) has no leader" : nil }
        }
    }

    func voters(of group: Int) throws -> [ServiceHost] {
        (try awaitLeader(of: group).status.configuration?.voters ?? []).map(host)
    }

    func isolate(_ host: ServiceHost) {
        noteFault("host \(host.id) is cut off")
        wires.cuts.formUnion(hosts.filter { $0 !== host }.map { [host.id, $0.id] })
    }

    func breakLink(from caller: NodeID, to host: NodeID) {
        let isOneWay = chance(40)
        noteFault("host \(caller) cannot call host \(host)\(isOneWay ? "" : ", nor the other way")")
        if isOneWay { wires.block(from: caller, to: host) } else { wires.cuts.insert([caller, host]) }
    }

    func healNetwork() {
        guard !wires.cuts.isEmpty || !wires.blocked.isEmpty else { return }
        noteFault("the network heals")
        wires.cuts = []
        wires.blocked = [:]
    }

    /// Turns the planner on or off, which needs a restart of every host.
    func setPlanning(_ isOn: Bool) {
        settings.movesActorGroups = isOn
        for host in hosts { host.crash(losingPower: true) }
    }

    func noteFault(_ text: String, lasting nanoseconds: Int64 = 0) {
        say("fault: \(text)")
        faultCount += 1
        calmFrom = max(calmFrom, scheduler.now + .nanoseconds(nanoseconds) + Self.noticeTime)
    }

    // MARK: Clients

    var client: BankClient { clients[0] }

    /// Orders transfers with one message, and returns their numbers.
    @discardableResult
    func pay(
        from sender: String, _ transfers: [(kind: BankAccount.Order.Kind, receiver: String)], withKey: Bool = false,
        through gateway: ServiceHost? = nil
    ) -> [Int] {
        let orders = transfers.map { ledger.order($0, from: sender, to: $1, amount: 1 + Int(random.next() % 1000)) }
        if let gateway {
            client.pay(orders, from: sender, through: gateway)
        } else {
            client.pay(orders, from: sender, withKey: withKey)
        }
        return orders.map(\.number)
    }

    /// Makes one attempt at the leader, as a host's own program would.
    func commits(_ command: BankGroup.Command, in group: Int) throws -> Bool {
        guard let leader = leader(of: group) else { return false }
        let isCommitted: Bool? = try result { done in
            leader.propose(command, for: nil, options: ProposalOptions(timeout: .seconds(2))) {
                done($0.failure == nil)
            }
        }
        return isCommitted == true
    }

    private func payAtRandom() {
        let kinds: [BankAccount.Order.Kind] = [
            .plain, .plain, .plain, .answered, .answered, .unlisted, .delayed, .announced,
        ]
        let sender = pick(SimulatedBank.allAccounts)
        guard client.openCount(in: SimulatedBank.group(of: sender)) < 10 else { return }
        let gateway = hostsRelayCalls && chance(15) ? pick(hosts) : nil
        // The client puts so many calls into a batch.
        for _ in 0..<(chance(4) ? 8 : 1) {
            let transfers = (0..<pick([1, 1, 3])).map { _ in (pick(kinds), pick(SimulatedBank.allAccounts)) }
            pay(from: sender, transfers, withKey: chance(30), through: gateway)
        }
    }

    // MARK: Time

    private func tick() {
        scheduler.schedule(after: Self.tick.nanoseconds, tick)
        tickCount += 1
        for host in hosts { host.supervise() }
        if random.next() % UInt64(.seconds(60) / Self.tick) < load.rawValue { payAtRandom() }
        guard tickCount % 5 == 0 else { return }
        wires.checkSilence()
        calls.checkSilence()
        if tickCount % 50 == 0 { silence.look() }
        if tickCount % 50 == 0, program.hasUnstableEffects { Operator(world: self).resumeWrites() }
        placement.watchVoters()
        let machines = hosts.filter { !$0.isOfOldGeneration }.map(\.machine)
        checker.look(at: machines, in: self)
        if !program.replaysDifferently { checker.checkCorrectProgram(on: machines) }
        violation = violation ?? checker.violation
    }

    /// Runs events for some time, or until one has violated an invariant or made `isDone` true.
    func run(for duration: Duration, until isDone: () -> Bool) {
        let end = scheduler.now + duration
        while violation == nil, scheduler.now < end, !isDone(), scheduler.step() {
            if let host = currentHost, host.hasTrapped { host.crash(losingPower: false) }
        }
    }

    func pass(milliseconds: Int) throws {
        run(for: .milliseconds(milliseconds)) { false }
        if let violation { throw violation }
    }

    /// Runs until `problem` returns nil.
    func wait(_ invariant: String, within limit: Duration = .seconds(120), _ problem: () throws -> String?) throws {
        let end = scheduler.now + limit
        while let text = try problem() {
            guard scheduler.now < end else {
                let lines = [text] + hosts.flatMap(\.machine.replicaLines).sorted()
                throw Violation(invariant: invariant, text: lines.joined(separator: "\n  "))
            }
            try pass(milliseconds: 100)
        }
    }

    /// Begins a call, and runs until it ends. Nil if it does not, as when its process crashes.
    func result<Value: Sendable>(of call: (@escaping @Sendable (Value) -> Void) -> Void) throws -> Value? {
        let result = Locked<Value?>(nil)
        call { value in result.withLock { $0 = value } }
        run(for: .seconds(20)) { result.withLock { $0 != nil } }
        if let violation { throw violation }
        return result.withLock { $0 }
    }

    func fail(_ invariant: String, _ text: String) {
        violation = violation ?? Violation(invariant: invariant, text: text)
    }
    func chance(_ percent: Int) -> Bool { random.next() % 100 < percent }
}
