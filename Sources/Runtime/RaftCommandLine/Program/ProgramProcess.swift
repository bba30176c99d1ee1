package import Logging
internal import Raft
package import RaftProcess
internal import RaftRouting
internal import RaftStorage
internal import RaftTransport

/// The life of a `serve` command, for the key-value server, a program's node and a host: its log, its signals, and the
/// program's own work.
///
/// ``run(_:)`` handles the signals around everything. Within it the owner starts its node or host, calls ``serve(_:)``
/// until a signal asks it to stop, and then stops it. If its node fails, the owner may cancel that call and start again.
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
        /// The ports that were bound, for settings that name port 0.
        package var port: Int?
        package var metricsPort: Int?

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

    /// What signals have asked for. It outlasts each start of the node.
    private struct Requests {
        var isStopping = false
        var needsReload = false
        /// Wakes the one task that waits for requests.
        var waiter: AsyncStream<Void>.Continuation?
    }

    package let logger: Logger
    private let settings: ProcessSettings
    private let signals: Signals
    private let requests = Locked(Requests())
    /// The work that was cancelled: by a signal, or because its node or host has ended.
    private let cancelledWork = AsyncStream.makeStream(of: Served.self)
    private let hasWorkEnded = Locked(false)

    /// Whether a signal has asked the process to stop.
    package var isStopping: Bool { requests.withLock { $0.isStopping } }

    private var noun: String { settings.kind == .host ? "host" : "node" }

    /// Begins to catch signals.
    package init(_ plan: ServePlan, logger: Logger) {
        settings = plan.process
        signals = Signals([.terminate, .interrupt, .hangUp], endOfInput: plan.stopsAtEndOfInput)
        self.logger = logger
        for warning in SettingValues.misspelled(Console.variableNames, for: settings.kind, program: programName) {
            logger.warning("\(warning)")
        }
        if let warning = FileOwner.warning(serving: settings.directory) { logger.warning("\(warning)") }
    }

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
                await untilStop()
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
        reportStart(of: served)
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
                tasks.addTask { await reportReadiness(of: served) }
                tasks.addTask {
                    await untilStop(reloading: served)
                    served.beginStop()
                    throw Stop()
                }
            }
        } catch is Stop {}
    }

    private func handleSignals() async {
        for await signal in signals.events {
            if signal == .hangUp {
                requests.withLock { $0.needsReload = true }
            } else {
                logger.notice("stopping: \(signal)")
                signals.leaveIfRepeated()
                requests.withLock { $0.isStopping = true }
            }
            requests.withLock { $0.waiter }?.yield()
        }
    }

    /// Returns at a signal to stop, or when the task is cancelled. A SIGHUP waits until there is something to reload.
    private func untilStop(reloading served: Served? = nil) async {
        let (wakeUps, waiter) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        requests.withLock { $0.waiter = waiter }
        // For the signals that came earlier.
        waiter.yield()
        for await _ in wakeUps {
            if isStopping { return }
            guard let served else { continue }
            let needsReload = requests.withLock { exchange(&$0.needsReload, with: false) }
            if needsReload { served.reload("SIGHUP") }
        }
    }

    private func reportStart(of served: Served) {
        logger.notice("\(Self.startLine(settings, port: served.port))")
        #if DEBUG
            logger.notice("this is a debug build, several times slower than a release one")
        #endif
        if let peers = settings.peerListener { logger.notice("members connect at \(peers.listen)") }
        if let endpoint = settings.metrics {
            logger.notice("metrics at https://\(Self.address(endpoint, boundTo: served.metricsPort))/metrics")
        }
        Systemd.reportStart(logger: logger)
    }

    /// The first log line: the address and a node's timeouts, which help when nodes do not find each other.
    package static func startLine(_ settings: ProcessSettings, port: Int?) -> String {
        let node = settings.node
        let place = "\(node.id) of cluster \(node.cluster) listens on \(address(settings.listen, boundTo: port))"
        guard settings.kind != .host else { return "host \(place)" }
        let election = "\(node.electionTimeout.lowerBound.formatted) to \(node.electionTimeout.upperBound.formatted)"
        let isDerived = !node.environment.hasOwnTiming && node.timingBounds != nil
        return "node \(place); election timeout \(election), heartbeat \(node.heartbeatInterval.formatted)"
            + (isDerived ? ", until the cluster has derived its timers" : "")
    }

    private static func address(_ endpoint: String, boundTo port: Int?) -> String {
        guard let port, let colon = endpoint.lastIndex(of: ":") else { return endpoint }
        return "\(endpoint[..<colon]):\(port)"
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
