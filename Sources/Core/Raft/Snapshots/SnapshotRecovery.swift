/// Combines the log and the snapshots found at a start. Each is intact by itself, but a crash may have come between
/// them.
struct SnapshotRecovery: Sendable {
    /// The log, as it will be once `operations` are durable.
    private(set) var log: RecoveredLog
    /// The snapshots from which the log continues, newest first.
    private(set) var snapshots: [SnapshotManifest]
    /// The operations that complete a snapshot install which was interrupted by a crash.
    private(set) var operations: [LogOperation] = []
    /// The snapshots that the state machine could not restore. The log behind them stays until there is another one.
    var unusable: [SnapshotID] = []
    private(set) var membership = MembershipHistory()
    /// The configurations of the snapshots and of the log, in order of index.
    private(set) var configurations: [(id: LogID, configuration: ClusterConfiguration)] = []

    var terms: TermRuns { TermRuns(purged: log.purged, starts: log.termStarts, last: log.last) }

    /// After a crash, a damaged snapshot may still lie beside its replacement. It needs no second one.
    var newest: SnapshotManifest? {
        snapshots.first { $0.last == snapshots[0].last && !unusable.contains($0.id) } ?? snapshots.first
    }

    /// - Parameters:
    ///   - lost: The manifest of a snapshot that may be gone. It has the members, which is all that a whole state lacks.
    ///   - isReadable: Reads a whole snapshot to check it. Called only for a snapshot that is about to replace the log.
    /// - Throws: ``RaftError/Code/corrupt`` if entries are missing between the snapshots and the log.
    init(
        _ recovered: RecoveredLog, _ found: [SnapshotManifest], lost: SnapshotManifest? = nil,
        isReadable: (SnapshotManifest) -> Bool = { _ in true }
    ) throws(RaftError) {
        log = recovered
        snapshots = []
        let terms = TermRuns(purged: recovered.purged, starts: recovered.termStarts, last: recovered.last)
        for manifest in found {
            let last = manifest.last
            if last.index < log.purged.index { continue }
            if snapshots.isEmpty {
                if terms.term(at: last.index) == last.term {
                    snapshots = [manifest]
                } else if last.index == log.purged.index {
                    throw RaftError(
                        .corrupt,
                        "\(manifest) contradicts the log, which begins after entry \(log.purged). Nothing was changed. Remove this member and add it again with an empty directory and a new id"
                    )
                } else if isReadable(manifest) {
                    // The log is no longer needed (§7): it ends before the snapshot, or has a different history.
                    operations = [.reset(to: last)]
                    log.purged = last
                    log.last = last
                    log.termStarts = []
                    log.configurations = []
                    log.byteCount = 0
                    snapshots = [manifest]
                }
            } else if terms.term(at: last.index) == last.term {
                snapshots.append(manifest)
            }
        }
        if log.purged.index > 0, snapshots.isEmpty, let lost, lost.last.index >= log.purged.index,
            terms.term(at: lost.last.index) == lost.last.term
        {
            (snapshots, unusable) = ([lost], [lost.id])
        }
        guard log.purged.index == 0 || !snapshots.isEmpty else {
            throw RaftError(
                .corrupt,
                "the log begins after entry \(log.purged), and there is no snapshot that it continues from. Nothing was changed. If the snapshot was moved, put it back; otherwise remove this member and add it again with an empty directory and a new id"
            )
        }
        try collectConfigurations()
    }

    private mutating func collectConfigurations() throws(RaftError) {
        var held: [(id: LogID, configuration: ClusterConfiguration)] = []
        for (id, payload) in log.configurations {
            held.append((id, try ClusterConfiguration(decoding: payload)))
        }
        let through = snapshots.first?.last.index ?? 0
        for (id, configuration) in held where id.index <= through { membership.append(configuration, at: id) }
        if let newest = snapshots.first { membership.reset(to: newest) }
        for (id, configuration) in held where id.index > through {
            membership.append(configuration, at: id)
        }
        configurations = (snapshots.map { ($0.configurationID, $0.configuration) } + held).sorted {
            $0.id.index < $1.id.index
        }
    }
}
