/// Where a node keeps its data, and where it listens.
///
/// The address at which the others reach it, and the zone that they have recorded, are in `node.membership.current`.
public struct NodeLocation: Hashable, Sendable {
    /// The data directory.
    public let directory: String
    /// The `host:port` for clients and administrators, and for members unless there is ``peerListen``.
    public let listen: String
    /// The `host:port` of a separate listener for members.
    public let peerListen: String?
    /// The `host:port` for metrics.
    public let metrics: String?
    /// The path of the socket for `raft health`.
    public let health: String?

    package init(directory: String, listen: String, peerListen: String?, metrics: String?, health: String?) {
        self.directory = directory
        self.listen = listen
        self.peerListen = peerListen
        self.metrics = metrics
        self.health = health
    }
}

extension RaftNode {
    /// The settings with which this node has started, such as its id, cluster and zone. They are only for reading: make
    /// a new `Configuration` for another node.
    public var configuration: Configuration { settings }

    /// The directory and the addresses of this node; nil if the program has made it from its own parts, or it is on a host.
    public var location: NodeLocation? { settings.environment.location }
}
