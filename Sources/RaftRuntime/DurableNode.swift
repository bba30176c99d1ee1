internal import Logging
internal import NIOCore
internal import NIOPosix
internal import Raft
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

/// A node and everything that it stands on. Opened in order; closed in the reverse order.
final class DurableNode<Machine: StateMachine>: Sendable {
    let node: RaftNode<Machine>
    private let server: RPCServer
    private let certificates: CertificateWatcher
    private let opened: Opened

    /// Opens everything, and starts nothing yet.
    ///
    /// - Throws: what the first of them said that could not be opened. Then all that was opened before is closed again.
    init(
        _ settings: NodeSettings, machine: sending Machine, _ configure: (inout Configuration) -> Void
    ) async throws(RaftError) {
        let tls = try TLSContext(settings.tls)
        guard tls.principal.role == .peer, tls.principal.node == settings.id else {
            throw RaftError(
                .transport,
                "\(settings.tls.certificate) names \(tls.principal), and this is node \(settings.id); give it the certificate of raft://\(tls.principal.cluster)/peer/\(settings.id), or correct the id"
            )
        }
        var configuration = Configuration(id: settings.id, cluster: tls.principal.cluster)
        configure(&configuration)
        guard configuration.id == settings.id, configuration.cluster == tls.principal.cluster else {
            throw RaftError(
                .invalidConfiguration,
                "configure changed the node to \(configuration.id) of cluster \(configuration.cluster); the certificate says \(tls.principal), so leave id and cluster as they are"
            )
        }
        configuration.isWitness = Machine.self is WitnessMachine.Type
        try configuration.validate()
        let initial = try settings.members.configuration
        var start = NodeStart(
            configuration, in: settings.directory, settings.members.origin, members: initial, by: .program)
        let mode = try start.directoryMode()
        if let warning = TLSTransport.warning(for: configuration) { settings.logger.warning("\(warning)") }
        // The log and snapshots need files beside up to a thousand connections.
        _ = POSIXFileSystem.raiseOpenFileLimit()

        let opened = Opened()
        do throws(RaftError) {
            let server = try RPCServer(
                listen: settings.listen, tls: tls, group: opened.loop, handshakes: opened.handshakes)
            let directory = try opened.open(settings.directory, configuration, mode)
            let (log, recovered) = try opened.openLog(directory)
            for note in try start.check(directory, recovered) {
                settings.logger.log(level: note.isWarning ? .warning : .notice, "\(note.text)")
            }
            if !Machine.makesSnapshots {
                settings.logger.warning(
                    "\(Machine.self) makes no snapshots: the log in \(directory.path) grows for ever, and each start applies all of it. Make \(Machine.self) Codable and Sendable, or give it makesSnapshots, snapshot() and restore(_:through:)"
                )
            }
            let loop = NIOLoop(opened.loop.next())
            var loops = NodeLoops.with(loop)
            loops.release = { [release = loops.release] in
                release()
                // Whoever drops a node that never ran has nobody who closes this; the node needs it until here.
                withExtendedLifetime(opened) {}
            }
            node = try RaftNode(
                configuration: start.settings, machine: machine, store: OpenedLog(log, recovered),
                transport: TLSTransport(server: server, tls: tls, loop: loop, bulk: opened.bulk.next()), loops: loops,
                bootstrap: recovered.last == .zero ? initial : nil,
                snapshots: SnapshotDirectory(directory: directory), peers: try directory.peers(),
                logger: settings.logger)
            self.server = server
        } catch {
            await opened.close()
            throw error
        }
        self.opened = opened
        certificates = CertificateWatcher(tls, on: opened.files, logger: settings.logger)
        certificates.start { [weak node] in node?.announceCertificates($0, isUsed: $1) }
    }

    /// Stops the node, if nobody has, and closes everything. The directory can be opened again when this returns, also when
    /// the calling task is cancelled.
    func close() async {
        certificates.stop()
        await node.stop()
        await server.stop()
        await opened.close()
    }
}

/// What is closed last: files, threads and event loops.
private final class Opened: Sendable {
    /// Makes files for the log ahead of time, and reads certificates.
    let files = ThreadLoop(name: "raft-files")
    /// The node's loop, on which its connections live.
    let loop = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    /// Strangers can make this thread busy, and no other one.
    let handshakes = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    /// Sends and receives snapshots.
    let bulk = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    private let state = Locked<(directory: DataDirectory?, log: SegmentedLog?, isClosed: Bool)>((nil, nil, false))

    init() { bulk.next().execute { ThreadLoop.lowerPriorityOfThisThread() } }

    func open(
        _ path: String, _ configuration: Configuration, _ mode: DataDirectory.Mode
    ) throws(RaftError) -> DataDirectory {
        var generator = SystemRandomNumberGenerator()
        let directory = try DataDirectory.open(
            path, cluster: configuration.cluster, node: configuration.id, mode: mode, using: &generator)
        state.withLock { $0.directory = directory }
        return directory
    }

    func openLog(_ directory: DataDirectory) throws(RaftError) -> (SegmentedLog, RecoveredLog) {
        let log = try SegmentedLog(directory: directory, preparation: files)
        state.withLock { $0.log = log }
        do { return (log, try log.open()) } catch { throw RaftError(error, or: .storage) }
    }

    /// Called when nothing uses the log any more. Harmless when it is closed already.
    func close() async {
        guard closeFiles() else { return }
        for group in [loop, handshakes, bulk] { try? await group.shutdownGracefully() }
    }

    deinit {
        guard closeFiles() else { return }
        for group in [loop, handshakes, bulk] { group.shutdownGracefully { _ in } }
    }

    /// False when that was done before.
    private func closeFiles() -> Bool {
        let (directory, log, wasClosed) = state.withLock { state in
            defer { state = (nil, nil, true) }
            return state
        }
        guard !wasClosed else { return false }
        log?.close()
        directory?.close()
        files.stop()
        return true
    }
}
