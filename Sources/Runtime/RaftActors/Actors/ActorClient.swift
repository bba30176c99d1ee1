/// Calls the actors of a service from another program, over mutual TLS. Any number of tasks can share it.
///
/// ```swift
/// let isReserved = try await shop.actor(Inventory.self, "tea").send(Reserve(count: 2))
/// ```
public final class ActorClient<Service: ActorService>: Sendable {
    private let hosts: ClusterClient<ActorGroup<Service>>
    private let groups: [ClusterClient<ActorGroup<Service>>]
    private let inspector: ActorInspector<Service>

    /// Connects with the first call. Call ``close()`` in the end, or use ``withActorClient(_:endpoints:tls:options:_:)``.
    ///
    /// The parameters and errors are those of `ClusterClient.init(endpoints:tls:options:)`. Any one host is enough.
    public convenience init(endpoints: [String], tls: TLSFiles, options: RaftClientOptions = .init()) throws(RaftError)
    {
        let read: @Sendable () throws(RaftError) -> TLSContext = { () throws(RaftError) in try TLSContext(tls) }
        try self.init(endpoints: endpoints, options: options, client: read, administrator: read)
    }

    /// - Parameter administrator: reads the certificate for lists, once one is asked for.
    package init(
        endpoints: [String], options: RaftClientOptions, client: () throws(RaftError) -> TLSContext,
        administrator: @escaping @Sendable () throws(RaftError) -> TLSContext
    ) throws(RaftError) {
        let layout = try GroupLayout(of: Service.self)
        try CallRouter.check(endpoints: endpoints)
        hosts = ClusterClient(checked: endpoints, tls: try client(), options: options)
        groups = layout.names.map(hosts.group)
        inspector = ActorInspector(layout) { () throws(RaftError) in
            CallRouter(inspecting: endpoints, tls: try administrator(), timeout: options.timeout)
        }
    }

    /// For a program that reaches the hosts in its own way, as the simulator does.
    package init(connect: @escaping @Sendable () -> CallRouter) throws(RaftError) {
        let layout = try GroupLayout(of: Service.self)
        hosts = ClusterClient(connect: connect)
        groups = layout.names.map(hosts.group)
        inspector = ActorInspector(layout) { connect() }
    }

    /// Returns a reference to an actor, which need not exist yet.
    public func actor<Target>(_ type: Target.Type, _ id: String) -> ActorReference<Service, Target> {
        groups[Service.groupIndex(of: type.kind, id)].actor(type, id)
    }

    /// Returns a reference that calls an actor by names, with JSON.
    public func actor(kind: String, _ id: String) -> AnyActorReference<Service> {
        AnyActorReference(kind: kind, id: id, group: groups[Service.groupIndex(of: kind, id)])
    }

    /// Returns the ids of the actors of a kind, in the order of their bytes. Needs a certificate of role `admin`, and is audited.
    ///
    /// Each group is read at its own moment. An actor that exists during all calls is in exactly one page.
    ///
    /// - Parameters:
    ///   - type: the kind.
    ///   - after: the last id of the previous page, or any other text to begin after.
    ///   - limit: 1 or more. A page with fewer ids is the last.
    ///   - timeout: for each call to a group.
    /// - Throws: `RaftClientError.Code.unavailable` if any group has no leader in time, `RaftClientError.Code.notAuthorized`, and
    ///   `RaftClientError.Code.refused` for an unknown kind.
    public func ids(
        of type: (some ReplicatedActor).Type, after: String? = nil, limit: Int = 1000, timeout: Duration? = nil
    ) async throws(RaftClientError) -> [String] {
        try await inspector.page(of: type.kind, after: after, limit: limit, timeout: timeout).ids
    }

    /// Closes the client's sessions and connections. Pending calls fail.
    public func close() async {
        await hosts.close()
        await inspector.close()
    }
}

/// Calls a service's actors for as long as `body` takes, and closes the client.
///
/// The parameters and errors are those of ``ActorClient/init(endpoints:tls:options:)``.
public func withActorClient<Service: ActorService, Value>(
    _: Service.Type, endpoints: [String], tls: TLSFiles, options: RaftClientOptions = .init(),
    _ body: (ActorClient<Service>) async throws -> Value
) async throws -> Value {
    let client = try ActorClient<Service>(endpoints: endpoints, tls: tls, options: options)
    return try await withClosing(client, body) { await client.close() }
}

extension GroupLayout {
    init(of service: (some ActorService).Type, bootstraps: Bool = false) throws(RaftError) {
        try service.validate()
        self.init(groupCount: service.groupCount, replicaCount: service.replicaCount, bootstraps: bootstraps)
    }
}
