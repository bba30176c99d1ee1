/// The settings of a host, and what it serves besides other hosts and administrators.
///
/// It also has the properties of `ProcessOptions`: `metrics`, `health`, `audit`, `backup`, `peerListener`, `limits`, `rejoins`,
/// `maximumRejoinCount` and `changesProcess`.
@dynamicMemberLookup
public struct HostOptions: Sendable {
    /// Zones, leaders and the budgets that all groups share.
    public var configuration = HostConfiguration()
    /// Whether any node certificate of the cluster makes its holder a host, with power over all groups. If false, only
    /// the ids in `hosts` do.
    public var acceptsUnlistedHosts = true
    var process = ProcessOptions()

    public init() {}

    /// Reads or sets one of the options that every process has.
    public subscript<Value>(dynamicMember option: WritableKeyPath<ProcessOptions, Value>) -> Value {
        get { process[keyPath: option] }
        set { process[keyPath: option] = newValue }
    }
}

/// Runs a host of many Raft groups for as long as `body` takes. They share one directory, one port, one certificate and a
/// fixed number of threads.
///
/// ```swift
/// try await withRaftHost(
///     id: 1, directory: "/var/lib/shop", listen: "0.0.0.0:7001", tls: tls, hosts: [1: "a:7001", 2: "b:7001", 3: "c:7001"],
///     machine: { name in Cart() }
/// ) { host in
///     try await host.create("cart-17", on: [1, 2, 3])
///     try await host.group("cart-17").write(.add("tea"))
/// }
/// ```
///
/// When `body` ends or the task is cancelled, the host passes its leaderships on and closes everything. If its disk fails,
/// `body` is cancelled. A state machine that fails stops only its own replica.
///
/// A host that moves needs its new address only in its own `hosts`. `raft member move` updates the address that `raft
/// status` shows for a group.
///
/// - Parameters:
///   - id: of this host, above zero. The certificate must name it as a peer.
///   - directory: made at the first start.
///   - listen: `host:port` to listen on.
///   - tls: the certificate, its key, and the authority of the cluster.
///   - hosts: the addresses of this host and of others. Those that call are learned.
///   - options: what all groups share.
///   - clients: the commands and queries that clients may send.
///   - configure: changes the settings of every group; give all hosts the same timers.
///   - logger: hears of the host, and the warnings of its groups.
///   - machine: returns the state of the named group before its first command, for each start of a replica. It must not block.
///   - body: gets the host once all its replicas have started.
/// - Throws: what `body` throws, why the log failed, or the errors of a start as for a single node.
public func withRaftHost<Machine: StateMachine, Value: Sendable>(
    id: NodeID, directory: String, listen: String, tls: TLSFiles, hosts: [NodeID: String],
    options: HostOptions = HostOptions(), clients: ClientRules<Machine> = ClientRules(),
    configure: (inout Configuration) -> Void = { _ in },
    logger: Logger = Logger(label: "raft"), machine: @escaping @Sendable (_ group: String) throws -> sending Machine,
    _ body: @escaping @Sendable (RaftHost<Machine>) async throws -> Value
) async throws -> Value {
    guard !(Machine.self is WitnessMachine.Type) else {
        throw RaftError(.invalidConfiguration, "a host runs no witnesses; run \(Machine.self) with withRaftNode")
    }
    let settings = try ProcessSettings(
        host: id, directory: directory, listen: listen, tls: tls, hosts: hosts, options, configure)
    return try await withHost(Machine.servingEngine, settings, options.configuration, clients, logger, machine, body)
}

func withHost<Engine: ServingEngine<Machine>, Machine, Value: Sendable>(
    _: Engine.Type, _ settings: ProcessSettings, _ configuration: HostConfiguration, _ clients: ClientRules<Machine>,
    _ logger: Logger, _ machine: @escaping @Sendable (_ group: String) throws -> sending Machine,
    _ body: @escaping @Sendable (RaftHost<Machine>) async throws -> Value
) async throws -> Value {
    let server = try await GroupServer<Engine>.open(
        settings, configuration, on: TLSPlatform(), logger: logger, rules: clients, machine: machine)
    let host = RaftHost(server)
    return try await run(server, host) { try await body(host) }
}

/// Starts a host, runs `body`, and closes everything.
func run<Engine, Value: Sendable>(
    _ server: GroupServer<Engine>, _ host: RaftHost<Engine.Served>, _ body: @escaping @Sendable () async throws -> Value
) async throws -> Value {
    await server.start()
    let result: Result<Value, any Error> = await withTaskGroup(of: Result<Value, any Error>?.self) { group in
        group.addTask { do { return .success(try await body()) } catch { return .failure(error) } }
        group.addTask { await server.failures.first { _ in true }.map { .failure($0) } }
        defer { group.cancelAll() }
        for await case let result? in group { return result }
        return .failure(CancellationError())
    }
    host.endCalls()
    await host.client.close()
    await server.close()
    return try result.get()
}
