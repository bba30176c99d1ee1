internal import RaftStorage

/// Runs one host of a service of actors for as long as `body` takes. The hosts create and place the groups by themselves.
///
/// - Parameters:
///   - service: the same on all hosts and clients.
///   - id: of this host, above zero. The certificate must name it as a peer.
///   - directory: made at the first start. The file `<directory>.started` keeps an emptied one from beginning a new service.
///   - listen: `host:port` to listen on.
///   - tls: the certificate, its key, and the authority of the cluster.
///   - hosts: the addresses of this host and of others. Those that call are learned.
///   - bootstrap: true for the first start of a new service's first hosts. The lowest id creates the groups
///     if all hosts answer and none has ever had any. False for a host that is added, or has lost its disk.
///   - options: the zone, backups, metrics and what else all groups share.
///   - maximumConcurrentEffects: how many effects of each kind in each group may run at once.
///   - effectTimeout: after this time an attempt of an effect is cancelled, and repeated.
///   - configure: changes the settings of every group.
///   - logger: hears of the host, and the warnings of its groups.
///   - body: gets the host once its replicas have started. The groups may not exist yet: see ``ActorHost/untilReady(within:)``.
/// - Throws: the errors of `withRaftHost`; `RaftError.Code.invalidConfiguration` for wrong declarations;
///   `RaftError.Code.wrongDirectory` for data with another group count.
public func withActorHost<Service: ActorService, Value: Sendable>(
    _ service: Service.Type, id: NodeID, directory: String, listen: String, tls: TLSFiles, hosts: [NodeID: String],
    bootstrap: Bool, options: HostOptions = HostOptions(), maximumConcurrentEffects: Int = 16,
    effectTimeout: Duration = .seconds(60), configure: (inout Configuration) -> Void = { _ in },
    logger: Logger = Logger(label: "raft"), _ body: @escaping @Sendable (ActorHost<Service>) async throws -> Value
) async throws -> Value {
    var settings = try ProcessSettings(host: id, directory: directory, listen: listen, tls: tls, hosts: hosts, options)
    {
        $0.applicationVersion = service.version
        configure(&$0)
    }
    if bootstrap { settings.origin = .bootstrap }
    (settings.maximumEffectCount, settings.effectTimeout) = (maximumConcurrentEffects, effectTimeout)
    return try await withActorHost(service, settings, options.configuration, on: TLSPlatform(), logger: logger, body)
}

package func withActorHost<Service: ActorService, Value: Sendable>(
    _ service: Service.Type, _ settings: ProcessSettings, _ configuration: HostConfiguration,
    on platform: some HostPlatform<ApplicationEngine<ActorGroup<Service>>>, logger: Logger,
    observer: @escaping @Sendable (_ group: String) -> (any ActorObserver)? = { _ in nil },
    _ body: @escaping @Sendable (ActorHost<Service>) async throws -> Value
) async throws -> Value {
    let layout = try GroupLayout(of: service, bootstraps: settings.origin == .bootstrap)
    var configuration = configuration
    configuration.layout = layout
    let clients = ClientRules(of: service, in: layout)
    let httpCalls = ActorCallTable(service, groups: layout.names)
    let server = try await GroupServer.open(settings, configuration, on: platform, logger: logger, rules: clients) {
        name in
        if let reason = layout.refusal(of: name) { throw RaftError(.invalidConfiguration, reason) }
        return ActorGroup<Service>(index: layout.index(of: name), observer: observer(name))
    }
    let raft = RaftHost(server)
    let http = JSONServer(server, httpCalls)
    return try await run(server, raft) {
        do { try GenerationGuard(settings).noteStart() } catch {
            logger.notice("a loss of \(settings.directory) will not be noticed: \(error)")
        }
        let host = ActorHost(raft, on: server.host, layout)
        guard let http else { return try await host.run(settings, body) }
        return try await http.serve { try await host.run(settings, body) }
    }
}

extension ActorHost {
    /// Runs `body` beside the effects and the delivery of messages.
    fileprivate func run<Value: Sendable>(
        _ settings: ProcessSettings, _ body: @escaping @Sendable (ActorHost) async throws -> Value
    ) async throws -> Value {
        try await withThrowingTaskGroup(of: Value?.self) { group in
            group.addTask { .some(try await body(self)) }
            group.addTask {
                try await self.performEffects(
                    maximumConcurrent: settings.maximumEffectCount, timeout: settings.effectTimeout)
                return .none
            }
            group.addTask {
                await self.deliverMessages(seed: settings.system.randomNumber())
                return .none
            }
            defer { group.cancelAll() }
            for try await case let value? in group { return value }
            throw CancellationError()
        }
    }
}
