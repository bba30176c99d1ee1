package import NIOCore
internal import Raft
package import RaftStorage
package import RaftTransport

/// What a ``NodeHost`` opens and serves.
package struct HostSettings {
    package var start: NodeStart
    package var directory: String
    package var listen: String
    package var tls: TLSContext
    package var peerListener: PeerListener?
    /// Whether a host of many groups talks to hosts that it was not given.
    package var acceptsUnlistedHosts = true
    package var limits = TransportLimits()
    /// Runs the connections of clients and administrators; nil for the node's loop.
    package var clientLoops: (any EventLoopGroup)?
    /// The address for metrics, the socket for health checks and the audit log; each nil for none.
    package var metrics, health, audit: String?
    package var backup: BackupSettings?
    /// How often within a day the node may set damaged data aside and rejoin; nil for never.
    package var maximumRejoinCount: Int?
    /// Whether they are those of a ``GroupServer``.
    var hasGroups = false
    /// Returns the size of the log's segments, given the path of the open directory; nil for the default.
    package var segmentBytes: ((String) -> Int)?

    package init(_ start: NodeStart, directory: String, listen: String, tls: TLSContext) {
        self.start = start
        self.directory = directory
        self.listen = listen
        self.tls = tls
    }
}
