import Logging
import TestSupport
import Testing

@testable import Raft

/// Real nodes in virtual time that hand out jobs. Each start can run another build.
final class SealLab {
    struct Build {
        var name = "first"
        /// Which job a claim takes. Members with different ones stand for a program that is not deterministic.
        var position = 0
        /// What it notes beside the reply.
        var noise = 0
        var version: UInt32 = 0
        var acceptsChangedReplay = false
        var restores = true
        /// How many further values its state has.
        var ballastCount = 0
        /// Set for a build that records and compares its stored types.
        var shapes: ShapeCheck?
    }

    struct Jobs: StateMachine, Codable {
        enum Command: ReplicatedCommand, Codable {
            case claim(worker: String)
            case list
            /// Throws for a job that is still open.
            case finish(job: Int)
        }

        private enum CodingKeys: CodingKey { case open, owners, noise, ballast }

        static let execution = StateMachineExecution.inline
        var open = Array(0..<100)
        var owners: [String: Int] = [:]
        var noise = 0
        var ballast: [Int] = []
        var build = Build()

        mutating func apply(_ command: Command, at id: LogID) throws -> [Int] {
            if case .finish(let job) = command, open.contains(job) { throw RaftError(.stateMachine, "impossible") }
            guard case .claim(let worker) = command else { return Array(owners.values) }
            let job = open.remove(at: build.position)
            owners[worker] = job
            noise += build.noise
            return [job]
        }

        func localProperties() -> LocalProperties<Self> { LocalProperties() }

        mutating func restore(_ contents: inout SnapshotContents, through last: LogID) throws {
            guard build.restores else { throw RaftError(.stateMachine, "an unknown field") }
            let own = build
            self = try read(Self.self, as: .state, from: try contents.all()[...])
            build = own
        }
    }

    private struct Disk {
        let log: MemoryLogStore
        let snapshots = MemorySnapshotStore()
        let peers = MemoryPeerMemory()
    }

    let loop = ManualLoop()
    let network = LocalNetwork()
    private(set) var nodes: [NodeID: RaftNode<Jobs>] = [:]
    /// The job of each worker whose claim was acknowledged.
    private(set) var ledger: [String: Int] = [:]
    private var disks: [NodeID: Disk] = [:]
    private var claimCount = 0
    private let members: ClusterConfiguration

    /// Node 1 leads.
    init(_ builds: [Build]) throws {
        let ids = builds.indices.map { NodeID(UInt64($0 + 1)) }
        members = try ClusterConfiguration(voters: ids.map { .init(id: $0, address: "local:\($0)") })
        for (id, build) in zip(ids, builds) { try start(id, build) }
        try wait { leader != nil }
        pass(.seconds(1))
        try lead(1)
    }

    deinit { for id in nodes.keys { kill(id) } }

    /// Returns why the node did not start.
    @discardableResult
    func start(_ id: NodeID, _ build: Build, mayFail: Bool = false) throws -> RaftError? {
        var settings = Configuration(id: id)
        settings.applicationVersion = build.version
        settings.acceptsChangedReplay = build.acceptsChangedReplay
        settings.maximumKeptEntries = 0
        settings.environment.shapes = build.shapes
        settings.environment.replayCheck = ReplayCheck(
            earlier: nil, build: build.name, fingerprint: StateFingerprint.of
        ) { _ in }
        let disk = disks[id] ?? Disk(log: MemoryLogStore(incarnation: Incarnation(rawValue: id.rawValue)))
        disks[id] = disk
        nodes[id] = try RaftNode(
            configuration: settings, machine: Jobs(ballast: Array(0..<build.ballastCount), build: build),
            store: disk.log,
            transport: network.transport(for: id, on: loop),
            loops: NodeLoops(loop: loop, disk: loop, apply: loop, reads: loop) {}, bootstrap: members,
            snapshots: disk.snapshots, peers: disk.peers, seed: id.rawValue,
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        let failure = try result { nodes[id]?.start(completion: $0) }.failure
        #expect(mayFail || failure == nil)
        return failure
    }

    /// Ends a node without a handover or a last snapshot.
    func kill(_ id: NodeID) {
        nodes.removeValue(forKey: id)?.stop(forDamage: RaftError(.storage, "killed"))
        loop.run()
    }

    /// Ends a node as an operator does.
    func stop(_ id: NodeID) throws {
        let node = try #require(nodes[id])
        nodes[id] = nil
        try result { node.stop(completion: $0) }.get()
    }

    func restart(_ id: NodeID, _ build: Build) throws {
        kill(id)
        try start(id, build)
    }

    /// Kills a member, and applies its log as a recovery does.
    func recover(_ id: NodeID, _ build: Build, acceptsLoss: Bool = false) throws {
        kill(id)
        let disk = try #require(disks[id])
        defer { disk.log.close() }
        var settings = Configuration(id: id)
        settings.acceptsChangedReplay = build.acceptsChangedReplay
        _ = try OfflineReplay.writeSnapshot(
            of: Jobs(build: build), log: disk.log, recovered: disk.log.open(), manifests: [], to: MemorySnapshotStore(),
            as: SnapshotID(builder: Incarnation(rawValue: 9), number: 1), settings: settings,
            acceptsLoss: acceptsLoss)
    }

    var leader: RaftNode<Jobs>? { nodes.values.first { $0.status.role == .leader } }
    var closed: [NodeID] { nodes.filter(\.value.gate.isOutvoted).keys.sorted() }

    func pass(_ time: Duration) { for _ in 0..<Int(time / .ms(20)) { loop.advance(.ms(20)) } }

    func wait(at location: SourceLocation = #_sourceLocation, until isDone: () -> Bool) throws {
        for _ in 0..<3000 where !isDone() { loop.advance(.ms(20)) }
        let hasHappened = isDone()
        try #require(hasHappened, sourceLocation: location)
    }

    func result<Value: Sendable>(of call: (@escaping @Sendable (Result<Value, RaftError>) -> Void) -> Void) throws
        -> Result<Value, RaftError>
    {
        let result = Locked<Result<Value, RaftError>?>(nil)
        call { outcome in result.withLock { $0 = outcome } }
        loop.run()
        try wait { result.withLock { $0 != nil } }
        return try #require(result.withLock { $0 })
    }

    func lead(_ id: NodeID) throws {
        guard let leader, leader.status.id != id else { return }
        try result { leader.offer(.admin(.transfer(to: id, PendingCompletion($0))), PendingCompletion { _ in }) }.get()
        try wait { self.leader?.status.id == id }
    }

    func write(_ command: Jobs.Command, at id: NodeID) throws -> Result<[Int], RaftError> {
        try result { nodes[id]?.write(command, timeout: .seconds(5), completion: $0) }.map(\.output)
    }

    /// Returns the refusal; nil if the claim was acknowledged.
    @discardableResult
    func claim(at id: NodeID = 1) throws -> RaftError? {
        claimCount += 1
        let worker = "worker-\(claimCount)"
        let result = try write(.claim(worker: worker), at: id)
        ledger[worker] = try? result.get().first
        return result.failure
    }

    /// Nil if the node serves nothing.
    func state(at id: NodeID) throws -> Jobs? {
        try? result { nodes[id]?.query(timeout: .seconds(3), { $0 }, completion: $0) }.get()
    }

    /// Whether each running node serves, and has all acknowledged claims.
    func allKeepLedger() throws -> Bool {
        try nodes.keys.sorted().allSatisfy { id in
            guard let owners = try state(at: id)?.owners else { return false }
            return ledger.allSatisfy { owners[$0.key] == $0.value }
        }
    }
}
