internal import RaftProcess
internal import RaftTransport

/// Like `withRaftNode` with a state machine, but for an `Application`, which has
/// time, timers and effects.
public func withRaftNode<Machine: Application, Value: Sendable>(
    id: NodeID, directory: String, application: sending Machine, listen: String, tls: TLSFiles, members: InitialMembers,
    options: NodeOptions<Machine> = NodeOptions(), configure: (inout Configuration) -> Void = { _ in },
    logger: Logger = Logger(label: "raft"), _ body: @escaping @Sendable (ApplicationNode<Machine>) async throws -> Value
) async throws -> Value {
    let settings = try ProcessSettings(
        node: id, directory: directory, listen: listen, tls: tls, members: members, options, configure)
    let machine = HostedApplication(application)
    return try await DurableNode<ApplicationNode<Machine>>.open(
        settings, machine: machine, options.clients, logger: logger
    ).run(
        body)
}

/// Runs one durable member of an application's cluster, whose first voters are in a dictionary.
@_disfavoredOverload
public func withRaftNode<Machine: Application, Value: Sendable>(
    id: NodeID, directory: String, application: sending Machine, listen: String, tls: TLSFiles,
    members: [NodeID: String],
    options: NodeOptions<Machine> = NodeOptions(), configure: (inout Configuration) -> Void = { _ in },
    logger: Logger = Logger(label: "raft"), _ body: @escaping @Sendable (ApplicationNode<Machine>) async throws -> Value
) async throws -> Value {
    try await withRaftNode(
        id: id, directory: directory, application: application, listen: listen, tls: tls,
        members: InitialMembers(members),
        options: options, configure: configure, logger: logger, body)
}
