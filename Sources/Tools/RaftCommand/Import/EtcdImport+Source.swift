internal import Raft
internal import RaftClient
internal import RaftEtcd
internal import RaftEtcdClient
internal import RaftKeyValueModel
internal import RaftTransport

/// What an import has seen of etcd's history. An etcd that contradicts it has lost data, and the cluster may have the only
/// copy. So the import must end: its next comparison would remove those keys.
struct SourceHistory: Sendable {
    private var clusterID: UInt64?
    private(set) var revision: Int64 = 0
    /// The newest change that was read.
    private(set) var sample: EtcdKeyValue?

    mutating func note(_ entries: some Sequence<EtcdKeyValue>, at revision: Int64) {
        self.revision = max(self.revision, revision)
        for entry in entries where entry.modRevision > sample?.modRevision ?? 0 { sample = entry }
    }

    /// - Parameter known: the ``revision`` from before the request.
    mutating func check(_ response: EtcdRangeResponse, after known: Int64) throws(Failure) {
        guard clusterID ?? response.clusterID == response.clusterID else {
            throw Self.failure("another cluster answers at the address of etcd")
        }
        guard response.revision >= known else {
            throw Self.failure("the revision of etcd has gone back from \(known) to \(response.revision)")
        }
        clusterID = response.clusterID
        note([], at: response.revision)
    }

    static func failure(_ reason: String) -> Failure {
        Failure(
            .unknown,
            "\(reason): it has lost data, or was restored from a backup. The import ends, and keeps the keys that it has copied. They may be the only copy: save them with `raft snapshot save` before another import, because --replace removes those that etcd does not have"
        )
    }
}

extension EtcdImport {
    /// The newest revision of etcd, read with a quorum.
    func newestRevision(_ connection: EtcdConnection) async throws -> Int64 {
        let known = state.withLock { $0.history.revision }
        let response = try await probe(connection)
        try state.withLock { state throws(Failure) in try state.history.check(response, after: known) }
        return response.revision
    }

    /// Checks that a new connection leads to the same history as the earlier ones, and not to the target itself.
    func checkSource(_ connection: EtcdConnection) async throws {
        let history = state.withLock { $0.history }
        if history.revision == 0 { try await checkNotTarget(connection) }
        _ = try await newestRevision(connection)
        // An etcd that began again may have passed the old revision meanwhile.
        guard let sample = history.sample else { return }
        let found: EtcdKeyValue?
        do throws(RPCStatus) {
            found = try await connection.range(
                .single(sample.key), revision: sample.modRevision, timeout: settings.pageTimeout
            )
            .entries.first
        } catch {
            // Only the revision can tell then.
            guard error.message == EtcdError.compacted.message else { throw error }
            return
        }
        guard found != sample else { return }
        throw SourceHistory.failure(
            "revision \(sample.modRevision) of etcd is no longer the change of \"\(ImportLimits.shown(sample.key))\" that it was"
        )
    }

    private func checkNotTarget(_ connection: EtcdConnection) async throws {
        guard let own = settings.ownClusterID, EtcdHeader.haveSameName(try await probe(connection).clusterID, own)
        else { return }
        // Two clusters may have the same name, but hardly the same revision, too.
        let query = KeyQuery(settings.range, limit: 0)
        let before = try await target.read(query).current
        let revision = UInt64(clamping: try await probe(connection).revision)
        guard before <= revision, try await revision <= target.read(query).current else { return }
        throw Failure(.usage, "--etcd names this cluster itself; give the address of the etcd to copy from")
    }
}
