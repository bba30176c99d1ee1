internal import RaftProcess
internal import RaftStorage
internal import RaftTransport

/// A program's node on its ``NodeServer``.
package final class DurableNode<Machine: StateMachine>: Sendable {
    package let node: RaftNode<Machine>
    private let server: NodeServer
    /// Offers the node to administrators and clients. Call it just before the node starts, and ``close()`` in the end.
    /// The result must run beside the node.
    let serve: @Sendable () -> JSONServer
    /// Takes back what `open` has recorded about the program.
    private let withdraw: @Sendable () -> Void

    private init<Engine: ServingEngine<Machine>>(
        _ engine: Engine, _ server: NodeServer, _ member: NodeServer.Member<Engine.Replicated>,
        _ rules: ClientRules<Machine>, withdraw: @escaping @Sendable () -> Void
    ) {
        node = engine.makeProgramNode()
        self.server = server
        self.withdraw = withdraw
        serve = {
            var own = engine.adminServices(server.shared, scope: "")
            own.clients = ServiceTable(for: engine, rules, server.shared)
            let http = JSONServer(for: engine, rules, own.clients, server.shared)
            server.serve(member, own)
            server.shared.repeatForMetrics { engine.measureState() }
            return http
        }
    }

    /// Opens everything, and starts nothing yet. After an error all that was opened is closed again.
    package static func open(
        _ settings: ProcessSettings, machine: sending Machine, _ rules: ClientRules<Machine>, logger: Logger
    ) async throws(RaftError) -> DurableNode {
        try await open(Machine.servingEngine, settings, machine: machine, rules, logger: logger)
    }

    private static func open<Engine: ServingEngine<Machine>>(
        _: Engine.Type, _ settings: ProcessSettings, machine: sending Machine, _ rules: ClientRules<Machine>,
        logger: Logger
    ) async throws(RaftError) -> DurableNode {
        try rules.validate()
        // A recovery uses the machine first, and is done with it before the node gets it.
        nonisolated(unsafe) let machine = Engine.replicating(machine)
        let server = try await openServer(settings, logger) { () -> sending Engine.Replicated in
            nonisolated(unsafe) let machine = machine  // As above; Swift 6.2 forgets it in a closure.
            return machine
        }
        var withdraw: @Sendable () -> Void = {}
        do throws(RaftError) {
            var checked = server.checkingReplay(StateFingerprint.of)
            if !(Machine.self is WitnessMachine.Type) {
                let check = ReleaseCheck(of: Engine.self, initial: machine, settings) { logger.warning("\($0)") }
                let hasData = server.recovered.last != .zero
                try check.run(on: server.storedReplicas(machine, checked), hasData: hasData, logger: logger)
                withdraw = record(check, in: settings.directory)
                checked.environment.shapes = check.shapeCheck()
                checked.environment.messageReaders = MessageReaders(check.outline)
            }
            checked.environment.secretNumber = settings.system.randomNumber
            var made: NodeServer.Member<Engine.Replicated>?
            let engine = try Engine(
                checked, on: server.shared.loop, wallClock: settings.system.wallClock, logger: logger
            ) {
                configuration throws(RaftError) in
                nonisolated(unsafe) let machine = machine  // As above; Swift 6.2 forgets it in a closure.
                let member = try server.makeNode(machine, configuration)
                made = member
                return member.node
            }
            guard let made else { throw RaftError(.invariantViolated, "no node was made") }
            return DurableNode(engine, server, made, rules, withdraw: withdraw)
        } catch {
            withdraw()
            await server.close()
            throw error
        }
    }

    /// Records which program owns the directory, and returns how to take that back.
    private static func record(_ check: ReleaseCheck, in directory: String) -> @Sendable () -> Void {
        let wasMarked = ProgramMark(in: directory).machine != nil
        // On a full disk the node must start all the same; `raft` can also tell by the data.
        try? ProgramMark(in: directory).leave("\(Machine.self)")
        check.accept()
        return {
            check.withdraw()
            if !wasMarked { ProgramMark(in: directory).remove() }
        }
    }

    private static func openServer<Replicated: StateMachine>(
        _ settings: ProcessSettings, _ logger: Logger, machine: () -> sending Replicated
    )
        async throws(RaftError) -> NodeServer
    {
        var settings = settings
        settings.node.environment.isWitness = Machine.self is WitnessMachine.Type
        try settings.node.validate()
        guard Machine.makesSnapshots || settings.backup == nil else {
            throw RaftError(
                .invalidConfiguration,
                "backups are snapshots, and \(Machine.self) makes none; make it Codable and Sendable")
        }
        if let order = try RecoveryOrder(for: settings.directory) {
            logger.notice("recovering from \(order.source), as \(order.path) says")
            try await order.carryOut(
                settings: settings.node,
                check: {
                    ReplayCheck(earlier: $0, build: Release.build ?? "", fingerprint: StateFingerprint.of) { _ in }
                },
                ask: { [settings] survivor throws(RaftError) in try await settings.askOldMembers(of: survivor, logger)
                },
                machine: machine)
        }
        let server = try await NodeServer.open(settings, Rejoiner(settings, logger: logger), logger: logger)
        if !Machine.makesSnapshots {
            logger.warning(
                "\(Machine.self) makes no snapshots: the log in \(server.shared.directory.path) grows for ever, and each start applies all of it. Make \(Machine.self) Codable and Sendable, or give it makesSnapshots, snapshot() and restore(_:through:)"
            )
        }
        return server
    }

    /// Reports gauges from the state until the node is closed.
    package func report(_ gauges: NodeOptions<Machine>.Gauges?) {
        if let gauges { GaugeReporter.start(gauges, of: node, server.shared) }
    }

    /// Reads the certificates again, and reopens the audit log.
    package func reload(_ cause: String) {
        server.shared.reloadCertificates(cause)
        server.shared.audit.reopen()
    }

    /// Stops the node, if nobody has, and closes everything. The directory can be opened again when this returns, also when
    /// the calling task is cancelled.
    package func close() async {
        await node.stop()
        await server.close()
    }

    /// Closes everything after an error, and lets the next start rejoin if damage has ended the node.
    package func closeAfterFailure() async throws(RaftError) {
        // The start itself may be refused, for example for a version that the cluster has left behind.
        if node.status.incarnation.rawValue == 0 { withdraw() }
        await close()
        let status = node.status
        guard let reason = status.stopReason else { return }
        if status.incarnation.rawValue != 0 {
            guard try server.rejoiner.noteStop(reason) else { return }
        } else {
            // The start has used up the state machine, so the files cannot be tried again here.
            guard server.shared.settings.rejoins, DamagedData.isDamage(reason),
                try await server.rejoiner.wait(after: reason, upTo: .seconds(10))
            else { return }
        }
        throw RaftError(reason.code, "node \(status.id) rejoins at its next start, because: \(reason.message)")
    }

    /// Runs the node for as long as `body` takes, and closes everything.
    package func run<Value: Sendable>(_ body: @escaping @Sendable (RaftNode<Machine>) async throws -> Value)
        async throws
        -> Value
    {
        let http = serve()
        do {
            let value = try await withRaftNode(node) { node in try await http.serve { try await body(node) } }
            await close()
            return value
        } catch {
            try await closeAfterFailure()
            throw error
        }
    }
}
