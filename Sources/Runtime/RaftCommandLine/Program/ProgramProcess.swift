package import Logging
internal import Raft
internal import RaftProcess
internal import RaftRouting
internal import RaftStorage

/// The life of a program's `serve` command, for a single node and for a host: its log, its signals, and the program's own
/// work.
///
/// ``run(_:)`` handles the signals around everything. Within it the owner starts its node or host, calls ``serve(_:)``
/// until a signal asks it to stop, and then stops it.
package struct ProgramProcess: Sendable {
    /// A node or host that has started.
    package struct Served: Sendable {
        /// The program's `run(on:)`.
        let work: @Sendable () async throws -> Void
        let reload: @Sendable (_ cause: String) -> Void
        /// Returns the line for the log. Throws `deadlineExceeded` if it is not ready in time.
        let untilReady: @Sendable (Duration) async throws -> String
        /// Called before `work` is cancelled.
        let beginStop: @Sendable () -> Void
        /// Called if `work` ignores that.
        let onOverdue: @Sendable () -> Void

        package init(
            work: @escaping @Sendable () async throws -> Void, reload: @escaping @Sendable (_ cause: String) -> Void,
            untilReady: @escaping @Sendable (Duration) async throws -> String,
            beginStop: @escaping @Sendable () -> Void = {}, onOverdue: @escaping @Sendable () -> Void = {}
        ) {
            self.work = work
            self.reload = reload
            self.untilReady = untilReady
            self.beginStop = beginStop
            self.onOverdue = onOverdue
        }
    }

    /// Ends the tasks of the process after a signal.
    private struct Stop: Error {}

    package let logger: Logger
    private let settings: ProcessSettings
    private let signals: Signals
    // A signal to stop finishes both. They are two, because a stream also ends when its reader is cancelled.
    private let stopOfStart = AsyncStream.makeStream(of: Void.self)
    private let stop = AsyncStream.makeStream(of: Void.self)
    /// The work that was cancelled: by a signal, or because its node or host has ended.
    private let cancelledWork = AsyncStream.makeStream(of: Served.self)
    private let hasWorkEnded = Locked(false)
    private let hangUps = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))

    private var noun: String { settings.kind == .host ? "host" : "node" }

    /// Begins to catch signals, and to log.
    package init(_ plan: ServePlan, bootstrapLogging: () -> Void) {
        settings = plan.process
        signals = Signals([.terminate, .interrupt, .hangUp], endOfInput: plan.stopsAtEndOfInput)
        logger = plan.log.start(bootstrapLogging)
        for warning in SettingValues.misspelled(Console.variableNames, for: settings.kind, program: programName) {
            logger.warning("\(warning)")
        }
    }

    /// The help of a `serve` command.
    package static let help = """
        Each setting can be given as a flag or as the environment variable in brackets; the flag has precedence. An empty \
        data directory needs --bootstrap or --join.

        Certificates are reloaded when their files change, and on SIGHUP. SIGHUP also opens the file of --audit again.
        """

    package func run(_ body: () async throws -> Void) async throws {
        try await withThrowingTaskGroup(of: Void.self) { tasks in
            // This outlives `body`, so that a second signal ends a start or a stop that hangs.
            tasks.addTask { await handleSignals() }
            tasks.addTask { for await served in cancelledWork.stream { await reportOverdueWork(of: served) } }
            defer { tasks.cancelAll() }
            do { try await body() } catch is Stop {}
        }
        logger.notice("stopped")
    }

    /// Runs a start that may wait for the other members, and cancels it at a signal to stop.
    package func start<Value: Sendable>(_ open: @escaping @Sendable () async throws -> Value) async throws -> Value {
        try await withThrowingTaskGroup(of: Value?.self) { tasks in
            tasks.addTask {
                do { return try await open() } catch let error as RaftError where error.code == .cancelled {
                    return nil
                }
            }
            tasks.addTask {
                for await _ in stopOfStart.stream {}
                return nil
            }
            for try await value in tasks {
                tasks.cancelAll()
                if let value { return value }
            }
            throw Stop()
        }
    }

    /// Reports the start, and runs the program's work. Returns after a signal to stop, once that work has ended.
    package func serve(_ served: Served) async throws {
        logger.notice("\(noun) \(settings.node.id) of cluster \(settings.node.cluster) listens on \(settings.listen)")
        Systemd.reportStart(logger: logger)
        do {
            try await withThrowingDiscardingTaskGroup { tasks in
                tasks.addTask {
                    defer { hasWorkEnded.withLock { $0 = true } }
                    try await withTaskCancellationHandler {
                        try await work(served)
                    } onCancel: {
                        cancelledWork.continuation.yield(served)
                    }
                }
                tasks.addTask { for await _ in hangUps.stream { served.reload("SIGHUP") } }
                tasks.addTask { await reportReadiness(of: served) }
                tasks.addTask {
                    for await _ in stop.stream {}
                    served.beginStop()
                    throw Stop()
                }
            }
        } catch is Stop {}
    }

    private func handleSignals() async {
        for await signal in signals.events {
            guard signal != .hangUp else {
                hangUps.continuation.yield()
                continue
            }
            logger.notice("stopping: \(signal)")
            signals.leaveIfRepeated()
            stopOfStart.continuation.finish()
            stop.continuation.finish()
        }
    }

    private func work(_ served: Served) async throws {
        do { try await workUntilSupported(served) } catch {
            // Every member would meet the same refusal at every start, and none would be left to end it.
            let reason = (error as? RaftClientError)?.reason
            if reason == .held || reason == .noMemory || (error as? RaftError)?.isHeld == true {
                return logger.error("run(on:) has ended until the next start, and the \(noun) serves on: \(error)")
            }
            guard Task.isCancelled else {
                throw Failure(.refused, "\(noun) \(settings.node.id) stopped, because run(on:) has thrown: \(error)")
            }
            let isCancellation = error is CancellationError || (error as? RaftError)?.code == .cancelled
            if !isCancellation { logger.notice("run(on:) ended with: \(error)") }
        }
    }

    /// Repeats the work while it needs a release that not all members run. An exit would keep the rollout from ever ending.
    private func workUntilSupported(_ served: Served) async throws {
        var pause = Duration.seconds(1)
        while true {
            do { return try await served.work() } catch {
                guard (error as? any CallFailure)?.needsUpgrade == true else { throw error }
                logger.warning("run(on:) waits for the rollout, and begins again in \(pause): \(error)")
            }
            try await Task.sleep(for: pause)
            pause = min(pause * 2, .seconds(10))
        }
    }

    private func reportOverdueWork(of served: Served) async {
        guard (try? await Task.sleep(for: .seconds(5))) != nil, !hasWorkEnded.withLock({ $0 }) else { return }
        logger.warning(
            "run(on:) has not ended 5 s after it was cancelled, and the process waits for it; let it end when its task is cancelled, which `try?` may hide"
        )
        served.onOverdue()
    }

    private func reportReadiness(of served: Served) async {
        while true {
            do {
                let state = try await served.untilReady(.seconds(30))
                return logger.notice("ready: \(state)")
            } catch {
                guard let error = error as? RaftError, error.code == .deadlineExceeded, !Task.isCancelled else {
                    return
                }
                logger.warning("not ready: \(error.message)")
            }
        }
    }
}
