internal import Raft
internal import RaftProtocol
internal import RaftStorage
internal import RaftTransport

/// The backups of a single node are its snapshots, and the leader gives the turns.
struct NodeBackups<Machine: StateMachine>: BackupOrigin {
    weak let node: RaftNode<Machine>?
    weak let transport: TLSTransport?
    let snapshots: SnapshotDirectory
    let turns: BackupTurns
    let loop: any Loop

    /// How long a member may need to apply what the leader has committed.
    private static var patience: Duration { .seconds(600) }

    var generation: UInt64? { node?.clusterGenerationID }

    func owner(of manifest: SnapshotManifest) -> UInt64? {
        Self.owner(manifest.configuration, generation: manifest.bootstrap, member: manifest.id.builder)
    }

    func isCurrent(_ index: LogIndex, owner: UInt64?) -> Bool {
        guard let status = node?.status, let configuration = status.configuration else { return false }
        return owner == Self.owner(configuration, generation: generation, member: status.incarnation)
    }

    /// Clusters that are bootstrapped with the same members have the same generation, but not the same history. One that has
    /// never had a second member has no history id, so the incarnation of its member stands in.
    private static func owner(_ configuration: ClusterConfiguration, generation: UInt64?, member: Incarnation) -> UInt64
    {
        (configuration.historyID ?? member.rawValue) &+ (generation ?? 0)
    }

    func requestTurn(
        _ report: RequestBackupTurnRequest, _ done: @escaping @Sendable (Result<Bool, RaftError>) -> Void
    ) {
        // Without a leader nothing new is committed, so there is no hurry.
        guard let node, case let status = node.status, let leader = status.leader else { return done(.success(false)) }
        var report = report
        if !node.gate.isOpen { report.isReady = false }
        guard leader.id != status.id else {
            return done(.success(turns.request(by: leader.id, report, status, now: loop.now) != nil))
        }
        guard let transport, let address = leader.address else { return done(.success(false)) }
        transport.call(
            ClientMethods.requestBackupTurn, report.encoded(), of: leader.id, at: address, timeout: .seconds(10)
        ) { result in
            switch result {
            case .success(let bytes): done(.success((try? RequestBackupTurnResponse(decoding: bytes))?.through != nil))
            // The next report follows soon.
            case .failure: done(.success(false))
            }
        }
    }

    func prepare(_ done: @escaping @Sendable (@escaping BackupJob.Open) -> Void) {
        node?.makeCompleteSnapshot(timeout: Self.patience) { [snapshots] built in
            done { _ in SnapshotSource(try snapshots.reader(of: built.get().id)) }
        }
    }
}
