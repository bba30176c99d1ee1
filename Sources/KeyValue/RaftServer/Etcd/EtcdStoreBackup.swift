internal import Raft
internal import RaftClient
internal import RaftEtcd
internal import RaftKeyValue
internal import RaftStorage
internal import RaftTransport

extension EtcdStore {
    func backup(for caller: EtcdCaller) -> any EtcdBackup { EtcdStoreBackup(self, caller) }
}

/// Makes a snapshot of this node, and reads it as the file that `raft snapshot save` would write.
final class EtcdStoreBackup: EtcdBackup {
    typealias Answer = EtcdAnswer<(bytes: [UInt8], remainingCount: UInt64)?>

    private enum Phase {
        case idle
        case reading(SnapshotID, offset: UInt64, any SnapshotWriter)
        case complete
    }
    private let phase = Locked(Phase.idle)
    /// What the writer has made of the pieces so far.
    private let output = Locked<[UInt8]>([])
    private let writtenCount = Locked(0)
    private let store: EtcdStore
    private let caller: EtcdCaller

    init(_ store: EtcdStore, _ caller: EtcdCaller) {
        self.store = store
        self.caller = EtcdCaller(caller.principal, timeout: .seconds(5), requiresLeader: true)
    }

    func next(answer: @escaping Answer) {
        switch phase.withLock({ $0 }) {
        case .idle:
            store.probe(isSerializable: false, for: caller) { [self] result in
                guard let error = result.failure else { return begin(answer) }
                let advice =
                    "this node cannot confirm that it has every acknowledged write. Ask another node, or save what this one has with `raft snapshot save --endpoint`"
                answer(.failure(RPCStatus(error.code, "\(error.message): \(advice)")))
            }
        case .reading(let id, let offset, let writer): read(id, at: offset, writer, answer)
        case .complete: answer(.success(nil))
        }
    }

    private func begin(_ answer: @escaping Answer) {
        store.front.audit.begin(.backup, by: caller.principal, "read a snapshot") { [self] audited in
            store.node.triggerSnapshot { [self] result in
                audited?.end(failure: result.failure)
                do throws(RaftError) {
                    read(try result.get().id, at: 0, nil, answer)
                } catch {
                    answer(.failure(RPCStatus(etcd: error)))
                }
            }
        }
    }

    /// It may take a while, so it must not run on the node's loop.
    private func makeWriter() throws(RaftError) -> any SnapshotWriter {
        try SavedSnapshot.write(label: nil, revocations: store.revocations()) { [output, writtenCount] bytes in
            output.withLock { $0 += bytes }
            writtenCount.withLock { $0 += bytes.count }
        }
    }

    /// The writer's own label would take the place of the hash that etcd's clients expect.
    private func appendLabel(to manifest: SnapshotManifest) {
        guard manifest.configuration.policy.version >= .labelsBeforeHash else { return }
        let label = BackupLabel(time: WallClock.nanoseconds / 1_000_000_000, cluster: store.node.status.cluster)
        let bytes = label.bytesBeforeHash(after: writtenCount.withLock { $0 })
        output.withLock { $0 += bytes }
    }

    private func read(_ id: SnapshotID, at offset: UInt64, _ begun: (any SnapshotWriter)?, _ answer: @escaping Answer) {
        let gone = RPCStatus(.aborted, "the node has replaced the snapshot; save a newer one")
        guard let snapshots = store.snapshots else { return answer(.failure(gone)) }
        snapshots.read(id, at: offset) { [self] result in
            do {
                guard let piece = try result?.get() else { return answer(.failure(gone)) }
                let writer = try begun ?? makeWriter()
                try writer.write(piece.bytes[...])
                let isLast = piece.end >= piece.manifest.byteCount || piece.bytes.isEmpty
                if isLast {
                    try writer.commit(piece.manifest)
                    appendLabel(to: piece.manifest)
                }
                phase.withLock { $0 = isLast ? .complete : .reading(id, offset: piece.end, writer) }
                let bytes = output.withLock { output in
                    defer { output = [] }
                    return output
                }
                answer(.success((bytes, piece.manifest.byteCount - piece.end)))
            } catch {
                answer(.failure(RPCStatus(.internal, RaftError(error, or: .storage).message)))
            }
        }
    }
}
