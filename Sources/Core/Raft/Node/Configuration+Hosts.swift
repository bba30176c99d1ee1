extension Configuration {
    /// The defaults for each of many groups: slower timers, and less memory and log.
    package init(onHost id: NodeID, cluster: String) {
        self.init(id: id, cluster: cluster)
        deriveTiming(
            from: .init(heartbeatInterval: .milliseconds(200), electionTimeout: .milliseconds(1200)...(.seconds(2))))
        maximumBackoff = .seconds(10)
        maximumInflightSnapshotPieces = 8
        snapshotPolicy = SnapshotPolicy(logBytes: 16 << 20)
        maximumKeptEntries = 100
        maximumKeptBytes = 1 << 20
        maximumHeldBytes = 64 << 20
    }
}
