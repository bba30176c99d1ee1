import Logging
import TestSupport
import Testing

@testable import Raft
@testable import RaftApplication
@testable import RaftCampaigns
@testable import RaftSimulation
@testable import RaftStorage

/// Three simulated nodes of a ``Ticker``. The usual checkers are left out, because they keep a record for every index, and
/// a restore skips billions.
private final class RestorableCluster: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    private struct Process {
        let lifetime: ProcessLifetime
        let engine: ApplicationEngine<Ticker>
    }

    static let ids: [NodeID] = [1, 2, 3]

    private let scheduler: Scheduler
    private let network: SimulatedNetwork
    private let members: ClusterConfiguration
    private let disks = Dictionary(uniqueKeysWithValues: ids.map { ($0, SimulatedFileSystem()) })
    private var processes: [NodeID: Process] = [:]
    private var path = "/data"
    private var random: RandomSource

    init(seed: UInt64) throws {
        random = RandomSource(seed: seed)
        scheduler = Scheduler(seed: random.next())
        var profile = NetworkProfile()
        profile.lossPerMille = 10
        network = SimulatedNetwork(scheduler: scheduler, profile: profile, seed: random.next())
        members = try ClusterConfiguration(voters: Self.ids.map { .init(id: $0, address: "simulated:\($0)") })
        for id in Self.ids { try start(id, bootstrap: members) }
    }

    deinit {
        for id in Self.ids { cutPower(of: id) }
        scheduler.end()
        network.forget()
    }

    private func start(_ id: NodeID, bootstrap: ClusterConfiguration? = nil) throws {
        let lifetime = ProcessLifetime(node: id)
        func loop() -> SimulatedLoop {
            SimulatedLoop(scheduler: scheduler, lifetime: lifetime, latency: 1_000...100_000, seed: random.next())
        }
        let directory = try DataDirectory.open(
            path, cluster: "test", node: id, mode: .create, fileSystem: #require(disks[id]), using: &random)
        var configuration = Configuration(id: id, cluster: "test")
        let secrets = Locked(RandomSource(seed: random.next()))
        configuration.environment.secretNumber = { secrets.withLock { $0.next() } }
        let parts = NodeParts(
            configuration: configuration,
            store: try SegmentedLog(directory: directory, segmentBytes: 64 << 10, preparation: nil),
            transport: network.transport(for: lifetime),
            loops: NodeLoops(loop: loop(), disk: loop(), apply: loop(), reads: loop(), builds: loop()),
            members: bootstrap, snapshots: SnapshotDirectory(directory: directory), peers: try directory.peers(),
            seed: random.next(), logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }, lifetime: lifetime,
            willApply: {})
        let engine = try parts.makeNode(application: Ticker()) { [scheduler] in
            LeaderTime(sinceEpoch: .seconds(1_893_456_000) + scheduler.now)
        }
        processes[id] = Process(lifetime: lifetime, engine: engine)
        let _: Void = try result { engine.raft.start(completion: $0) }.get()
    }

    private func cutPower(of id: NodeID) {
        guard let process = processes.removeValue(forKey: id) else { return }
        process.lifetime.isAlive = false
        network.remove(process.lifetime, .machineLost)
        process.engine.raft.abandon()
        disks[id]?.crash(using: &random)
    }

    private func result<Value: Sendable>(
        of begin: (@escaping @Sendable (Result<Value, RaftError>) -> Void) throws -> Void
    ) throws -> Result<Value, RaftError> {
        let result = Locked<Result<Value, RaftError>?>(nil)
        try begin { new in result.withLock { $0 = new } }
        while result.withLock({ $0 == nil }), scheduler.step() {}
        return try #require(result.withLock { $0 })
    }

    private func anyEngine() throws -> ApplicationEngine<Ticker> {
        try #require(Self.ids.randomElement(using: &random).flatMap { processes[$0] }).engine
    }

    /// Emits events one by one, and cuts the power of a node now and then.
    func emit(_ count: Int) throws {
        for _ in 0..<count {
            if random.next() % 4 == 0, let id = Self.ids.randomElement(using: &random) {
                cutPower(of: id)
                try start(id)
            }
            let engine = try anyEngine()
            _ = try result {
                engine.write(.init(count: 1), for: nil, key: nil, timeout: .seconds(30), wantsID: false, completion: $0)
            }.get()
        }
    }

    func events(after position: EventPosition, at id: NodeID) throws -> EventPage<Int> {
        var request = EventRequest(after: position, waits: false, isLinearizable: true, timeout: .seconds(30))
        request.waitsForLeader = true
        let engine = try #require(processes[id]).engine
        let page = try result { engine.eventFeed?.read(request, on: engine.raft.loop, completion: $0) }.get()
        return try page.decoded(as: Int.self)
    }

    func backup(of id: NodeID) throws -> [UInt8] {
        let node = try #require(processes[id]).engine.raft
        _ = try result { node.triggerSnapshot(completion: $0) }.get()
        let disk = try #require(disks[id])
        let newest = try #require(try SnapshotDirectory.inspect(path, verifies: true, fileSystem: disk).first)
        return try #require(disk.contents(of: newest.path))
    }

    /// Replaces all members, as `raft snapshot restore` does.
    func restore(_ backup: [UInt8], attempt: UInt64) throws {
        for id in Self.ids { cutPower(of: id) }
        path = "/restored-\(attempt)"
        for id in Self.ids {
            let disk = try #require(disks[id])
            disk.setContents(of: "/backup", to: backup)
            try OfflineRestore(
                "/backup", cluster: "test", node: id, members: members, attempt: attempt, fileSystem: disk,
                using: &random
            ).apply(into: path) { HostedApplication(Ticker()) }
        }
        for id in Self.ids { try start(id) }
    }
}

@Suite("Readers of events after a restore", .heavy)
struct RestoredEventsTests {
    @Test(
        "Every member tells a reader who has seen lost events, and serves one who has not",
        arguments: 1...4 as ClosedRange<UInt64>)
    func restore(seed: UInt64) throws {
        let cluster = try RestorableCluster(seed: seed)
        try cluster.emit(5)
        let saved = try cluster.events(after: .start, at: 1).position
        let backup = try cluster.backup(of: 1)
        var lost: [EventPosition] = []
        for attempt in 1...2 as ClosedRange<UInt64> {
            try cluster.emit(4)
            lost += try cluster.events(after: saved, at: 2).positions
            try cluster.restore(backup, attempt: attempt)
            // First the lost positions are beyond the end. Then equal events take their numbers.
            for count in [0, 6] {
                try cluster.emit(count)
                for id in RestorableCluster.ids {
                    #expect(try cluster.events(after: saved, at: id).events == Array(6..<6 + count))
                    for position in lost {
                        let error = #expect(throws: RaftError.self) { try cluster.events(after: position, at: id) }
                        #expect(error?.code == .historyReplaced)
                    }
                }
            }
        }
        #expect(lost.count == 14)
    }
}
