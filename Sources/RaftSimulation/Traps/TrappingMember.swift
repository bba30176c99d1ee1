internal import Logging
internal import Raft
internal import RaftStorage

/// A member of a ``TrapSimulation``: its disk, its process, and what restarts that.
final class TrappingMember: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.

    /// Keeps the list of its commands.
    struct Machine: StateMachine {
        struct Command: ReplicatedCommand {
            let number: UInt64
            init(_ number: UInt64) { self.number = number }
            init(decoding bytes: ArraySlice<UInt8>) throws { number = try UInt64(decoding: bytes) }
            func encode(into bytes: inout [UInt8]) { bytes.put(number) }
        }

        static let makesSnapshots = true
        unowned let member: TrappingMember
        var list: [UInt64] = []

        mutating func apply(_ command: Command, at id: LogID) throws -> UInt64 {
            if member.traps(command.number, member.release) { throw member.trap() }
            list.append(command.number)
            return command.number
        }

        mutating func apply(_ batch: CommandBatch<Command>, into outputs: inout [UInt64]) throws {
            try batch.forEachCommand { outputs.append(try apply($0, at: $1)) }
            member.show(list)
        }

        func snapshot() -> StateSnapshot {
            StateSnapshot { [list] sink in try sink(list.reduce(into: []) { $0.put($1) }[...]) }
        }

        mutating func restore(_ contents: inout SnapshotContents, through last: LogID) throws {
            var reader = ByteReader(try contents.all()[...], of: "list")
            list = []
            while !reader.rest.isEmpty { list.append(try reader.take(UInt64.self)) }
            member.show(list)
        }
    }

    let id: NodeID
    /// Changed only while the process is down.
    var release = 0
    var traps: (_ command: UInt64, _ release: Int) -> Bool = { _, _ in false }
    var trapCount = 0
    private(set) var node: RaftNode<Machine>?
    private(set) var ledger: TrapLedger?
    /// The state of the current process.
    private(set) var shown: [UInt64] = []

    private let first: ClusterConfiguration
    private let scheduler: Scheduler
    private let network: SimulatedNetwork
    private let say: @Sendable (String) -> Void
    private let shows: ([UInt64]) -> Void
    private let fileSystem = SimulatedFileSystem()
    private var random: RandomSource
    private var lifetime: ProcessLifetime?
    private var loops: [SimulatedLoop] = []
    private var applied = TrappingMember.emptyMarks()
    private var hasTrapped = false
    private var isStarting = false

    init(
        _ id: NodeID, _ first: ClusterConfiguration, _ scheduler: Scheduler, _ network: SimulatedNetwork, seed: UInt64,
        say: @escaping @Sendable (String) -> Void, shows: @escaping ([UInt64]) -> Void
    ) {
        (self.id, self.first, self.scheduler, self.network) = (id, first, scheduler, network)
        (random, self.say, self.shows) = (RandomSource(seed: seed), say, shows)
    }

    private static func emptyMarks() -> AppliedMarks {
        let memory = UnsafeMutableRawPointer.allocate(byteCount: AppliedMarks.byteCount, alignment: 8)
        memory.initializeMemory(as: UInt8.self, repeating: 0, count: AppliedMarks.byteCount)
        return AppliedMarks(memory) { memory.deallocate() }
    }

    private func show(_ list: [UInt64]) {
        shown = list
        shows(list)
    }

    /// Does what the signal handler does. The error keeps the state machine from going on until the process has ended.
    private func trap() -> RaftError {
        TrapScope.noteTrap()
        (hasTrapped, trapCount) = (true, trapCount + 1)
        return RaftError(.stateMachine, "a trap")
    }

    /// Call it between events.
    func supervise() throws {
        if hasTrapped { crash(losingPower: false) }
        if let reason = node?.withStatus(\.stopReason) {
            throw Violation(invariant: "I21", text: "node \(id) has stopped: \(reason)")
        }
        guard node == nil, !isStarting else { return }
        isStarting = true
        scheduler.schedule(after: Int64(1 + random.next() % 400_000_000)) { [self] in
            isStarting = false
            do { try start() } catch { say("cannot start: \(error)") }
        }
    }

    func crash(losingPower: Bool) {
        guard let lifetime = lifetime.take() else { return }
        say(hasTrapped ? "traps" : losingPower ? "loses power" : "is killed")
        lifetime.isAlive = false
        network.remove(lifetime, losingPower ? .machineLost : .killed)
        node?.abandon()
        for loop in loops { loop.end() }
        (node, ledger, loops, shown, hasTrapped) = (nil, nil, [], [], false)
        guard losingPower else { return fileSystem.killProcess() }
        fileSystem.crash(using: &random)
        applied = Self.emptyMarks()
    }

    private func start() throws {
        let lifetime = ProcessLifetime(node: id)
        let directory = try DataDirectory.open(
            "/data", cluster: "traps", node: id, mode: .create, fileSystem: fileSystem, using: &random)
        let file = TrapFile(in: "/data", fileSystem: fileSystem)
        var settings = Configuration(id: id, cluster: "traps")
        settings.heartbeatInterval = .milliseconds(100)
        settings.electionTimeout = .milliseconds(400)...(.milliseconds(800))
        (settings.sessionTimeout, settings.maximumBackoff) = (.seconds(3600), .milliseconds(300))
        settings.environment.traps = TrapLedger(
            try file.read(), build: "\(release)", applied: applied, seed: random.next()
        ) { (try? file.write($0)) != nil }
        loops = [20_000, 2_000_000, 500_000, 1_000_000, 50_000_000].map {
            SimulatedLoop(scheduler: scheduler, lifetime: lifetime, latency: 1000...$0, seed: random.next())
        }
        let node = try RaftNode(
            configuration: settings, machine: Machine(member: self),
            store: SegmentedLog(directory: directory, segmentBytes: 1 << 16),
            transport: network.transport(for: lifetime),
            loops: NodeLoops(loop: loops[0], disk: loops[1], apply: loops[2], reads: loops[3], builds: loops[4]),
            bootstrap: first, snapshots: SnapshotDirectory(directory: directory), peers: try directory.peers(),
            seed: random.next(), logger: Logger(label: "simulation") { [id, say] _ in SimulatedLog(node: id, say) })
        (self.lifetime, self.node, ledger) = (lifetime, node, settings.environment.traps)
        node.start { _ in }
    }
}
