extension Principal {
    /// The role of a certificate's holder in a cluster.
    ///
    /// Whether a node is a voter or a learner depends on the cluster's configuration, not on its certificate.
    public enum Role: String, Hashable, Sendable, CaseIterable, CustomStringConvertible {
        /// A node. Its name is its id.
        case peer
        /// Reads and writes.
        case client
        /// Reads, and changes nothing.
        case clientRead = "client-read"
        /// Administers the cluster.
        case admin
        /// Reads the metrics.
        case metrics
        public var description: String { rawValue }
    }
}
