internal import Logging
internal import Raft

/// The election timeout and heartbeat interval of the nodes in this process.
enum NodeTiming {
    case usual
    /// Long timeouts, for a process that runs a hundred times slower, as under valgrind.
    case patient

    func configuration(_ id: NodeID, _ cluster: String? = nil) -> Configuration {
        var configuration = cluster.map { Configuration(id: id, cluster: $0) } ?? Configuration(id: id)
        if self == .patient {
            configuration.heartbeatInterval = .milliseconds(1500)
            configuration.electionTimeout = .seconds(4) ... .seconds(6)
        }
        return configuration
    }
}

extension Logger {
    /// A logger that omits the usual messages of nodes that start, lead and stop.
    static var errorsOnly: Logger {
        var logger = Logger(label: "raft")
        logger.logLevel = .error
        return logger
    }
}

/// Waits until a node leads and has committed an entry in its term, and returns its position in `nodes`.
func placeOfLeader(among nodes: [RaftNode<some StateMachine>]) async throws -> Int {
    let elected = try await nodes[0].untilLeader(within: .seconds(60))
    let place = nodes.firstIndex { $0.status.id == elected.id }!
    try await nodes[place].barrier()
    return place
}
