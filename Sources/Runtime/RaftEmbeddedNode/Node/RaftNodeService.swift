internal import RaftLifecycle
public import ServiceLifecycle

/// The node of `withRaftNode` as a service of swift-service-lifecycle, beside a web server perhaps.
///
/// ```swift
/// let raft = try await RaftNodeService(
///     id: 1, directory: "/var/lib/votes", machine: Votes(), listen: "0.0.0.0:7001", tls: files, members: members)
/// let web = makeServer(votes: raft.node)
/// try await ServiceGroup(
///     services: [raft, web], gracefulShutdownSignals: [.sigterm, .sigint], logger: logger
/// ).run()
/// ```
///
/// On a graceful shutdown the node passes leadership on, answers its callers and closes everything. A node that stops by
/// itself ends the group with its reason. Services shut down in the reverse order of the list, so name the node before those
/// that call it.
public final class RaftNodeService<Machine: StateMachine>: Service {
    /// The node, for other services. What they ask before the group runs waits for a moment.
    public var node: RaftNode<Machine> { durable.node }
    private let durable: DurableNode<RaftNode<Machine>>

    /// Opens the directory and the listening address. Give the service to a group then: until ``run()`` has returned the
    /// directory stays open.
    ///
    /// The parameters and errors are those of `withRaftNode`.
    public convenience init(
        id: NodeID, directory: String, machine: sending Machine, listen: String, tls: TLSFiles, members: InitialMembers,
        configure: (inout Configuration) -> Void = { _ in }, logger: Logger = Logger(label: "raft")
    ) async throws(RaftError) {
        try await self.init(
            id: id, directory: directory, machine: machine, listen: listen, tls: tls, members: members,
            options: NodeOptions(),
            configure: configure, logger: logger)
    }

    /// The same with clients, metrics or backups.
    public init(
        id: NodeID, directory: String, machine: sending Machine, listen: String, tls: TLSFiles, members: InitialMembers,
        options: NodeOptions<Machine>, configure: (inout Configuration) -> Void = { _ in },
        logger: Logger = Logger(label: "raft")
    ) async throws(RaftError) {
        let settings = try ProcessSettings(
            node: id, directory: directory, listen: listen, tls: tls, members: members, options, configure)
        durable = try await DurableNode.open(settings, machine: machine, options.clients, logger: logger)
    }

    /// Runs the node until the group shuts down or the task is cancelled, and closes everything. Called once.
    ///
    /// - Throws: what kept the node from starting, or why it stopped by itself.
    public func run() async throws { try await durable.runAsService() }
}

/// Like ``RaftNodeService``, for an `Application`.
public final class ApplicationService<Machine: Application>: Service {
    /// The node, for other services.
    public let node: ApplicationNode<Machine>
    private let durable: DurableNode<ApplicationNode<Machine>>
    private let performers = AsyncStream.makeStream(of: (@Sendable () async throws -> Void).self)

    /// The parameters and errors are those of
    /// `withRaftNode(id:directory:application:listen:tls:members:options:configure:logger:_:)`.
    public init(
        id: NodeID, directory: String, application: sending Machine, listen: String, tls: TLSFiles,
        members: InitialMembers,
        options: NodeOptions<Machine> = NodeOptions(), configure: (inout Configuration) -> Void = { _ in },
        logger: Logger = Logger(label: "raft")
    ) async throws(RaftError) {
        let settings = try ProcessSettings(
            node: id, directory: directory, listen: listen, tls: tls, members: members, options, configure)
        durable = try await DurableNode.open(
            settings, machine: HostedApplication(application), options.clients, logger: logger)
        node = durable.node
        node.setShutdown { try? await gracefulShutdown() }
    }

    /// Makes ``run()`` do the application's effects with this closure. Call it once, on every member.
    ///
    /// The parameters are those of the node's `performEffects`, whose errors ``run()`` throws.
    public func onEffect(
        maximumConcurrent: Int = 16, timeout: Duration = .seconds(60),
        _ perform: @escaping @Sendable (Machine.Effect, EffectID, EffectAttempt) async throws -> Void
    ) {
        performers.continuation.yield { [node] in
            try await node.performEffects(maximumConcurrent: maximumConcurrent, timeout: timeout, perform)
        }
    }

    /// Runs the node and its effects until the group shuts down or the task is cancelled, and closes everything. Called once.
    public func run() async throws {
        try await withThrowingDiscardingTaskGroup { group in
            group.addTask { [self] in
                defer { performers.continuation.finish() }
                try await durable.runAsService()
            }
            for await perform in performers.stream { group.addTask { try await perform() } }
        }
    }
}

extension RaftNodeService {
    /// Opens a member of a cluster whose first voters are in a dictionary.
    @_disfavoredOverload
    public convenience init(
        id: NodeID, directory: String, machine: sending Machine, listen: String, tls: TLSFiles,
        members: [NodeID: String],
        options: NodeOptions<Machine> = NodeOptions(), configure: (inout Configuration) -> Void = { _ in },
        logger: Logger = Logger(label: "raft")
    ) async throws(RaftError) {
        try await self.init(
            id: id, directory: directory, machine: machine, listen: listen, tls: tls, members: InitialMembers(members),
            options: options, configure: configure, logger: logger)
    }
}

extension ApplicationService {
    /// Opens a member of a cluster whose first voters are in a dictionary.
    @_disfavoredOverload
    public convenience init(
        id: NodeID, directory: String, application: sending Machine, listen: String, tls: TLSFiles,
        members: [NodeID: String],
        options: NodeOptions<Machine> = NodeOptions(), configure: (inout Configuration) -> Void = { _ in },
        logger: Logger = Logger(label: "raft")
    ) async throws(RaftError) {
        try await self.init(
            id: id, directory: directory, application: application, listen: listen, tls: tls,
            members: InitialMembers(members),
            options: options, configure: configure, logger: logger)
    }
}

extension DurableNode {
    fileprivate func runAsService() async throws {
        serve()
        do {
            try await RaftService(node.raft).run()
        } catch {
            try await closeAfterFailure()
            throw error
        }
        await close()
    }
}
