import Testing

@testable import Raft
@testable import RaftSimulation
@testable import RaftStorage

/// One loop in virtual time.
final class ScrubRig {
    static let interval = Duration.seconds(10)

    let disk = SimulatedFileSystem()
    let loop: SimulatedLoop
    private let scheduler = Scheduler(seed: 1)

    init() { loop = SimulatedLoop(scheduler: scheduler, lifetime: ProcessLifetime(node: 1), latency: 1...1, seed: 1) }

    func run(for time: Duration = interval * 3) {
        let end = scheduler.now + time
        while scheduler.now < end, scheduler.step() {}
    }
}

/// A node that has applied its whole log, and does at once what a scrubber asks.
final class ObedientNode: RepairableNode, @unchecked Sendable {
    // @unchecked: used only by the thread of one test.
    var status = NodeStatus(notStarted: 1, cluster: "test")
    var makesSnapshots = true
    /// Called with the path of each new snapshot.
    var afterBuild: (String) -> Void = { _ in }
    let snapshots: SnapshotDirectory
    private let log: any LogStore
    private var buildCount: UInt64 = 0

    init(_ log: any LogStore, _ snapshots: SnapshotDirectory, last: LogID) {
        (self.log, self.snapshots) = (log, snapshots)
        (status.role, status.last, status.lastApplied, status.commitIndex) = (.follower, last, last.index, last.index)
    }

    func triggerSnapshot(completion: @escaping @Sendable (Result<SnapshotManifest, RaftError>) -> Void) {
        buildCount += 1
        guard let manifest = try? snapshots.add(through: status.last, number: buildCount) else { return }
        status.snapshot = SnapshotStatus(manifest)
        afterBuild(snapshots.file(of: manifest))
        completion(.success(manifest))
    }

    func replaceSnapshot(_ id: SnapshotID, because damage: RaftError) {
        if status.snapshot?.id == id { triggerSnapshot { _ in } }
    }

    func purgeDamagedLog(through index: LogIndex) { try? log.write([.purge(through: LogID(term: 1, index: index))]) }
    func stop(forDamage damage: RaftError) { (status.role, status.stopReason) = (.stopped, damage) }
}
