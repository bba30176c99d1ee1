internal import Logging
internal import Raft
internal import RaftProtocol
internal import RaftStorage
internal import RaftTransport

/// The regular backups of one node: connects a ``BackupMaker`` with the node, its snapshots and the leader.
struct RegularBackups: Sendable {
    let maker: BackupMaker
    private let files = ThreadLoop(name: "raft-backup", isBackground: true)

    init(
        _ settings: BackupSettings, _ directory: DataDirectory, _ node: RaftNode<some StateMachine>,
        _ snapshots: SnapshotDirectory, _ transport: TLSTransport, _ turns: BackupTurns, loop: NIOLoop, logger: Logger
    ) {
        let (identity, data) = (directory.identity, directory.path)
        maker = BackupMaker(
            settings,
            folder: BackupFolder(
                path: settings.directory, cluster: identity.cluster, node: identity.node),
            snapshots: snapshots, on: files, logger: logger, clock: { TLSContext.now },
            requestTurn: { [weak node, weak transport] request, done in
                // Without a leader nothing new is committed, so there is no hurry.
                guard let node, let transport, let leader = node.status.leader else { return done(.success(nil)) }
                var request = request
                if !node.gate.isOpen { request.isReady = false }
                guard leader.id != identity.node else {
                    return done(.success(turns.request(by: leader.id, request, node.status, now: loop.now)))
                }
                Self.ask(leader, request, transport, done)
            },
            buildSnapshot: { [weak node] through, done in
                node?.look(.atLeast(through), timeout: Self.patience) { [weak node] _ in
                    node?.triggerSnapshot { result in done(result.map(\.id)) }
                } failure: { error in
                    done(.failure(error))
                }
            })
        // On the loop, because a file system that hangs must not delay the start.
        files.post(
            Block {
                guard settings.upload == nil, DiskSpace.isShared(settings.directory, data) else { return }
                logger.warning(
                    "the backups in \(settings.directory) are on the same file system as the data: copy them elsewhere, or a lost disk takes both"
                )
            })
    }

    /// How long a member may need to apply what the leader had committed when it gave the turn.
    private static let patience = Duration.seconds(600)

    private static func ask(
        _ leader: LeaderHint, _ request: RequestBackupTurnRequest, _ transport: TLSTransport,
        _ done: @escaping @Sendable (Result<LogIndex?, RaftError>) -> Void
    ) {
        guard let address = leader.address else { return done(.success(nil)) }
        transport.call(
            ClientMethods.requestBackupTurn, request.encoded(), of: leader.id, at: address, timeout: .seconds(10)
        ) { result in
            switch result {
            case .success(let bytes):
                done(.success((try? RequestBackupTurnResponse(decoding: bytes))?.through))
            case .failure(let status) where status.code == .unimplemented:
                done(
                    .failure(
                        RaftError(
                            .invalidConfiguration,
                            "node \(leader.id), the leader, runs a version without regular backups; upgrade it")))
            // The next report follows soon.
            case .failure: done(.success(nil))
            }
        }
    }

    func stop() {
        maker.stop()
        files.stop()
    }
}
