internal import RaftProcess
internal import RaftTransport
public import ServiceLifecycle

/// Like `RaftNodeService`, for an `Application`.
///
/// Hummingbird has a type `Application` too. Add `import struct Hummingbird.Application`, and write ours as
/// `RaftApplication.Application`.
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
