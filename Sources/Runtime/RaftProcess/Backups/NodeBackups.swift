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

    /// Generations begin at random in a range of 2^42 entries. No member is further behind than the first of these distances,
    /// and no backup that is still kept is further back than the second.
    private static var reach: (ahead: UInt64, back: UInt64) { (1 << 30, 1 << 36) }

    var generation: UInt64? { node?.clusterGenerationID }

    func isCurrent(_ index: LogIndex, generation: UInt64?) -> Bool {
        if let generation { return generation == self.generation }
        guard let status = node?.status else { return false }
        let (index, last) = (index.rawValue, status.last.index.rawValue)
        guard IndexGap.isBefore(status.last.index) else { return !IndexGap.isBefore(LogIndex(index)) }
        return index >= status.configuration?.generationStart?.index.rawValue ?? last - Self.reach.back
            && index <= last + Self.reach.ahead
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
