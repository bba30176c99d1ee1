internal import RaftProcess
internal import RaftTransport

/// Runs one durable member of a cluster for as long as `body` takes.
///
/// ```swift
/// import RaftNodes
///
/// try await withRaftNode(
///     id: 1, directory: "/var/lib/votes", machine: Votes(), listen: "0.0.0.0:7001",
///     tls: TLSFiles(certificate: "1.pem", key: "1-key.pem", ca: "ca.pem"),
///     members: [1: "a.example:7001", 2: "b.example:7001", 3: "c.example:7001"]
/// ) { node in
///     print(try await node.write(.init(for: "ann")))
/// }
/// ```
///
/// The log, snapshots, votes and the identities of the other members are in `directory`; nothing is acknowledged before it is
/// on disk. Nodes speak mutual TLS 1.3. Certificates that change on disk are taken without a restart. With a
/// certificate of role `admin`, the commands of `raft` work on the node's port: `status`, `member`, `snapshot` and so on.
///
/// When `body` returns or throws, or the calling task is cancelled, the node passes leadership on, answers its callers and
/// closes everything. Only then does this function return, so the directory can be opened again at once. When the node stops
/// by itself, because its disk failed perhaps, `body` is cancelled.
///
/// - Parameters:
///   - id: of this node, above zero. The certificate must name it, too.
///   - directory: where this node keeps its data, and no other one. Made at the first start. A small file beside it,
///     `<directory>.started`, keeps an empty directory from beginning a second cluster.
///   - machine: the replicated state, as it is before the first command.
///   - listen: `host:port` to listen on. Port 0 lets the system choose one, which only a sole member can use.
///   - tls: the certificate, its key, and the authority of the cluster. The cluster's name is the one in the certificate.
///   - members: the voters of a new cluster, which a node with an empty directory creates. After the first start, prefer
///     ``InitialMembers/mustHaveData``. ``InitialMembers/join`` is for a node that is added to a running cluster.
///   - options: clients, metrics and backups.
///   - configure: changes timing, limits and the snapshot policy from their defaults: called once, before anything is opened.
///   - logger: hears what the node has to say; warnings need somebody's attention.
///   - body: gets the node once it takes part. There may be no leader yet: see `RaftNode.untilLeader(within:)`.
/// - Returns: what `body` returns.
/// - Throws: what `body` throws, why the node stopped by itself, or a `RaftError` of the start:
///   `RaftError.Code.wrongDirectory` for a directory that is another node's, in use, or unexpectedly empty;
///   `RaftError.Code.invalidConfiguration` for settings or members that cannot be; `RaftError.Code.transport` for a
///   certificate that cannot be used, or an address that cannot be listened on; `RaftError.Code.corrupt` and
///   `RaftError.Code.storage` for what is on disk.
public func withRaftNode<Machine: StateMachine, Value: Sendable>(
    id: NodeID, directory: String, machine: sending Machine, listen: String, tls: TLSFiles, members: InitialMembers,
    options: NodeOptions<Machine> = NodeOptions(), configure: (inout Configuration) -> Void = { _ in },
    logger: Logger = Logger(label: "raft"),
    _ body: @escaping @Sendable (RaftNode<Machine>) async throws -> Value
) async throws -> Value {
    let settings = try ProcessSettings(
        node: id, directory: directory, listen: listen, tls: tls, members: members, options, configure)
    let durable = try await DurableNode.open(settings, machine: machine, options.clients, logger: logger)
    durable.report(options.gauges)
    return try await durable.run(body)
}
