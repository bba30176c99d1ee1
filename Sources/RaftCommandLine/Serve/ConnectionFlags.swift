internal import ArgumentParser
package import RaftTransport

/// The flags that limit connections and calls.
package struct ConnectionFlags: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "The maximum number of connections; a part of them is reserved for members. Default: 4096.  [RAFT_MAX_CONNECTIONS]",
            valueName: "n"))
    var maxConnections: String?
    @Option(
        help: ArgumentHelp(
            "The maximum number of client connections from one address. Default: 1024.  [RAFT_MAX_CONNECTIONS_PER_ADDRESS]",
            valueName: "n"))
    var maxConnectionsPerAddress: String?
    @Option(
        help: ArgumentHelp(
            "The maximum number of open calls and streams on one connection. Default: 1024.  [RAFT_MAX_CALLS_PER_CONNECTION]",
            valueName: "n"))
    var maxCallsPerConnection: String?
    @Option(
        help: ArgumentHelp(
            "The maximum number of open calls and streams of all clients with the same identity. Default: 65536.  [RAFT_MAX_CALLS_PER_IDENTITY]",
            valueName: "n"))
    var maxCallsPerIdentity: String?
    @Option(
        help: ArgumentHelp(
            "The memory for clients' requests and answers, such as 256MiB or 2GiB. Above it, large requests and reads wait. Default: 512MiB, or a quarter of the container's limit if that is less.  [RAFT_MAX_MEMORY]",
            valueName: "size"))
    var maxMemory: String?
    @Option(
        help: ArgumentHelp(
            "How long a client that holds much memory may read nothing before its calls are ended. Default: 15s.  [RAFT_STALL_TIMEOUT]",
            valueName: "time"))
    var stallTimeout: String?
    @Option(
        help: ArgumentHelp(
            "How long any client may neither read nor answer before its connection is closed. Default: 2m.  [RAFT_PAUSE_TIMEOUT]",
            valueName: "time"))
    var pauseTimeout: String?

    package init() {}

    package func set(_ limits: inout TransportLimits, _ values: ServeValues) throws(Failure) {
        if let count = try values.integer(maxConnections, "--max-connections", 16...65_536) {
            limits.maximumConnections = count
            limits.reservedPeerConnections = min(limits.reservedPeerConnections, count / 4)
            limits.maximumHandshakes = min(limits.maximumHandshakes, count / 2)
        }
        if let count = try values.integer(maxConnectionsPerAddress, "--max-connections-per-address", 1...65_536) {
            limits.maximumConnectionsPerAddress = count
        }
        // Members use the same limit, and forward the calls of many clients on one connection.
        if let count = try values.integer(maxCallsPerConnection, "--max-calls-per-connection", 128...65_536) {
            limits.maximumCallsInFlight = count
        }
        if let count = try values.integer(maxCallsPerIdentity, "--max-calls-per-identity", 1...(1 << 24)) {
            limits.maximumCallsInFlightPerCaller = count
        }
        if let size = try values.size(maxMemory, "--max-memory", minimumMiB: 16) {
            limits.maximumMemoryBytes = size
        }
        if let time = try values.time(stallTimeout, "--stall-timeout", maximumDays: 1) {
            limits.stallTimeout = time
        }
        if let time = try values.time(pauseTimeout, "--pause-timeout", maximumDays: 1) {
            guard time > limits.keepaliveInterval * 2 else {
                throw Failure(
                    .usage,
                    "--pause-timeout \(time.formatted) is not above \((limits.keepaliveInterval * 2).formatted); leave time for the answer to a ping"
                )
            }
            limits.pauseTimeout = time
        }
    }
}
