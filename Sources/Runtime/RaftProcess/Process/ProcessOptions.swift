public import RaftTransport

/// The options that every serving process has: a program's node, a host, and the key-value server.
///
/// They are properties of `NodeOptions`, `HostOptions` and `ServerConfiguration`, so write `options.metrics = …`.
public struct ProcessOptions: Sendable {
    /// The `host:port` at which certificates of role `metrics`, `observer` or `admin` get `/metrics`, in the format of Prometheus.
    public var metrics: String?
    /// The path of a Unix socket for `raft health`.
    public var health: String?
    /// The file that records administrative actions and refusals, one JSON object in each line; nil for the logger.
    public var audit: String?
    /// Regular backups, which the members with this option make in turn. That of a host has the groups of all hosts.
    public var backup: BackupSettings?
    /// A separate listener for members; nil to accept them where clients connect.
    public var peerListener: PeerListener?
    /// Limits for connections and messages.
    public var limits = TransportLimits()
    /// Whether a node with damage that it cannot repair sets its data aside, and returns as a new incarnation in its former
    /// role. That needs a leader that can commit without it. If the damage stops the node, its next start does this.
    ///
    /// A host builds a replica with damaged files again from the others, once its leader has committed its removal. A host
    /// of actors does that anyway; with this it also sets a directory aside that does not open, if no group needs it.
    public var rejoins = false
    /// How often it may rejoin, at least 1. Further damage stops it, because its disk is probably failing. A node counts the
    /// last day, and a host the old data that it still keeps.
    public var maximumRejoinCount = 3
    /// Whether the library may handle signals, raise the limit of open files and fork at a start. Without that, a trap causes no
    /// quarantine, stored types are not compared, and the program must ignore SIGPIPE itself: see docs/reference/platforms.md.
    public var changesProcess = true

    package init() {}
}
