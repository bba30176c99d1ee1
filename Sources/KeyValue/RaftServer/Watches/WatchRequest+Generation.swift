internal import RaftClient
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftTransport

extension WatchRequest {
    /// Refuses a watch that continues from a generation with higher revisions: it would stay silent for ever. The error is
    /// that of a compaction, as for lower revisions, because clients answer it by reading the keys again.
    func checkGeneration(current: UInt64) throws(RPCStatus) {
        guard let revision = position?.revision, revision - min(revision, current) > GenerationRevisions.maximumLead
        else { return }
        throw RPCStatus(
            compacted: current,
            "revision \(revision) is of another generation of the cluster, which is at revision \(current) here; read the current keys, and continue from the revision after that read"
        )
    }
}
