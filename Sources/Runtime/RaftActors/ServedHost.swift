internal import RaftCommandLine
internal import RaftStorage

/// A program's `serve` command.
enum ServedHost<Program: ActorProgram>: ServedProcess {
    static var kind: NodeStart.Starter { .host }
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "serve", abstract: "Run one host until SIGTERM or SIGINT.",
            discussion: """
                Each setting can be given as a flag or as the environment variable in brackets; the flag has precedence. An \
                empty data directory needs --bootstrap or --join.

                Certificates are reloaded when their files change, and on SIGHUP. SIGHUP also opens the file of --audit again.
                """)
    }

    static func run(_ values: SettingValues) async throws {
        let plan = try ServePlan(values, defaults: Program.configure, version: Program.version)
        let devFile = Console.environment(DevRecorder.variable)
        var process = plan.process
        process.node.environment.rehearsesRecentEntries = devFile == nil
        let settings = process
        let node = settings.node
        let signals = Signals([.terminate, .interrupt, .hangUp], endOfInput: plan.stopsAtEndOfInput)
        let logger = plan.log.start(Program.bootstrapLogging)
        for warning in SettingValues.misspelled(Console.variableNames, for: kind, program: programName) {
            logger.warning("\(warning)")
        }
        // A version of another type cannot be told from none, because Swift silently uses the default for both.
        if Program.version == 0, devFile == nil {
            logger.warning(
                "this release of \(Program.self) has version 0. `static let version = 2` is an Int, and is ignored; write `static let version: UInt32 = 2`"
            )
        }
        let recorder = try devFile.map { try DevRecorder(host: node.id, path: $0, logger: logger) }
        let observer: @Sendable (String) -> (any ActorObserver)? = { recorder?.observer(of: $0) }
        let (untilStop, stop) = AsyncStream.makeStream(of: Void.self)
        let (hangUps, hangUp) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        try await withThrowingTaskGroup(of: Void.self) { tasks in
            // This outlives the host, so that a second signal ends a start or a stop that hangs.
            tasks.addTask {
                for await signal in signals.events {
                    if signal == .hangUp {
                        hangUp.yield()
                    } else {
                        logger.notice("stopping: \(signal)")
                        signals.leaveIfRepeated()
                        stop.finish()
                    }
                }
            }
            defer { tasks.cancelAll() }
            try await withActorHost(
                Program.self, settings, plan.host, on: TLSPlatform(), logger: logger, observer: observer
            ) { host in
                logger.notice("host \(node.id) of cluster \(node.cluster) listens on \(settings.listen)")
                do throws(Failure) { try Systemd.reportStart() } catch { logger.warning("\(error.message)") }
                do { try await Self.serve(host, until: untilStop, hangUps: hangUps, logger) } catch is Stop {}
            }
        }
        logger.notice("stopped")
    }

    private static func serve(
        _ host: ActorHost<Program>, until stop: AsyncStream<Void>, hangUps: AsyncStream<Void>, _ logger: Logger
    ) async throws {
        try await withThrowingDiscardingTaskGroup { tasks in
            tasks.addTask {
                do { try await Program.run(on: host) } catch {
                    // Every host would meet the same refusal at every start, and none would be left to end it.
                    if let reason = (error as? RaftClientError)?.reason, reason == .held || reason == .noMemory {
                        return logger.error("run(on:) has ended until the next start, and the host serves on: \(error)")
                    }
                    guard Task.isCancelled else {
                        throw Failure(.refused, "host \(host.id) stopped, because run(on:) has thrown: \(error)")
                    }
                    if !(error is CancellationError) { logger.notice("run(on:) ended with: \(error)") }
                }
            }
            tasks.addTask { for await _ in hangUps { host.application.raft.reload("SIGHUP") } }
            tasks.addTask { await reportReadiness(of: host, logger) }
            tasks.addTask {
                for await _ in stop {}
                // When `run(on:)` is cancelled, it may close what the handlers use. Their failures then must not count.
                host.application.endEffects()
                throw Stop()
            }
        }
    }

    private static func reportReadiness(of host: ActorHost<Program>, _ logger: Logger) async {
        while true {
            do {
                try await host.untilReady(within: .seconds(30))
                return logger.notice("ready: every group has a leader")
            } catch {
                guard error.code == .deadlineExceeded, !Task.isCancelled else { return }
                logger.warning("not ready: \(error.message)")
            }
        }
    }
}

extension ServePlan {
    /// - Parameter version: that of the service, whatever the defaults say.
    init(_ values: SettingValues, defaults: (inout HostOptions, inout Configuration) -> Void, version: UInt32)
        throws(Failure)
    {
        try self.init(.host, values) { plan in
            var options = HostOptions()
            plan.process.node.replacesOutvotedState = true
            defaults(&options, &plan.process.node)
            plan.process.adopt(options)
            plan.process.changesProcess = options.changesProcess
            (plan.host, plan.process.acceptsUnlistedHosts) = (options.configuration, options.acceptsUnlistedHosts)
            (plan.process.rejoins, plan.process.endsAfterHang) = (options.rejoins, true)
            plan.process.node.applicationVersion = version
        }
    }
}

/// Ends the tasks of a host after a signal.
private struct Stop: Error {}
