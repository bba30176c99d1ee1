internal import RaftProcess
internal import RaftTransport

/// What a node serves besides its members and administrators. By default, nothing.
public struct NodeOptions<Machine: StateMachine>: Sendable {
    /// Which commands and queries clients may send.
    public var clients = ClientRules<Machine>()
    /// The `host:port` at which certificates of role `metrics`, `observer` or `admin` get `/metrics`, in the format of Prometheus.
    public var metrics: String?
    /// The path of a Unix socket for `raft health`.
    public var health: String?
    /// Regular backups, which the members with this option make in turn.
    public var backup: BackupSettings?
    /// The file that records changes of members, backups and refusals; nil for the node's logger.
    public var audit: String?
    /// A separate listener for members; nil to accept them where clients connect.
    public var peerListener: PeerListener?
    /// Limits for connections and messages.
    public var limits = TransportLimits()
    /// Whether a node with damage that it cannot repair sets its data aside, and returns as a new incarnation in its former
    /// role. That needs a leader that can commit without it. If the damage stops the node, its next start does this.
    public var rejoins = false
    /// How often the node may rejoin within a day, at least 1. Further damage stops it, because its disk is probably failing.
    public var maximumRejoinCount = 3
    /// Whether the library may handle signals, raise the limit of open files and fork at a start. Without that, traps are not held and
    /// stored types are not compared, and the program must ignore SIGPIPE itself: see docs/reference/platforms.md.
    public var changesProcess = true

    public init() {}
}

extension NodeOptions: ServingOptions {}
