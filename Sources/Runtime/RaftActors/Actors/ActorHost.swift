/// One process's part of a service of actors. `withActorHost` makes it. Safe to use from any task.
public final class ActorHost<Service: ActorService>: Sendable {
    private struct Handler {
        let perform: @Sendable (ActorGroup<Service>.Effect, EffectID, EffectAttempt) async throws -> Void
    }

    /// The host underneath, for its groups and their local replicas.
    package let raft: RaftHost<ActorGroup<Service>>
    private let groupHost: GroupHost<HostedApplication<ActorGroup<Service>>>
    private let names: [String]
    private let groups: [ClusterClient<ActorGroup<Service>>]
    private let inspector: ActorInspector<Service>
    /// By kind.
    private let handlers = Locked<[String: Handler]>([:])
    /// Ends with the first handler.
    private let withoutHandlers = AsyncStream.makeStream(of: Void.self)

    init(
        _ raft: RaftHost<ActorGroup<Service>>, on groupHost: GroupHost<HostedApplication<ActorGroup<Service>>>,
        _ layout: GroupLayout
    ) {
        self.raft = raft
        self.groupHost = groupHost
        names = layout.names
        groups = names.map(raft.client(of:))
        inspector = ActorInspector(layout) { [router = raft.client.client] in router }
    }

    /// The id of this host.
    public var id: NodeID { raft.id }

    /// Counts of this host's groups.
    public var status: HostStatus { raft.status }

    /// Returns a reference to an actor on any host. Its calls need no permission, and have no caller.
    public func actor<Target>(_ type: Target.Type, _ id: String) -> ActorReference<Service, Target> {
        groups[Service.groupIndex(of: type.kind, id)].actor(type, id)
    }

    /// Like ``actor(_:_:)``, for calls by names with JSON. They need no permission either, so pass no stranger's request on.
    public func actor(kind: String, _ id: String) -> AnyActorReference<Service> {
        AnyActorReference(kind: kind, id: id, group: groups[Service.groupIndex(of: kind, id)])
    }

    /// Like ``ActorClient/ids(of:after:limit:timeout:)``. It needs no permission, and is not audited.
    public func ids(
        of type: (some ReplicatedActor).Type, after: String? = nil, limit: Int = 1000, timeout: Duration? = nil
    ) async throws(RaftClientError) -> [String] {
        try await inspector.page(of: type.kind, after: after, limit: limit, timeout: timeout).ids
    }

    /// Waits until every group exists and has a leader.
    ///
    /// - Throws: `RaftError.Code.deadlineExceeded` with what it was waiting for.
    public func untilReady(within timeout: Duration = .seconds(60)) async throws(RaftError) {
        try await raft.wait { groupHost.awaitLayout(within: timeout, $0) }
    }

    /// Sets what does the effects of one kind of actor. Call it on every host; until then these effects wait.
    ///
    /// An effect runs at least once, on the host that leads its group, and is tried again after an error. Its `key` is the same
    /// in every attempt, and no other effect has it: see `EffectID`. Give it to the receiver, so that it can ignore a repetition.
    public func onEffect<Target: ReplicatedActor>(
        of type: Target.Type,
        _ perform:
            @escaping @Sendable (Target.Effect, _ actor: String, _ key: String, EffectAttempt) async throws -> Void
    ) {
        let handler = Handler { effect, id, attempt in
            guard let own = effect.value(of: type) else {
                throw RaftError(
                    .invalidConfiguration, "onEffect names \(type), which \(Service.self).actors does not list")
            }
            try await perform(own, effect.id, effect.key(id), attempt)
        }
        handlers.withLock { $0[type.kind] = handler }
        withoutHandlers.continuation.finish()
        raft.applications.resumeEffects()
    }

    /// Takes the messages of the groups that this host leads to their receivers. Returns when the task is cancelled.
    func deliverMessages(seed: UInt64) async {
        let network = RoutedDeliveryNetwork()
        raft.applications.setTransport(
            BatchRouter(on: groupHost, groups: names, network, seed: seed))
        await network.run(with: groups.map(\.router))
    }

    /// Returns when the task is cancelled.
    func performEffects(maximumConcurrent: Int, timeout: Duration) async throws {
        // They usually refer to this host.
        defer { handlers.withLock { $0 = [:] } }
        for await _ in withoutHandlers.stream {}
        guard !Task.isCancelled else { return }
        let refusal: @Sendable (ActorGroup<Service>.Effect) -> RaftError? = { [handlers] effect in
            handlers.withLock { $0[effect.kind] == nil } ? Self.missingHandler(of: effect.kind) : nil
        }
        try await raft.performEffects(maximumConcurrent: maximumConcurrent, timeout: timeout, refusal: refusal) {
            [handlers] _, effect, id, attempt in
            guard let handler = handlers.withLock({ $0[effect.kind] }) else {
                throw Self.missingHandler(of: effect.kind)
            }
            try await handler.perform(effect, id, attempt)
        }
    }

    private static func missingHandler(of kind: String) -> RaftError {
        RaftError(.invalidConfiguration, "nothing does the effects of \(kind); call onEffect(of:) on every host")
    }
}
