internal import RaftProcess
internal import RaftStorage
internal import RaftTransport

/// A program's node on its ``NodeServer``.
package final class DurableNode<Node: ServingNode>: Sendable {
    package typealias Machine = Node.Replicated

    package let node: Node
    private let server: NodeServer
    private let member: NodeServer.Member<Machine>
    private let rules: ClientRules<Node.Served>
    /// Takes back what `open` has recorded about the program.
    private let withdraw: @Sendable () -> Void

    private init(
        _ node: Node, _ server: NodeServer, _ member: NodeServer.Member<Machine>, _ rules: ClientRules<Node.Served>,
        withdraw: @escaping @Sendable () -> Void
    ) {
        (self.node, self.server, self.member, self.rules) = (node, server, member, rules)
        self.withdraw = withdraw
    }

    /// Opens everything, and starts nothing yet. After an error all that was opened is closed again.
    package static func open(
        _ settings: ProcessSettings, machine: sending Machine, _ rules: ClientRules<Node.Served>, logger: Logger
    ) async throws(RaftError) -> DurableNode {
        if let refusal = Machine.refusalAsMachine { throw refusal }
        try rules.validate()
        // A recovery uses the machine first, and is done with it before the node gets it.
        nonisolated(unsafe) let machine = machine
        let server = try await openServer(settings, logger) {
            nonisolated(unsafe) let machine = machine  // As above; Swift 6.2 forgets it in a closure.
            return machine
        }
        var withdraw: @Sendable () -> Void = {}
        do throws(RaftError) {
            var checked = server.checkingReplay(StateFingerprint.of)
            if !(Machine.self is WitnessMachine.Type) {
                let check = ReleaseCheck(of: Node.self, initial: machine, settings) { logger.warning("\($0)") }
                try check.run(
                    on: server.storedReplicas(machine, checked), hasData: server.recovered.last != .zero, logger: logger
                )
                withdraw = record(check, in: settings.directory)
                checked.environment.messageReaders = MessageReaders(check.outline)
            }
            var made: NodeServer.Member<Machine>?
            let node = try Node.make(checked, on: server.shared.loop, settings.system, logger: logger) {
                configuration throws(RaftError) in
                nonisolated(unsafe) let machine = machine  // As above; Swift 6.2 forgets it in a closure.
                let member = try server.makeNode(machine, configuration)
                made = member
                return member.node
            }
            guard let made else { throw RaftError(.invariantViolated, "no node was made") }
            return DurableNode(node, server, made, rules, withdraw: withdraw)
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
        try? ProgramMark(in: directory).leave("\(Node.Served.self)")
        check.accept()
        return {
            check.withdraw()
            if !wasMarked { ProgramMark(in: directory).remove() }
        }
    }

    private static func openServer(_ settings: ProcessSettings, _ logger: Logger, machine: () -> sending Machine)
        async throws(RaftError) -> NodeServer
    {
        typealias Served = Node.Served
        var settings = settings
        settings.node.environment.isWitness = Machine.self is WitnessMachine.Type
        try settings.node.validate()
        guard Machine.makesSnapshots || settings.backup == nil else {
            throw RaftError(
                .invalidConfiguration,
                "backups are snapshots, and \(Served.self) makes none; make it Codable and Sendable")
        }
        if let order = try RecoveryOrder(for: settings.directory) {
            logger.notice("recovering from \(order.source), as \(order.path) says")
            try order.carryOut(
                settings: settings.node,
                check: {
                    ReplayCheck(earlier: $0, build: Release.build ?? "", fingerprint: StateFingerprint.of) { _ in }
                }, machine: machine)
        }
        let server = try await NodeServer.open(settings, Rejoiner(settings, logger: logger), logger: logger)
        if !Machine.makesSnapshots {
            logger.warning(
                "\(Served.self) makes no snapshots: the log in \(server.shared.directory.path) grows for ever, and each start applies all of it. Make \(Served.self) Codable and Sendable, or give it makesSnapshots, snapshot() and restore(_:through:)"
            )
        }
        return server
    }

    /// Offers the node to administrators and clients. Call it just before the node starts, and ``close()`` in the end.
    package func serve() {
        var own = node.adminServices(server.shared, scope: "")
        own.clients = ServiceTable(for: node, rules, server.shared)
        server.serve(member, own)
        server.shared.repeatForMetrics { [node] in node.measureState() }
    }

    /// Reads the certificates again, and reopens the audit log.
    package func reload(_ cause: String) {
        server.shared.reloadCertificates(cause)
        server.shared.audit.reopen()
    }

    /// Stops the node, if nobody has, and closes everything. The directory can be opened again when this returns, also when
    /// the calling task is cancelled.
    package func close() async {
        await node.raft.stop()
        await server.close()
    }

    /// Closes everything after an error, and lets the next start rejoin if damage has ended the node.
    package func closeAfterFailure() async throws(RaftError) {
        // The start itself may be refused, for example for a version that the cluster has left behind.
        if node.raft.status.incarnation.rawValue == 0 { withdraw() }
        await close()
        let status = node.raft.status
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
    package func run<Value: Sendable>(_ body: @escaping @Sendable (Node) async throws -> Value) async throws
        -> Value
    {
        serve()
        do {
            let value = try await withRaftNode(node.raft) { [node] _ in try await body(node) }
            await close()
            return value
        } catch {
            try await closeAfterFailure()
            throw error
        }
    }
}
