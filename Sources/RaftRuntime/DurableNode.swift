internal import Logging
internal import Raft
internal import RaftApplication
internal import RaftHosting
internal import RaftStorage
internal import RaftTransport

/// What the caller of ``withRaftNode(id:directory:machine:listen:tls:members:configure:logger:_:)`` says.
struct NodeSettings: Sendable {
    var id: NodeID
    var directory: String
    var listen: String
    var tls: TLSFiles
    var members: InitialMembers
    var logger: Logger
}

/// A program's node on its ``NodeServer``.
final class DurableNode<Machine: StateMachine>: Sendable {
    private let host: NodeServer
    private let member: NodeServer.Member<Machine>
    private let makeServices: @Sendable () -> MachineServices
    var node: RaftNode<Machine> { member.node }

    private init(
        _ host: NodeServer, _ member: NodeServer.Member<Machine>,
        makeServices: @escaping @Sendable () -> MachineServices
    ) {
        self.host = host
        self.member = member
        self.makeServices = makeServices
    }

    /// Opens everything, and starts nothing yet. After an error all that was opened is closed again.
    static func open(
        _ settings: NodeSettings, machine: sending Machine, _ options: NodeOptions<Machine>,
        _ configure: (inout Configuration) -> Void
    ) async throws(RaftError) -> DurableNode {
        if let application = Machine.self as? any Application.Type { throw application.needsHost }
        // A recovery uses the machine first, and is done with it before the node gets it.
        nonisolated(unsafe) let machine = machine
        let host = try await makeHost(settings, options, configure) {
            nonisolated(unsafe) let machine = machine  // As above; Swift 6.2 forgets it in a closure.
            return machine
        }
        do throws(RaftError) {
            let member = try host.makeNode(
                machine, host.checkingReplay(StateFingerprint.of), members: settings.members.configuration)
            return DurableNode(host, member) { MachineServices(of: member.node, options.clients, host.shared) }
        } catch {
            await host.close()
            throw error
        }
    }

    static func open<Hosted: Application>(
        _ settings: NodeSettings, application: sending Hosted, _ options: NodeOptions<Hosted>,
        _ configure: (inout Configuration) -> Void
    ) async throws(RaftError) -> (DurableNode, ApplicationNode<Hosted>) where Machine == HostedApplication<Hosted> {
        // The closure is called once, and nothing else refers to the application.
        nonisolated(unsafe) let machine = HostedApplication(application)
        let host = try await makeHost(settings, options, configure) {
            nonisolated(unsafe) let machine = machine  // As above; Swift 6.2 forgets it in a closure.
            return machine
        }
        do throws(RaftError) {
            var made: NodeServer.Member<Machine>?
            let node = try ApplicationNode<Hosted>(
                host.checkingReplay(StateFingerprint.of), on: host.shared.loop, wallClock: wallClock,
                logger: settings.logger
            ) {
                configuration throws(RaftError) in
                nonisolated(unsafe) let machine = machine  // As above; Swift 6.2 forgets it in a closure.
                let member = try host.makeNode(
                    machine, configuration, members: settings.members.configuration)
                made = member
                return member.node
            }
            guard let made else { throw RaftError(.invariantViolated, "the application has no node") }
            return (DurableNode(host, made) { MachineServices(of: node, options.clients, host.shared) }, node)
        } catch {
            await host.close()
            throw error
        }
    }

    private static func makeHost<Served>(
        _ settings: NodeSettings, _ options: NodeOptions<Served>, _ configure: (inout Configuration) -> Void,
        machine: () -> sending Machine
    ) async throws(RaftError) -> NodeServer {
        let tls = try TLSContext(settings.tls.beside(options.peerListener), ofNode: settings.id)
        var configuration = Configuration(id: settings.id, cluster: tls.principal.cluster)
        try configuration.change(
            by: {
                configure(&$0)
                $0.environment.isWitness = Machine.self is WitnessMachine.Type
            }, for: tls.principal)
        try options.clients.validate()
        guard Machine.makesSnapshots || options.backup == nil else {
            throw RaftError(
                .invalidConfiguration,
                "backups are snapshots, and \(Served.self) makes none; make it Codable and Sendable")
        }
        if let order = try RecoveryOrder(for: settings.directory) {
            settings.logger.notice("recovering from \(order.source), as \(order.path) says")
            try order.carryOut(
                settings: configuration,
                check: {
                    ReplayCheck(earlier: $0, build: Release.build ?? "", fingerprint: StateFingerprint.of) { _ in }
                }, machine: machine)
        }
        let start = NodeStart(
            configuration, in: settings.directory, settings.members.origin, members: try settings.members.configuration,
            by: .program)
        var wanted = ProcessSettings(
            start, directory: settings.directory, listen: settings.listen, tls: tls, options: options)
        wanted.backup = options.backup
        wanted.maximumRejoinCount = options.rejoins ? options.maximumRejoinCount : nil
        let host = try await NodeServer.open(wanted, logger: settings.logger)
        // On a full disk the node must start all the same; `raft` can also tell by the data.
        if !configuration.environment.isWitness { try? ProgramMark(in: settings.directory).leave("\(Served.self)") }
        if !Machine.makesSnapshots {
            settings.logger.warning(
                "\(Served.self) makes no snapshots: the log in \(host.shared.directory.path) grows for ever, and each start applies all of it. Make \(Served.self) Codable and Sendable, or give it makesSnapshots, snapshot() and restore(_:through:)"
            )
        }
        return host
    }

    /// Offers the node to administrators and clients. Call it just before the node starts, and ``close()`` in the end.
    func serve() { host.serve(member, makeServices()) }

    /// Stops the node, if nobody has, and closes everything. The directory can be opened again when this returns, also when
    /// the calling task is cancelled.
    func close() async {
        await node.stop()
        await host.close()
    }

    /// Closes everything after an error, and lets the next start rejoin if damage has ended the node.
    func closeAfterFailure() async throws(RaftError) {
        await close()
        let status = node.status
        guard let reason = status.stopReason,
            try host.rejoins(after: reason, hadStarted: status.incarnation.rawValue != 0)
        else { return }
        throw RaftError(reason.code, "node \(status.id) rejoins at its next start, because: \(reason.message)")
    }

    /// Runs the node for as long as `body` takes, and closes everything.
    func run<Value: Sendable>(_ body: @escaping @Sendable (RaftNode<Machine>) async throws -> Value) async throws
        -> Value
    {
        serve()
        do {
            let value = try await withRaftNode(node, body)
            await close()
            return value
        } catch {
            try await closeAfterFailure()
            throw error
        }
    }
}

@Sendable func wallClock() -> LeaderTime {
    LeaderTime(sinceEpoch: .nanoseconds(UTC.nanoseconds))
}
