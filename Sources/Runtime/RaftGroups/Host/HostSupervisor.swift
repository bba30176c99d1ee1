internal import Logging
internal import Raft
internal import RaftStorage

/// The actor that runs a host. It starts and stops the other parts, gives them their turns at each beat, and routes to
/// them what callers and other hosts ask. It decides nothing about groups itself.
///
/// A part knows only those that are made before it in `init`. The ``ReplicaManager`` reaches later ones by a
/// ``ReplicaEvent``, which this actor routes.
///
/// The host and all its replicas share one loop. Three rules hold only because they never run at the same time:
/// - To remove a replica, the host checks that its term and log have not changed, and then closes its links. On another
///   thread, the replica could vote or acknowledge in between, and the host would erase that promise.
/// - A replica admits a peer, records its incarnation, and holds back its own messages until that record is durable.
///   Nothing may come between these three steps.
/// - The memory budget and the queues of the connections have no locks.
actor HostSupervisor<Machine: StateMachine>: HostActor {
    enum Message: Sendable {
        case start(HostHooks<Machine>, done: @Sendable () -> Void)
        case stop(done: @Sendable () -> Void)
        case abandon
        case call(HostOperation, HostCall)
        case prepare(String, host: NodeID, address: String, HostCall)
        case redirect(String, done: @Sendable (Redirection) -> Void)
        /// See `TrapLedger.onThrownError`.
        case replicaThrew(cluster: String)
        /// The log has grown beyond its limit. Lists replicas with the bytes that they hold in it.
        case logCrowded([(replica: Incarnation, byteCount: Int)])
        case replica(ReplicaEvent<Machine>)
    }

    nonisolated let unownedExecutor: UnownedSerialExecutor
    nonisolated let context: HostContext
    nonisolated let backups: HostBackups<Machine>
    private let deletedNames: DeletedNames
    private let replicas: ReplicaManager<Machine>
    private let elections: ElectionScheduler<Machine>
    private let directory: HostDirectory<Machine>
    private let requests: RequestServer<Machine>
    private let operations: GroupOperations<Machine>
    private let layout: LayoutManager<Machine>
    private let inventory: Inventory<Machine>
    private let monitor: HostMonitor<Machine>

    init(_ context: HostContext, factory: ReplicaFactory<Machine>, published: PublishedState<Machine>) {
        self.context = context
        unownedExecutor = context.executor.asUnownedSerialExecutor()
        deletedNames = DeletedNames(context)
        replicas = ReplicaManager(context, factory: factory, published: published, deletedNames: deletedNames)
        elections = ElectionScheduler(context, replicas: replicas)
        directory = HostDirectory(context, replicas: replicas)
        backups = HostBackups(context, replicas: replicas, directory: directory)
        requests = RequestServer(context, replicas: replicas, backups: backups)
        operations = GroupOperations(context, replicas: replicas, directory: directory, backups: backups)
        let planner = Planner(context, directory: directory)
        layout = LayoutManager(context, replicas: replicas, operations: operations, planner: planner)
        inventory = Inventory(context, replicas: replicas, deletedNames: deletedNames)
        monitor = HostMonitor(
            context, published: published.status, replicas: replicas, elections: elections, planner: planner,
            layout: layout, inventory: inventory)
    }

    func receive(_ message: Message) {
        switch message {
        case .start(let hooks, let done): start(hooks, done)
        case .stop(let done): stop(done)
        case .abandon:
            replicas.send(.abandonAll)
            release()
        case .call(let operation, let call): route(operation, call)
        case .prepare(let name, let host, let address, let call): operations.prepare(name, on: host, at: address, call)
        case .redirect(let name, let done): operations.redirect(from: name, done)
        case .replicaThrew(let cluster): replicas.send(.restart(context.group(ofCluster: cluster)))
        case .logCrowded(let sizes): replicas.send(.makeRoom(sizes))
        case .replica(let event): route(event)
        }
    }

    private func route(_ operation: HostOperation, _ call: HostCall) {
        switch operation {
        case .create(let name, let hosts): operations.create(name, on: hosts, call)
        case .move(let name, let source, let target): operations.move(name, from: source, to: target, call)
        case .delete(let name, let force): operations.delete(name, force: force, call)
        case .recover(let name, let acceptsLoss): operations.recover(name, acceptsLoss: acceptsLoss, call)
        case .discard(let name): operations.discard(name, call)
        case .retire(let host): directory.send(.retire(host, call))
        case .forget(let host): directory.send(.forget(host, call))
        case .awaitLayout: layout.send(.awaitLeaders(call))
        case .drain(let isWanted):
            context.phase.isDrained = isWanted
            if !isWanted { directory.send(.endRetirement) }
            monitor.send(.awaitDrained(call))
        }
    }

    private func route(_ event: ReplicaEvent<Machine>) {
        switch event {
        case .starting(let replica): elections.send(.add(replica))
        case .withdrawn(let name): elections.send(.remove(name))
        case .ended(let name, let wasSound): inventory.send(.ended(name, wasSound: wasSound))
        case .missing(let name): inventory.send(.missing(name))
        }
    }

    // MARK: Start, beat and stop

    private func start(_ hooks: HostHooks<Machine>, _ done: @escaping @Sendable () -> Void) {
        memory.recordFormat()
        // The layout comes first, because it may add to the hosts that count as listed.
        layout.send(.start)
        directory.send(.start(onSuperseded: hooks.onSuperseded))
        replicas.send(.load(hooks, events: { [weak self] in self?.send(.replica($0)) }))
        monitor.send(.start)
        connections.beat.isDraining = true
        connections.start(self)
        tick()
        requests.resumeMoves()
        let started = action { [self] in
            context.phase.isStarted = true
            if memory.hadEarlierFormat { connections.learnHosts(of: replicas) }
            if !phase.isStopping { monitor.send(.scan) }
            done()
        }
        replicas.send(.startAll(done: started))
    }

    /// Runs once per heartbeat interval. The first steps complete the beat that the connections then send.
    private func tick() {
        guard connections.owner != nil else { return }
        connections.beat.versionsInUse = context.conditions.versionsInUse
        connections.beat.memoryLevel = context.memoryPressure.ownLevel.withLock { $0 }
        context.memoryPressure.note(connections.beat.memoryLevel, of: id, now: loop.now)
        monitor.send(.watchLog)
        directory.send(.tick)
        connections.tick(hasElections: elections.hasBacklog)
        context.conditions.timeoutPercentage = connections.timers.percentage
        context.conditions.roundTrips = connections.beat.roundTrips
        context.conditions.unreachableHosts = connections.peers.compactMapValues { $0.beat?.unreachable }
        if connections.hasPaused { inventory.send(.processPaused) }
        elections.send(.tick)
        deletedNames.send(.tick)
        monitor.send(.tick)
        layout.send(.tick)
        after(template.heartbeatInterval) { [self] in tick() }
    }

    private func stop(_ done: @escaping @Sendable () -> Void) {
        context.phase.isStopping = true
        // This writes down how far the other hosts have got.
        directory.send(.tick)
        connections.beat.isDraining = true
        replicas.send(.stopAll(done: action { [self] in close(done) }))
    }

    private func close(_ done: @escaping @Sendable () -> Void) {
        guard !replicas.hasChanges else { return after(.milliseconds(10)) { [self] in close(done) } }
        release()
        context.loops.disk.post(
            Block { [log] in
                log.close()
                done()
            })
    }

    /// Drops the connections, replicas and timers, which all refer back to the host.
    private func release() {
        connections.stop()
        replicas.send(.releaseAll)
        loop.end()
    }
}

