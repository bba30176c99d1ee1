internal import Logging
internal import Raft
internal import RaftApplication
internal import RaftStorage

typealias MailCarrier = @Sendable (Int, EncodedBatch, @escaping @Sendable (BatchResult) -> Void) -> Void

private struct CarrierTransport: BatchTransport {
    let carry: MailCarrier

    func send(
        _ batch: EncodedBatch, toGroup group: Int, isForwarded: Bool, _ done: @escaping @Sendable (BatchResult) -> Void
    ) { carry(group, batch, done) }
}

/// A replica in a ``MailSimulation``: its disk and its process.
final class BankMember: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    typealias Actors = ActorGroup<SimulatedBank>

    struct Process {
        let node: ApplicationNode<Actors>
        let lifetime: ProcessLifetime
        let loops: [SimulatedLoop]
        let snapshots: SnapshotDirectory
        let traps: TrapLedger
    }

    let id: NodeID
    let group: Int
    /// The version of the service at its next start.
    var release: UInt32
    /// Nil unless it founds its group.
    var founders: ClusterConfiguration?
    /// It is not started before this time.
    var downUntil = Instant.zero
    private(set) var process: Process?

    private let network: SimulatedNetwork
    private let say: @Sendable (String) -> Void
    private let fileSystem = SimulatedFileSystem()
    private var path = "/data"
    private var random: RandomSource
    /// The memory of the ``AppliedMarks``, which outlasts a process but not a power failure.
    private var marks = BankMember.makeMarks(copying: nil)
    private var marksAtTrap: (memory: UnsafeMutableRawPointer, owner: AppliedMarks)?

    init(
        _ id: NodeID, group: Int, release: UInt32, _ network: SimulatedNetwork, seed: UInt64,
        say: @escaping @Sendable (String) -> Void
    ) {
        (self.id, self.group, self.release, self.network) = (id, group, release, network)
        (random, self.say) = (RandomSource(seed: seed), say)
    }

    var node: RaftNode<HostedApplication<Actors>>? { process?.node.raft }
    var leads: Bool { node?.withStatus { $0.role == .leader } ?? false }

    private static func makeMarks(copying other: UnsafeMutableRawPointer?) -> (
        memory: UnsafeMutableRawPointer, owner: AppliedMarks
    ) {
        let memory = UnsafeMutableRawPointer.allocate(byteCount: AppliedMarks.byteCount, alignment: 8)
        memory.initializeMemory(as: UInt8.self, repeating: 0, count: AppliedMarks.byteCount)
        if let other { memory.copyMemory(from: other, byteCount: AppliedMarks.byteCount) }
        return (memory, AppliedMarks(memory) { memory.deallocate() })
    }

    private var settings: Configuration {
        var settings = Configuration(id: id, cluster: "bank-\(group)")
        settings.heartbeatInterval = .milliseconds(100)
        settings.electionTimeout = .milliseconds(400)...(.milliseconds(800))
        (settings.applicationVersion, settings.maximumBackoff) = (release, .milliseconds(300))
        (settings.snapshotPolicy, settings.maximumKeptEntries) = (SnapshotPolicy(entryCount: 150), 20)
        return settings
    }

    // MARK: The process

    func start(carrier: (ProcessLifetime) -> MailCarrier) throws {
        var settings = settings
        let (lifetime, scheduler) = (ProcessLifetime(node: id), network.scheduler)
        let directory = try DataDirectory.open(
            path, cluster: settings.cluster, node: id, mode: .create, fileSystem: fileSystem, using: &random)
        let file = TrapFile(in: path, fileSystem: fileSystem)
        let traps = TrapLedger(try file.read(), build: "\(release)", applied: marks.owner, seed: random.next()) {
            (try? file.write($0)) != nil
        }
        settings.environment.traps = traps
        let loops = [20_000, 2_000_000, 500_000, 1_000_000, 50_000_000].map {
            SimulatedLoop(scheduler: scheduler, lifetime: lifetime, latency: 1000...$0, seed: random.next())
        }
        let (store, peers) = try (SegmentedLog(directory: directory, segmentBytes: 1 << 16), directory.peers())
        let (snapshots, seed) = (SnapshotDirectory(directory: directory), random.next())
        let logger = Logger(label: "simulation") { [id, say] _ in SimulatedLog(node: id, say) }
        let node = try ApplicationNode<Actors>(
            settings, on: loops[0], wallClock: { LeaderTime(sinceEpoch: .seconds(1_893_456_000) + scheduler.now) },
            logger: logger,
            makeNode: { settings throws(RaftError) in
                try RaftNode(
                    configuration: settings, machine: HostedApplication(Actors(index: group)), store: store,
                    transport: network.transport(for: lifetime),
                    loops: NodeLoops(
                        loop: loops[0], disk: loops[1], apply: loops[2], reads: loops[3], builds: loops[4]),
                    bootstrap: founders, snapshots: snapshots, peers: peers, seed: seed, logger: logger)
            })
        node.setTransport(CarrierTransport(carry: carrier(lifetime)))
        process = Process(node: node, lifetime: lifetime, loops: loops, snapshots: snapshots, traps: traps)
        node.raft.start { _ in }
    }

    /// Does what the signal handler does. An actor cannot be stopped, so the event goes on, but nothing of it gets out.
    /// Call ``crash(losingPower:)`` after it.
    func trap() {
        guard marksAtTrap == nil else { return }
        TrapScope.noteTrap()
        marksAtTrap = Self.makeMarks(copying: marks.memory)
        process?.lifetime.isAlive = false
    }

    func crash(losingPower: Bool) {
        guard let process = process.take() else { return }
        say("node \(id) \(marksAtTrap != nil ? "traps" : losingPower ? "loses power" : "is killed")")
        process.lifetime.isAlive = false
        network.remove(process.lifetime, losingPower ? .machineLost : .killed)
        process.node.raft.abandon()
        for loop in process.loops { loop.end() }
        marks = marksAtTrap.take() ?? marks
        downUntil = network.scheduler.now + .milliseconds(random.next() % 400)
        guard losingPower else { return fileSystem.killProcess() }
        fileSystem.crash(using: &random)
        marks = Self.makeMarks(copying: nil)
    }

    // MARK: New generations

    /// Fills its empty disk from a snapshot.
    func restore(_ manifest: SnapshotManifest, _ bytes: [UInt8], among members: ClusterConfiguration) throws {
        try fileSystem.makeDirectory("/saved")
        let writer = try SavedSnapshot.write("/saved/group", replacing: false, fileSystem: fileSystem)
        try writer.write(bytes[...])
        try writer.commit(manifest)
        try OfflineRestore(
            "/saved/group", cluster: settings.cluster, node: id, members: members, fileSystem: fileSystem,
            using: &random
        ).apply(into: path) { [group] in HostedApplication(Actors(index: group)) }
    }

    /// Makes it the only voter of a new generation of its group. It must be down.
    func recover() throws {
        let recovery = try OfflineRecovery(data: path, fileSystem: fileSystem, using: &random)
        defer { recovery.close() }
        (path, founders) = (path + "-recovered", nil)
        try recovery.apply(into: path, settings: settings) { [group] in HostedApplication(Actors(index: group)) }
        say("node \(id) recovers group \(group) through \(recovery.plan.survivor.last), as \(recovery.plan.id)")
    }
}
