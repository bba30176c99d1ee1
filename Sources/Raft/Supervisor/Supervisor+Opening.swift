internal import Logging

// Opens the data at start, and checks it against the initial members that the program passed.

extension Supervisor {
    /// Opens the log and the snapshots, and completes an installation that a crash has interrupted. Runs on the disk
    /// loop.
    nonisolated func open() throws -> SnapshotRecovery {
        let log = try store.open()
        if let taken = try (snapshotStore as? any RepairableSnapshotStore)?.takeBack(for: log) {
            logger.notice("\(taken)")
        }
        let found = try snapshotStore?.open()
        for line in found?.damaged ?? [] { logger.error("a snapshot is damaged and was renamed: \(line)") }
        var passing: RaftError?
        let result = Result {
            try SnapshotRecovery(log, found?.manifests ?? []) { manifest in
                do throws(RaftError) {
                    _ = try snapshotStore?.verifiedReader(of: manifest)
                    return true
                } catch {
                    if error.code == .corrupt { logger.error("\(error.message)") } else { passing = error }
                    return false
                }
            }
        }
        if let passing { throw passing }
        let recovery = try result.get()
        if !recovery.operations.isEmpty { try store.write(recovery.operations) }
        return recovery
    }

    /// Logs what the Applier has found at its start, and adds it to the recovery.
    nonisolated func noting(_ start: ApplierStart, in recovery: SnapshotRecovery) -> SnapshotRecovery {
        let findings = start.findings.withLock { $0 }
        for warning in findings.warnings { logger.warning("\(warning)") }
        var recovery = recovery
        recovery.unusable = findings.unusable
        return recovery
    }

    /// Checks that this program is not too old for the data, and the initial members if the data directory is already in
    /// use. The same members are harmless; others are refused.
    nonisolated func check(
        _ initialConfiguration: ClusterConfiguration?, against recovery: SnapshotRecovery
    ) throws(RaftError) {
        // The state of this node would silently differ from that of the others.
        if let newest = recovery.membership.current,
            let reason = newest.incompatibility(with: settings.versions, isWitness: settings.environment.isWitness)
        {
            throw RaftError(.wrongDirectory, "node \(settings.id) cannot continue with its data: it \(reason)")
        }
        let recovered = recovery.log
        guard let initialConfiguration else { return }
        guard initialConfiguration.isVoter(settings.id) else {
            throw RaftError(
                .invalidConfiguration,
                "node \(settings.id) is not among the initial members \(initialConfiguration.voters); add it to the list, or join an existing cluster instead"
            )
        }
        guard !initialConfiguration.isJoint else {
            throw RaftError(
                .invalidConfiguration, "the initial members have two sets of voters; a new cluster must have one")
        }
        if recovered.last == .zero, recovered.hardState.currentTerm == 0 { return }
        guard let first = recovered.configurations.first, first.id.index == 1 else {
            if recovered.purged.index > 0 { return }
            throw RaftError(
                .alreadyInitialized,
                "the data directory has been in use (\(recovered.hardState), log ends at \(recovered.last)), but was not bootstrapped; start the node without bootstrap"
            )
        }
        let stored = try ClusterConfiguration(decoding: first.payload)
        guard stored == initialConfiguration else {
            throw RaftError(
                .invalidConfiguration,
                "the initial members \(initialConfiguration.addressList) differ from those that this node was bootstrapped with, \(stored.addressList); pass the same list, or change members through the leader"
            )
        }
    }
}