// MARK: What other hosts send

extension HostSupervisor: HostConnectionsOwner {
    nonisolated func serve(_ request: GroupRequest, _ name: String, answer: @escaping HostConnections.Answer) {
        switch request {
        case .listDeleted(let position):
            var report = GroupReport(.unknown, context.disk)
            report.deletedNames = deletedNames.page(from: position)
            answer(.success(report))
        case .retire:
            directory.send(.retireItself)
            answer(.success(GroupReport(.unknown, context.disk)))
        default: requests.serve(request, name, answer)
        }
    }

    nonisolated func heard(_ beat: HostBeat, from host: NodeID) -> Bool {
        context.memoryPressure.note(beat.memoryLevel, of: host, now: context.loop.now)
        return directory.admit(beat, from: host)
    }

    nonisolated func heard(of other: HostGeneration, from host: NodeID, mayJoin: Bool) -> Bool {
        directory.meet(other, on: host, mayJoin: mayJoin)
    }

    nonisolated func transport(for hello: Hello) -> Result<ReplicaTransport, LinkEnd> { replicas.transport(for: hello) }
    nonisolated func isSuperseded(_ hello: Hello) -> Bool { replicas.isSuperseded(hello) }
    nonisolated func met(_ hello: Hello, on transport: ReplicaTransport) { replicas.send(.met(hello, transport)) }
    nonisolated func heardDeleted(_ transport: ReplicaTransport) { replicas.send(.heardDeleted(transport)) }
    nonisolated func heardSuperseded(_ transport: ReplicaTransport) { replicas.send(.heardSuperseded(transport)) }
}
