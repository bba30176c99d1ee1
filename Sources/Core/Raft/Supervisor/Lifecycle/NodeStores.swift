internal import Logging

/// The log and the snapshots of a node, which are opened and closed together, on the disk loop.
struct NodeStores: Sendable {
    let log: any LogStore
    let snapshots: (any SnapshotStore)?

    /// Opens the log and the snapshots, and completes an installation that a crash has interrupted.
    func open(logger: Logger) throws -> SnapshotRecovery {
        let recovered = try log.open()
        if let taken = try (snapshots as? any RepairableSnapshotStore)?.takeBack(for: recovered) {
            logger.notice("\(taken)")
        }
        let found = try snapshots?.open()
        for line in found?.damaged ?? [] { logger.error("a snapshot is damaged and was renamed: \(line)") }
        var passing: RaftError?
        let result = Result {
            try SnapshotRecovery(recovered, found?.manifests ?? [], lost: found?.lastManifest) { manifest in
                do throws(RaftError) {
                    _ = try snapshots?.verifiedReader(of: manifest)
                    return true
                } catch {
                    if error.code == .corrupt { logger.error("\(error.message)") } else { passing = error }
                    return false
                }
            }
        }
        if let passing { throw passing }
        let recovery = try result.get()
        for id in recovery.unusable { logger.error("snapshot \(id) is lost; a state that is whole builds another one") }
        if !recovery.operations.isEmpty { try log.write(recovery.operations) }
        return recovery
    }

    func close() {
        log.close()
        snapshots?.close()
    }
}
