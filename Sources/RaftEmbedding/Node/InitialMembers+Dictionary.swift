public import Logging
public import Raft
public import RaftApplication
public import RaftTransport

// Swift converts only literals, so each start has a second form for a dictionary variable. A literal still takes the
// first form, which refuses a repeated id instead of trapping.

extension InitialMembers {
    /// Begin a new cluster of these voters, each with its `host:port`.
    @_disfavoredOverload
    public init(_ addresses: [NodeID: String]) {
        self.init(addresses.sorted { $0.key < $1.key }.map { (id: $0.key, address: $0.value) })
    }
}

/// Runs one durable member of a cluster, whose first voters are in a dictionary.
@_disfavoredOverload
public func withRaftNode<Machine: StateMachine, Value: Sendable>(
    id: NodeID, directory: String, machine: sending Machine, listen: String, tls: TLSFiles, members: [NodeID: String],
    options: NodeOptions<Machine> = NodeOptions(), configure: (inout Configuration) -> Void = { _ in },
    logger: Logger = Logger(label: "raft"), _ body: @escaping @Sendable (RaftNode<Machine>) async throws -> Value
) async throws -> Value {
    try await withRaftNode(
        id: id, directory: directory, machine: machine, listen: listen, tls: tls, members: InitialMembers(members),
        options: options, configure: configure, logger: logger, body)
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
