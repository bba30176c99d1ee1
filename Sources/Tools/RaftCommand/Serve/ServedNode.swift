internal import Logging
internal import Raft
internal import RaftKeyValue
internal import RaftServer
internal import RaftStorage

/// `raft serve`. Unlike a program's node, it starts again within the process after damage.
enum ServedNode: ServedProcess {
    static let kind = NodeStart.Starter.server
    private static let maximumRebuildCount = 3

    static func run(_ values: SettingValues) async throws {
        let logger = LogSettings.start(values) { LoggingSystem.bootstrap { StandardErrorLog(label: $0) } }
        let plan = try ServePlan(kind, values)
        let process = ProgramProcess(plan, logger: logger)
        do {
            try await process.run { try await serveWithRestarts(plan.process, in: process) }
        } catch let error as RaftError {
            throw Failure(error)
        }
    }

    private static func serveWithRestarts(_ settings: ProcessSettings, in process: ProgramProcess) async throws {
        let maximumCount = maximumRebuildCount + (settings.rejoins ? settings.maximumRejoinCount : 0)
        var failures: [ContinuousClock.Instant] = []
        while true {
            let service = try await process.start { try await NodeService.start(settings, logger: process.logger) }
            guard let reason = await serve(service, in: process) else { return }
            failures = failures.filter { $0.duration(to: .now) < .seconds(3600) } + [.now]
            // The next start finds out whether files are damaged.
            let mayRejoin = settings.rejoins && [.corrupt, .storage].contains(reason.code)
            guard service.hasDamagedState || mayRejoin, !process.isStopping else {
                throw Failure(.refused, "node \(settings.node.id) stopped: \(reason.message)")
            }
            guard failures.count <= maximumCount else {
                throw Failure(
                    .refused,
                    "node \(settings.node.id) stopped: its state was damaged \(failures.count) times within an hour; replace its disk or its memory. \(reason.message)"
                )
            }
            process.logger.notice(
                "starting again, to \(service.hasDamagedState ? "rebuild the key-value state" : "check the data")")
        }
    }

    /// Returns when the node is closed: nil after a signal, or the error that has stopped it.
    private static func serve(_ service: NodeService, in process: ProgramProcess) async -> RaftError? {
        async let _ = ProgramCode.lockAfterStart(logger: process.logger)
        let (end, reporter) = AsyncStream.makeStream(of: Void.self)
        service.node.onEnd { reporter.finish() }
        await withTaskGroup(of: Void.self) { tasks in
            // Only a program's work can throw, and the server has none.
            tasks.addTask { try? await process.serve(served(service)) }
            tasks.addTask { for await _ in end {} }
            await tasks.next()
            tasks.cancelAll()
        }
        await service.stop()
        return await service.untilEnded()
    }

    private static func served(_ service: NodeService) -> ProgramProcess.Served {
        var served = ProgramProcess.Served {
            // The server has no work besides its node.
        } reload: { cause in
            service.reloadCertificates(cause)
            service.reopenTraces()
            service.reopenAuditLog()
        } untilReady: { timeout in
            try await service.node.describeLeader(within: timeout)
        }
        served.port = service.port
        served.metricsPort = service.metricsPort
        return served
    }
}
