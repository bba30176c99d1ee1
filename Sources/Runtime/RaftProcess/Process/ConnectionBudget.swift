internal import Logging
internal import RaftStorage
internal import RaftTransport

/// Limits the number of connections, so that the node can still open its own files.
enum ConnectionBudget {
    /// The number of file descriptors for the node's log, for snapshots being read, and for connections to other nodes.
    static let ownFileCount = 256

    /// Returns the limits, with the number of connections reduced if necessary to leave room for the node's own files.
    ///
    /// - Parameter openFiles: the process's limit of open files.
    static func fit(_ limits: TransportLimits, into openFiles: Int) -> TransportLimits {
        let most = max(2, openFiles - min(ownFileCount, openFiles / 2 + 32))
        guard limits.maximumConnections > most else { return limits }
        var fitting = limits
        fitting.maximumConnections = most
        fitting.reservedPeerConnections = min(limits.reservedPeerConnections, most / 4)
        fitting.maximumHandshakes = min(limits.maximumHandshakes, most / 2)
        return fitting
    }

    static func fitToProcess(_ wanted: TransportLimits, mayRaise: Bool, _ logger: Logger) -> TransportLimits {
        guard let openFiles = POSIXFileSystem.openFileLimit(raising: mayRaise) else { return wanted }
        let limits = fit(wanted, into: openFiles)
        if limits.maximumConnections < wanted.maximumConnections {
            logger.warning(
                "accepting at most \(limits.maximumConnections) connections instead of \(wanted.maximumConnections): this process may have only \(openFiles) files open, and needs some of them for its data; raise the hard limit (ulimit -Hn, LimitNOFILE)"
            )
        }
        return limits
    }
}
