internal import Logging
internal import NIOCore
internal import Raft
internal import RaftProtocol
internal import RaftStorage
internal import RaftTransport

/// The regular backups of one node or host: runs a ``BackupMaker``, and connects that of a node with its snapshots and the leader.
struct RegularBackups: Sendable {
    typealias CallLeader =
        @Sendable (
            Method, _ request: [UInt8], NodeID, _ address: String,
            _ done: @escaping @Sendable (Result<[UInt8], RPCStatus>) -> Void
        ) -> Void

    let maker: BackupMaker
    private let checks: RepeatedTask

    /// Makes backups until ``stop()`` is called.
    init(
        _ settings: BackupSettings, of node: RaftNode<some StateMachine>, _ snapshots: SnapshotDirectory,
        _ turns: BackupTurns, _ shared: SharedServices, callLeader: @escaping CallLeader
    ) {
        let (id, loop) = (node.status.id, shared.loop)
        let maker = BackupMaker(
            settings, folder: BackupFolder(path: settings.directory, cluster: node.status.cluster, node: id),
            snapshots: snapshots, on: shared.backupThread, logger: shared.logger, clock: { TLSContext.now },
            requestTurn: { [weak node] request, done in
                // Without a leader nothing new is committed, so there is no hurry.
                guard let node, let leader = node.status.leader else { return done(.success(nil)) }
                var request = request
                if !node.gate.isOpen { request.isReady = false }
                guard leader.id != id else {
                    return done(.success(turns.request(by: leader.id, request, node.status, now: loop.now)))
                }
                Self.ask(leader, request, callLeader, done)
            },
            buildSnapshot: { [weak node] through, done in
                node?.look(.atLeast(through), timeout: Self.patience) { [weak node] _ in
                    node?.triggerSnapshot { result in done(result.map(\.id)) }
                } failure: { error in
                    done(.failure(error))
                }
            })
        self.init(maker, settings, shared)
    }

    init(_ maker: BackupMaker, _ settings: BackupSettings, _ shared: SharedServices) {
        let (data, loop, logger) = (shared.directory.path, shared.loop, shared.logger)
        self.maker = maker
        // On the loop, because a file system that hangs must not delay the start.
        shared.backupThread.post(
            Block {
                guard settings.upload == nil, DiskSpace.isShared(settings.directory, data) else { return }
                logger.warning(
                    "the backups in \(settings.directory) are on the same file system as the data: copy them elsewhere, or a lost disk takes both"
                )
            })
        maker.record(in: shared.audit, as: shared.certificates.principal)
        // At once, because whoever has just started the node wants to know whether the folder is wrong.
        checks = loop.eventLoop.scheduleRepeatedTask(initialDelay: .zero, delay: maker.interval.timeAmount) {
            [maker] _ in maker.check()
        }
    }

    /// How long a member may need to apply what the leader had committed when it gave the turn.
    private static let patience = Duration.seconds(600)

    private static func ask(
        _ leader: LeaderHint, _ request: RequestBackupTurnRequest, _ call: CallLeader,
        _ done: @escaping @Sendable (Result<LogIndex?, RaftError>) -> Void
    ) {
        guard let address = leader.address else { return done(.success(nil)) }
        call(ClientMethods.requestBackupTurn, request.encoded(), leader.id, address) { result in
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
        checks.cancel()
        maker.stop()
    }
}

extension SharedServices {
    var backupThread: any Loop { resources.thread(named: "raft-backup", isBackground: true) }
}
