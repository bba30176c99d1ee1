import Testing

@testable import Raft
@testable import RaftApplication

/// An application that a test drives entry by entry, without a node.
struct LoneReplica<Machine: ReplicatedApplication> {
    var machine: HostedApplication<Machine>
    /// The time of the next entries.
    var time = LeaderTime(sinceEpoch: .seconds(1000))
    /// Draws the seeds of the next entries; nil for entries without one.
    var seeds: RandomSource?
    private var last = LogID(term: 1, index: 1)

    init(_ application: Machine, version: ClusterVersion = .newest) {
        machine = HostedApplication(application)
        machine.context.clusterVersion = version
    }

    /// With a seed in each entry, as a leader writes them from version 8 on.
    init(_ application: Machine, secret: UInt64) {
        self.init(application)
        seeds = RandomSource(seed: secret)
    }

    @discardableResult
    mutating func apply(_ command: Machine.Command, as caller: String? = nil) throws -> Machine.Output {
        try apply(content: .command(command, time, caller: caller)).output(for: caller)
    }

    mutating func upkeep() throws { _ = try apply(content: .upkeep(time, done: [])) }

    mutating func apply(content: HostedCommand<Machine.Command>.Content) throws -> HostedOutput<Machine.Output> {
        last = LogID(term: 1, index: last.index.next)
        var seed: SecretKey?
        if let low = seeds?.next(), let high = seeds?.next() { seed = SecretKey(low: low, high: high) }
        return try machine.apply(HostedCommand(content, seed: seed, requiredVersion: 0), at: last)
    }

    func digest() throws -> UInt64 {
        let state = try #require(CodedState.of(machine))
        return try CodedDigest(of: state.value).value
    }

    mutating func snapshot() throws -> [UInt8] {
        var bytes: [UInt8] = []
        try machine.snapshot().write { bytes += $0 }
        return bytes
    }

    mutating func restore(_ bytes: [UInt8], isOfThisProgram: Bool = true) throws {
        let configuration = try ClusterConfiguration(
            voterSets: [[1]], members: [.init(id: 1, address: "a:1")],
            policy: .init(version: machine.context.clusterVersion))
        let manifest = SnapshotManifest(
            id: SnapshotID(builder: Incarnation(rawValue: 1), number: 1), last: last, configuration: configuration,
            configurationID: .zero, bootstrap: 1, byteCount: UInt64(bytes.count),
            checksum: SnapshotChecksum.of(bytes[...]), sessionBytes: 0)
        var contents = SnapshotContents(SnapshotInMemory(manifest: manifest, bytes: bytes))
        contents.isOfThisProgram = isOfThisProgram
        try machine.restore(&contents, through: last)
    }
}

extension PendingEffects {
    /// Applies the leader's record of these entries, without which their effects cannot start.
    mutating func log(through index: LogIndex) {
        for part in nextRecord(through: index, limit: 1 << 16).parts(ofAtMost: 1 << 16) {
            do { try apply(part, in: index.next) } catch { Issue.record(error) }
        }
    }
}
