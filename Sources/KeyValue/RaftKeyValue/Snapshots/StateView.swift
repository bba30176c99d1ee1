internal import CLMDB
internal import Raft
internal import RaftKeyValueModel

/// A consistent view of the state for a snapshot. It can be read on any thread while later writes continue.
///
/// LMDB reuses no page during a read transaction, so each put meanwhile enlarges the index by a page. Therefore the view
/// first copies all locations from the index, which is quick, and ends its transaction. The records never change.
final class StateView: Sendable {
    /// The part that the state's environment holds, to end the transaction. It cannot hold the view itself, which another
    /// thread may be releasing at that moment.
    final class Live: Sendable {
        fileprivate enum Stage: @unchecked Sendable {
            // @unchecked: used only under the lock, and LMDB allows any thread to use a transaction (MDB_NOTLS).
            case open(Transaction, SnapshotPlan)
            case detached(SnapshotPlan)
            case failed(any Error)
        }
        fileprivate let stage: Locked<Stage>

        fileprivate init(_ stage: Stage) { self.stage = Locked(stage) }

        /// Takes all that is needed from the index, and ends the transaction.
        func detach() {
            stage.withLock { stage in
                guard case .open(let transaction, let plan) = stage else { return }
                defer { mdb_txn_abort(transaction.handle) }
                do {
                    try plan.collect(transaction)
                    stage = .detached(plan)
                } catch {
                    stage = .failed(error)
                }
            }
        }

        func end() {
            stage.withLock { stage in
                if case .open(let transaction, _) = stage { mdb_txn_abort(transaction.handle) }
                stage = .failed(
                    RaftError(.snapshotFailed, "the key-value state was closed while its snapshot was written"))
            }
        }
    }

    let live: Live

    /// - Parameters:
    ///   - transaction: a read transaction. The view takes ownership of it.
    ///   - takeover: set if a new cluster will begin with this snapshot.
    init(
        _ transaction: Transaction, _ head: StateHead, directory: String, _ takeover: StateTakeover?
    ) {
        let plan = SnapshotPlan(
            transaction.source, head, Spool(directory: directory), takeover)
        live = Live(.open(transaction, plan))
    }

    deinit { live.end() }

    /// Returns the next records, about `maximumBytes` in total; nil at the end.
    func next(maximumBytes: Int) throws -> [UInt8]? {
        live.detach()
        var found: SnapshotPlan?
        try live.stage.withLock { stage in
            switch stage {
            case .open(_, let plan), .detached(let plan): found = plan
            case .failed(let error): throw error
            }
        }
        // Outside the lock, so that the thread that applies commands never waits for the disk here.
        return try found?.next(maximumBytes: maximumBytes)
    }
}
