internal import ArgumentParser
internal import Logging
internal import Raft
internal import RaftServer
internal import RaftStorage
internal import RaftTransport

/// `raft serve`.
enum ServedNode: ServedProcess {
    static let kind = NodeStart.Starter.server
    static let configuration = CommandConfiguration(
        commandName: "serve",
        abstract: "Run one node of a cluster until SIGTERM or SIGINT.",
        discussion: """
            Each setting can be given as a flag or as the environment variable in brackets; the flag has precedence. The \
            first start of an initial member needs --bootstrap and --members; the first start of a member added later \
            needs --join. Later starts need neither: the node finds the members in its data directory.

            The certificate, key, authorities and revocation lists are reloaded when their files change, and on SIGHUP. No \
            restart is needed. SIGHUP also opens the files of --trace and --audit again.

            The log is written to standard error.

            \(Failure.exitCodeHelp)
            """)

    static func run(_ values: SettingValues) async throws {
        let plan = try ServePlan(kind, values)
        let settings = plan.process
        let logger = plan.log.start { LoggingSystem.bootstrap { StandardErrorLog(label: $0) } }
        for warning in SettingValues.misspelled(Console.variableNames, for: kind) {
            logger.warning("\(warning)")
        }
        if let warning = DataHandover.warning(serving: settings.directory) { logger.warning("\(warning)") }
        let signals = Signals([.terminate, .interrupt, .hangUp], endOfInput: plan.stopsAtEndOfInput)
        let running = Locked<(service: NodeService?, isStopping: Bool)>((nil, false))
        let starting = Locked<Task<NodeService, any Error>?>(nil)
        let stopping = Task {
            for await signal in signals.events {
                let service = running.withLock { running in
                    if signal != .hangUp { running.isStopping = true }
                    return running.service
                }
                guard signal != .hangUp else {
                    service?.reloadCertificates("SIGHUP")
                    service?.reopenTraces()
                    service?.reopenAuditLog()
                    continue
                }
                logger.notice("stopping: \(signal)")
                signals.leaveIfRepeated()
                // A start with damaged data waits for a leader.
                starting.withLock { $0 }?.cancel()
                Task { await service?.stop() }
            }
        }
        defer { stopping.cancel() }
        var rebuilds: [ContinuousClock.Instant] = []
        while true {
            let start = Task { try await Self.start(settings, logger) }
            starting.withLock { $0 = start }
            if running.withLock({ $0.isStopping }) { start.cancel() }
            let service: NodeService
            do { service = try await start.value } catch is CancellationError { return logger.notice("stopped") }
            starting.withLock { $0 = nil }
            let isStopping = running.withLock { running in
                running.service = service
                return running.isStopping
            }
            if isStopping { await service.stop() }
            // Reading all code would delay the start, which is usually complete after five seconds.
            let locking = Task {
                guard (try? await Task.sleep(for: .seconds(5))) != nil, let byteCount = ProgramCode.lock() else {
                    return
                }
                logger.info(
                    "cannot lock the program's \(byteCount >> 20 + 1) MiB in memory, so a busy disk can delay heartbeats; raise the limit (ulimit -l, LimitMEMLOCK)"
                )
            }
            let reason = await service.untilEnded()
            locking.cancel()
            running.withLock { $0.service = nil }
            guard let reason else { return logger.notice("stopped") }
            rebuilds = rebuilds.filter { $0.duration(to: .now) < .seconds(3600) } + [.now]
            // The next start finds out whether files are damaged.
            let mayRejoin = settings.rejoins && [.corrupt, .storage].contains(reason.code)
            guard service.hasDamagedState || mayRejoin, !running.withLock({ $0.isStopping }) else {
                throw Failure(.refused, "node \(settings.node.id) stopped: \(reason.message)")
            }
            guard
                rebuilds.count <= Self.maximumRebuildCount
                    + (settings.rejoins ? settings.maximumRejoinCount : 0)
            else {
                throw Failure(
                    .refused,
                    "node \(settings.node.id) stopped: its state was damaged \(rebuilds.count) times within an hour; replace its disk or its memory. \(reason.message)"
                )
            }
            logger.notice(
                "starting again, to \(service.hasDamagedState ? "rebuild the key-value state" : "check the data")")
        }
    }

    private static let maximumRebuildCount = 3

    private static func start(_ settings: ProcessSettings, _ logger: Logger) async throws -> NodeService {
        let service: NodeService
        do {
            service = try await NodeService.start(settings, logger: logger)
        } catch {
            if error.code == .cancelled { throw CancellationError() }
            throw Failure(error)
        }
        logger.notice(
            "\(Self.startLine(settings, port: service.port))"
        )
        #if DEBUG
            logger.notice("this is a debug build, several times slower than a release one")
        #endif
        if let peers = settings.peerListener { logger.notice("members connect at \(peers.listen)") }
        if let endpoint = settings.metrics, let port = service.metricsPort {
            logger.notice("metrics at https://\(Self.place(endpoint, port))/metrics")
        }
        Systemd.reportStart(logger: logger)
        return service
    }

    /// The first log line: the node's address and its timeouts, which help when nodes do not find each other.
    static func startLine(_ settings: ProcessSettings, port: Int) -> String {
        let election = settings.node.electionTimeout
        return
            "node \(settings.node.id) of cluster \(settings.node.cluster) listens on \(place(settings.listen, port)); election timeout \(election.lowerBound.formatted) to \(election.upperBound.formatted), heartbeat \(settings.node.heartbeatInterval.formatted)"
            + (settings.node.environment.hasOwnTiming ? "" : ", until the cluster has derived its timers")
    }

    /// The address with the port that was actually bound, since the requested port may be 0.
    private static func place(_ endpoint: String, _ port: Int) -> String {
        (endpoint.lastIndex(of: ":").map { endpoint[..<$0] } ?? "") + ":\(port)"
    }
}
