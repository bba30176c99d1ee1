package import Raft

extension Configuration {
    /// The defaults of the key-value server.
    package init(onServer id: NodeID, cluster: String) {
        self.init(id: id, cluster: cluster)
        environment.trustsMajority = true
        // Twice the amount that may be in flight to a follower. For followers further behind, entries are read from the
        // log files, or the page cache.
        maximumTailBytes = 8 << 20
    }
}
