internal import ArgumentParser
internal import RaftCommandLine

struct ServeCommand<Program: ActorProgram>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "serve", abstract: "Run one host until SIGTERM or SIGINT.",
            discussion: """
                Each setting can be given as a flag or as the environment variable in brackets; the flag has precedence. An \
                empty data directory needs --bootstrap or --join.

                Certificates are reloaded when their files change, and on SIGHUP. SIGHUP also opens the file of --audit again.
                """)
    }

    @OptionGroup var flags: HostFlags

    func run() async throws {
        let signals = Signals([.terminate, .interrupt, .hangUp], endOfInput: flags.stopOnEOF)
        let plan = try HostPlan(flags, ServeValues(environment: Console.environment), defaults: Program.configure)
        Program.bootstrapLogging()
        let logger = Logger(label: "raft")
        for warning in HostFlags.misspelled(Console.variableNames, program: programName) {
            logger.warning("\(warning)")
        }
        try plan.checkFiles()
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
                Program.self, id: plan.id, directory: plan.data, listen: plan.listen, tls: plan.tls, hosts: plan.hosts,
                bootstrap: plan.bootstraps, options: plan.options, maximumConcurrentEffects: plan.maximumEffectCount,
                effectTimeout: plan.effectTimeout, configure: plan.configure, logger: logger
            ) { host in
                logger.notice("host \(plan.id) of cluster \(plan.cluster) listens on \(plan.listen)")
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

/// Ends the tasks of a host after a signal.
private struct Stop: Error {}
