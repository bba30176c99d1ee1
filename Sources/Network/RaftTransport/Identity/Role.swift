/// The role of a certificate's holder in a cluster.
///
/// Whether a node is a voter or a learner depends on the cluster's configuration, not on its certificate.
public enum Role: String, Hashable, Sendable, CaseIterable, CustomStringConvertible {
    /// A node. Its name is its id.
    case peer
    /// Reads and writes keys.
    case client
    /// Reads keys, and changes none.
    case clientRead = "client-read"
    case admin
    case metrics
    public var description: String { rawValue }
}
