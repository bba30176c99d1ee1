/// Relays the calls of a host's HTTP clients to their groups. All callers share the connections to the other hosts.
private struct HostBackend<Engine: ServingEngine>: JSONBackend {
    let connections: CallRouter
    let waits: WaitConnections
    let replicas: LocalReplicas<Engine>
    let template: Configuration
    let files: any Loop
    let makeClientLoop: @Sendable () -> any Loop

    var eventFeed: EventFeed? { nil }

    func makeLoop(forLargeBodies: Bool) -> any Loop { makeClientLoop() }

    func traps(of group: String?) -> ReplicaTraps? {
        guard let group else { return nil }
        if let replica = replicas[group] { return replica.traps }
        return template.environment.traps.map {
            ReplicaTraps($0, withoutReplicaOf: "\(template.cluster)/\(group)", on: files)
        }
    }

    func makeRouter(for caller: Principal) -> CallRouter { connections.makeRouter(for: caller) }

    func withConnectionsForWaits(
        of caller: Principal, _ body: (_ connect: @escaping @Sendable () -> CallRouter) async -> Void
    ) async -> Bool {
        guard let taken = waits.take() else { return false }
        await body { taken.makeRouter(for: caller) }
        for spare in waits.giveBack(taken) { await spare.close() }
        return true
    }

    func close() async {
        await connections.close()
        await waits.close()
    }
}

extension JSONServer {
    /// Nil for a host without listeners.
    convenience init?<Engine>(_ server: GroupServer<Engine>, _ table: ActorCallTable) {
        guard let shared = server.resources.shared else { return nil }
        let connect = server.routers(over: HostMethods.relay)
        let backend = HostBackend(
            connections: connect(), waits: WaitConnections(connect: connect), replicas: server.replicas,
            template: server.host.template, files: shared.preparation, makeClientLoop: server.resources.makeClientLoop)
        self.init(table, backend, shared, monitor: server.callMonitor, readers: server.messageReaders)
    }
}
