// Brings the state machine to a state from which the log continues, at a start.

extension Applier {
    /// Opens the state machine. If its state is lost, or too old for the log, restores the newest snapshot that it can. An
    /// older snapshot is used if the log continues from it.
    func opened(_ start: ApplierStart) throws(RaftError) -> LogID? {
        do { try machine.open(logEnd: start.logEnd) } catch {
            throw RaftError(.stateMachine, "the state machine could not be opened: \(error)")
        }
        if builder != nil { localProperties = machine.localProperties() }
        start.findings.withLock { [warnings = localProperties.warnings] in $0.warnings += warnings }
        let applied = machine.lastApplied
        if let applied, applied.index > start.logEnd.index {
            throw RaftError(
                .stateMachine, "the state machine has applied entry \(applied), but the log ends at \(start.logEnd)")
        }
        if let applied, applied.index >= start.purged.index {
            try openSessions()
            return applied
        }
        if start.purged == .zero, start.snapshots.isEmpty { return applied }
        var failures: [RaftError] = []
        for manifest in start.snapshots {
            guard let store = builder?.store else { break }
            do {
                try restore(manifest, from: store)
                return manifest.last
            } catch {
                failures.append(error)
                start.findings.withLock {
                    $0.unusable.append(manifest.id)
                    $0.warnings.append(error.message)
                }
            }
        }
        // The whole log is there, so an empty state machine can apply all of it again.
        if start.purged == .zero, applied == nil { return nil }
        if let intact = failures.first(where: { $0.code != .corrupt }) {
            throw RaftError(
                intact.code,
                "\(intact.message). The log begins after entry \(start.purged), so the node cannot start without it. The snapshot was not changed: remove the cause, such as a full disk or a program that cannot read the state, and start again"
            )
        }
        let found = failures.isEmpty ? "there is none" : failures.map(\.message).joined(separator: "; ")
        throw RaftError(
            .corrupt,
            "the log begins after entry \(start.purged), and no snapshot that it continues from can be read: \(found). Damaged snapshots were renamed; nothing else was changed. Remove this member and add it again with an empty directory and a new id"
        )
    }

    /// - Throws: ``RaftError/Code/corrupt`` only if a checksum fails. Only then is the snapshot set aside.
    private func restore(_ manifest: SnapshotManifest, from store: any SnapshotStore) throws(RaftError) {
        // Verify before the state machine discards its state.
        var contents = SnapshotContents(try store.verifiedReader(of: manifest))
        do { try restore(&contents, through: manifest.last, isStart: true) } catch {
            throw RaftError(
                (error as? RaftError)?.code == .outOfSpace ? .outOfSpace : .stateMachine,
                "\(manifest) is intact, but the state machine could not restore it: \(error)")
        }
    }
}

extension SnapshotStore {
    /// Reads all of a snapshot, and sets it aside if it is damaged.
    ///
    /// - Throws: ``RaftError/Code/corrupt`` for damage, and another code if the snapshot could not be read this time.
    func verifiedReader(of manifest: SnapshotManifest) throws(RaftError) -> any SnapshotReader {
        do {
            let reader = try reader(of: manifest.id)
            try reader.verify()
            return reader
        } catch let error as RaftError where error.code == .corrupt {
            try? setAside(manifest.id)
            throw RaftError(.corrupt, "\(manifest) is damaged and was renamed: \(error.message)")
        } catch {
            throw RaftError(.storage, "\(manifest) could not be read: \(error)")
        }
    }
}
