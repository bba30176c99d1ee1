/// Calls the actors of a service from another program, over mutual TLS. Any number of tasks can share it.
///
/// ```swift
/// let isReserved = try await shop.actor(Inventory.self, "tea").send(Reserve(count: 2))
/// ```
public final class ActorClient<Service: ActorService>: Sendable {
    /// Timeouts, sessions and the choice of hosts.
    public typealias Options = ClusterClient<ActorGroup<Service>>.Options

    private let hosts: ClusterClient<ActorGroup<Service>>
    private let groups: [ClusterClient<ActorGroup<Service>>]

    /// Connects with the first call. Call ``close()`` in the end, or use ``withActorClient(_:endpoints:tls:options:_:)``.
    ///
    /// The parameters and errors are those of ``ClusterClient/init(endpoints:tls:options:)``. Any one host is enough.
    public init(endpoints: [String], tls: TLSFiles, options: Options = Options()) throws(RaftError) {
        let layout = try GroupLayout(of: Service.self)
        hosts = try ClusterClient(endpoints: endpoints, tls: tls, options: options)
        groups = layout.names.map(hosts.group)
    }

    /// Returns a reference to an actor, which need not exist yet.
    public func actor<Target>(_ type: Target.Type, _ id: String) -> ActorReference<Service, Target> {
        groups[Service.groupIndex(of: type.kind, id)].actor(type, id)
    }

    /// Closes the client's sessions and connections. Pending calls fail.
    public func close() async { await hosts.close() }
}

/// Calls a service's actors for as long as `body` takes, and closes the client.
///
/// The parameters and errors are those of ``ActorClient/init(endpoints:tls:options:)``.
public func withActorClient<Service: ActorService, Value>(
    _: Service.Type, endpoints: [String], tls: TLSFiles, options: ActorClient<Service>.Options = .init(),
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
