internal import Raft
internal import RaftClient
internal import RaftKeyValueModel

extension EtcdImport {
    /// More changes than etcd can make during an import: 35,000 a second for a year.
    static let revisionGap: UInt64 = 1 << 40

    /// Makes the cluster continue far above a revision of etcd, before anything is copied.
    ///
    /// Clients keep revisions of etcd. None of them may stand for another change here, and a watch from one must be told
    /// that the history is gone.
    func raiseRevision(above etcdRevision: Int64) async throws {
        let revision = UInt64(clamping: etcdRevision)
        // An earlier attempt has done it, and doing it again would end watches in vain.
        guard try await target.read(KeyQuery(settings.range, limit: 0)).revision < revision + Self.revisionGap / 2
        else { return }
        // A new cluster needs a few seconds to agree on its version.
        for attempt in 1...10 {
            do throws(RaftClientError) { return try await target.raiseRevision(to: revision + Self.revisionGap) } catch
            {
                guard error.code == .refused || error.code == .notAuthorized else { throw error }
                guard error.code == .refused, attempt < 10 else {
                    return report(
                        "warning: revisions will be lower than those of etcd, so restart every program that remembers some: \(error.message)"
                    )
                }
                try await clock.pause(.seconds(1))
            }
        }
    }
}
