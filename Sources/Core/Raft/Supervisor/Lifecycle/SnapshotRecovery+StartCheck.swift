extension SnapshotRecovery {
    /// Checks that this program is not too old for the data, and the initial members if the data directory is already in
    /// use. The same members are harmless; others are refused.
    func checkStart(_ settings: Configuration, initialConfiguration: ClusterConfiguration?) throws(RaftError) {
        // The state of this node would silently differ from that of the others.
        if let newest = membership.current,
            let reason = newest.incompatibility(with: settings.versions, isWitness: settings.environment.isWitness)
        {
            throw RaftError(.wrongDirectory, "node \(settings.id) cannot continue with its data: it \(reason)")
        }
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
        if log.last == .zero, log.hardState.currentTerm == 0 { return }
        guard let first = log.configurations.first, first.id.index == 1 else {
            if log.purged.index > 0 { return }
            throw RaftError(
                .alreadyInitialized,
                "the data directory has been in use (\(log.hardState), log ends at \(log.last)), but was not bootstrapped; start the node without bootstrap"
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
