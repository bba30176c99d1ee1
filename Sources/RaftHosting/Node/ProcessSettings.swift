package import NIOCore
package import Raft
package import RaftStorage
package import RaftTransport

/// The options that a server, an embedded node and a host have in common.
package protocol ServingOptions: Sendable {
    var metrics: String? { get }
    var health: String? { get }
    var audit: String? { get }
    var peerListener: PeerListener? { get }
    var limits: TransportLimits { get }
}

/// What ``SharedServices`` open and serve.
package struct ProcessSettings {
    package var start: NodeStart
    package var directory: String
    package var listen: String
    package var tls: TLSContext
    package let options: any ServingOptions
    /// The addresses given to a host of many groups; nil for a single node.
    package var hosts: [NodeID: String]?
    /// Whether a host of many groups talks to hosts that it was not given.
    package var acceptsUnlistedHosts = true
    /// Runs the connections of clients and administrators; nil for the node's loop.
    package var clientLoops: (any EventLoopGroup)?
    package var backup: BackupSettings?
    /// How often within a day the node may set damaged data aside and rejoin; nil for never.
    package var maximumRejoinCount: Int?
    /// Returns the size of the log's segments, given the path of the open directory; nil for the default.
    package var segmentBytes: ((String) -> Int)?

    package init(_ start: NodeStart, directory: String, listen: String, tls: TLSContext, options: any ServingOptions) {
        self.start = start
        self.directory = directory
        self.listen = listen
        self.tls = tls
        self.options = options
    }
}
