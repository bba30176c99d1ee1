internal import RaftLifecycle
internal import RaftProcess
internal import RaftTransport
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
    let durable: DurableNode<Machine>
    private let onStart: @Sendable (DurableNode<Machine>) async -> Void
    /// What ``run()`` does besides running the node.
    private let jobs = AsyncStream.makeStream(of: (@Sendable () async throws -> Void).self)

    /// Opens the directory and the listening address. Give the service to a group then: until ``run()`` has returned the
    /// directory stays open.
    ///
    /// The parameters and errors are those of `withRaftNode`.
    public convenience init(
        id: NodeID, directory: String, machine: sending Machine, listen: String, tls: TLSFiles, members: InitialMembers,
        options: NodeOptions<Machine> = NodeOptions(), configure: (inout Configuration) -> Void = { _ in },
        logger: Logger = Logger(label: "raft")
    ) async throws(RaftError) {
        let settings = try ProcessSettings(
            node: id, directory: directory, listen: listen, tls: tls, members: members, options, configure)
        try await self.init(settings, machine: machine, options.clients, logger: logger) { _ in }
        durable.report(options.gauges)
    }

    /// - Parameter onStart: called once the node runs, and cancelled when it has stopped.
    package init(
        _ settings: ProcessSettings, machine: sending Machine, _ clients: ClientRules<Machine>, logger: Logger,
        onStart: @escaping @Sendable (DurableNode<Machine>) async -> Void
    ) async throws(RaftError) {
        durable = try await DurableNode.open(settings, machine: machine, clients, logger: logger)
        self.onStart = onStart
        node.endWaitsWithServiceGroups()
    }

    /// Runs the node until the group shuts down or the task is cancelled, and closes everything. Called once.
    ///
    /// - Throws: what kept the node from starting, or why it stopped by itself.
    public func run() async throws {
        // The end of this scope cancels it.
        async let _ = reportStart()
        try await withThrowingDiscardingTaskGroup { group in
            group.addTask { [self] in
                defer { jobs.continuation.finish() }
                try await durable.runAsService()
            }
            for await job in jobs.stream { group.addTask { try await job() } }
        }
    }

    private func reportStart() async {
        let statuses = node.statuses(awaitingCommits: false)
        // A node learns its incarnation when it has opened its log.
        if await statuses.contains(where: { $0.incarnation.rawValue != 0 }) { await onStart(durable) }
    }
}

extension RaftNodeService where Machine: ReplicatedApplication {
    /// Makes ``run()`` do the application's effects with this closure. Call it once, on every member.
    ///
    /// The parameters are those of the node's `performEffects`, whose errors ``run()`` throws.
    public func onEffect(
        maximumConcurrent: Int = 16, timeout: Duration = .seconds(60),
        _ perform: @escaping @Sendable (Machine.Effect, EffectID, EffectAttempt) async throws -> Void
    ) {
        jobs.continuation.yield { [node] in
            try await node.performEffects(maximumConcurrent: maximumConcurrent, timeout: timeout, perform)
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

extension DurableNode {
    package func runAsService() async throws {
        let http = serve()
        do {
            try await http.serve {
                try await withGracefulShutdownHandler {
                    try await RaftService(node).run()
                } onGracefulShutdown: {
                    http.stop()
                }
            }
        } catch {
            try await closeAfterFailure()
            throw error
        }
        await close()
    }
}
