internal import Raft
internal import RaftClient
internal import RaftEtcd
internal import RaftEtcdClient
internal import RaftTransport

/// Where etcd's revisions and its log stood at one time.
///
/// A restore with `--bump-revision` keeps the cluster id, and looks like many changes and a compaction. But it begins a new
/// log, and each real change needs an entry.
struct SourcePosition: Sendable {
    /// Faster than any etcd.
    private static let maximumChangesPerSecond = 100_000.0

    var revision: UInt64
    /// The commit index before and after the revision was read; nil if etcd does not tell this user.
    var index: (before: UInt64, after: UInt64)?
    var time: Duration

    /// Why this cannot follow `earlier` in one history; nil if it can.
    func contradiction(of earlier: SourcePosition) -> String? {
        let changeCount = revision - min(revision, earlier.revision)
        let jump = "the revision of etcd has jumped from \(earlier.revision) to \(revision)"
        guard let old = earlier.index?.before, let new = index?.after else {
            let seconds = (time - earlier.time) / .seconds(1) + 1
            return Double(changeCount) > seconds * Self.maximumChangesPerSecond ? jump : nil
        }
        if new < old { return "the log of etcd has gone back from entry \(old) to \(new)" }
        return changeCount > new - old && revision > new ? jump : nil
    }
}

extension EtcdImport {
    /// Checks, before a comparison may remove keys, that changes which can no longer be read were real ones.
    func checkGeneration(_ connection: EtcdConnection) async throws {
        let before = try await commitIndex(connection)
        var position = SourcePosition(revision: UInt64(clamping: try await newestRevision(connection)), time: clock.now)
        if let before, let after = try await commitIndex(connection) { position.index = (before, after) }
        let (earlier, applied) = state.withLock { ($0.position, $0.appliedRevision) }
        if let earlier, let reason = position.contradiction(of: earlier) {
            do throws(RPCStatus) {
                _ = try await probe(connection, at: max(applied, Int64(clamping: earlier.revision)))
            } catch {
                guard error.message == EtcdError.compacted.message else { throw error }
                throw SourceHistory.failure(reason)
            }
            // The history is still there, and is better evidence.
            try await checkSource(connection)
        }
        state.withLock { [position] in $0.position = position }
    }

    private func commitIndex(_ connection: EtcdConnection) async throws -> UInt64? {
        do throws(RPCStatus) {
            let index = try await connection.commitIndex(timeout: settings.timeout)
            return index == 0 ? nil : index
        } catch {
            guard [.unavailable, .deadlineExceeded, .cancelled].contains(error.code) else { return nil }
            throw error
        }
    }
}
