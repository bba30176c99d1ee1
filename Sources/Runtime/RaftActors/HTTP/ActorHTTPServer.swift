/// Makes the calls of a host's HTTP clients, as a client of the hosts with each caller's identity.
///
/// So a call finds its leader, joins a batch and is repeated in a session like any other, and the host that serves it applies
/// the same rules. Each call is a task on the threads that decode the calls of other clients.
final class ActorHTTPServer: ActorHTTPService.Server {
    private struct State {
        var hasEnded = false
        /// Streams do not count.
        var openCallCount = 0
        var streams: [ObjectIdentifier: HTTPCall] = [:]
    }

    private let table: JSONCallTable
    private let readers: MessageReaders?
    private let isTracing: Bool
    private let audit: AuditLog
    private let makeLoop: @Sendable () -> any Loop
    private let routers: CallerRouters
    private let waits: WaitConnections
    private let traps: @Sendable (_ group: String) -> ReplicaTraps?
    /// A connection has one call at a time, which limits this queue.
    private let calls = AsyncStream.makeStream(of: HTTPCall.self)
    private let state = Locked(State())

    /// Call it before the host starts. Calls wait for ``run()``.
    /// Nil for a host without listeners.
    init?<Node>(_ server: GroupServer<Node>, _ table: JSONCallTable) {
        guard let shared = server.resources.shared else { return nil }
        let template = server.host.template
        let connect = server.routers(over: HostMethods.relay)
        self.table = table
        readers = server.messageReaders
        isTracing = template.tracer != nil
        audit = shared.audit
        makeLoop = server.resources.makeClientLoop
        routers = CallerRouters(sharing: connect())
        waits = WaitConnections(connect: connect)
        traps = { [replicas = server.replicas, files = shared.preparation] group in
            if let replica = replicas[group] { return replica.traps }
            return template.environment.traps.map {
                ReplicaTraps($0, withoutReplicaOf: "\(template.cluster)/\(group)", on: files)
            }
        }
        shared.serveHTTP(to: HTTPCall.method.roles) { [self, monitor = server.callMonitor, health = shared.health] in
            ActorHTTPService(
                server: self, table: table, connection: $0, executor: makeExecutor(), monitor: monitor, health: health,
                readers: readers)
        }
    }

    func makeExecutor() -> any TaskExecutor { LoopTaskExecutor(makeLoop()) }

    var hasEnded: Bool { state.withLock { $0.hasEnded } }

    func recordRefusal(of caller: Principal, _ reason: String) { audit.recordRefusal(of: caller, reason) }

    func take(_ call: HTTPCall) {
        if call.stream != nil { state.withLock { $0.streams[ObjectIdentifier(call)] = call } }
        guard case .terminated = calls.continuation.yield(call) else { return }
        call.fail(.stopping)
        forget(call)
    }

    private func forget(_ call: HTTPCall) { state.withLock { $0.streams[ObjectIdentifier(call)] = nil } }

    // MARK: Lifetime

    /// Returns after ``stop()``, or when the task is cancelled.
    func run() async {
        // Large bodies are decoded one at a time. That limits their memory, and leaves a thread for other calls.
        let large = makeExecutor()
        await withDiscardingTaskGroup { tasks in
            tasks.addTask { await self.routers.run() }
            for await call in calls.stream {
                if call.stream == nil { state.withLock { $0.openCallCount += 1 } }
                tasks.addTask(executorPreference: call.hasLargeBody ? large : call.executor) { await self.serve(call) }
            }
            // Open calls get a second, so that a planned stop leaves no outcome unknown.
            for _ in 0..<100 where state.withLock({ $0.openCallCount > 0 }) {
                try? await Task.sleep(for: .milliseconds(10))
            }
            tasks.cancelAll()
        }
        await routers.close()
        await waits.close()
    }

    /// Refuses further calls, and ends the streams.
    func stop() {
        calls.continuation.finish()
        // This comes first, because a connection that sees `hasEnded` closes its stream without an error event.
        for call in state.withLock({ $0.streams }).values { call.fail(.stopping) }
        state.withLock { $0.hasEnded = true }
    }

    // MARK: Calls

    private func serve(_ call: HTTPCall) async {
        guard let stream = call.stream else {
            do { try await answer(call) } catch { fail(call, error) }
            return state.withLock { $0.openCallCount -= 1 }
        }
        defer { forget(call) }
        guard let connections = waits.take() else { return call.fail(.stopping) }
        await withDiscardingTaskGroup { tasks in
            tasks.addTask {
                // The type of the machine does not matter for encoded queries.
                let client = ClusterClient<WitnessMachine> { connections.makeRouter(for: call.caller) }
                do { try await self.sendChanges(to: call, from: client) } catch { self.fail(call, error) }
                await client.close()
            }
            await stream.untilEnded()
            if Task.isCancelled { call.fail(.stopping) } else { call.end(.cancelled) }
            tasks.cancelAll()
        }
        for spare in waits.giveBack(connections) { await spare.close() }
    }

    private func answer(_ call: HTTPCall) async throws {
        let request = call.request
        let group = table.group(of: request)
        let traps = traps(group)
        let bytes = try call.encode(traps)
        let router = routers.router(for: call.caller).router(of: group)
        // A traced call joins no batch.
        let trace = isTracing && request.trace?.isSampled == true ? request.trace : nil
        let result: [UInt8]
        if request.call.isQuery {
            result = try await router.answer(to: AskRequest(request, bytes), timeout: request.timeout, trace: trace)
        } else {
            result = try await router.write(command: bytes, timeout: request.timeout, trace: trace)
        }
        call.succeed(try call.json(of: result, traps))
    }

    /// Ends only with an error.
    private func sendChanges(to call: HTTPCall, from hosts: ClusterClient<WitnessMachine>) async throws {
        let group = table.group(of: call.request)
        let query = AskRequest(call.request, try call.encode(traps(group)))
        let client = hosts.group(group)
        var last: AskResponse?
        while true {
            let deadline = client.client.clock.now + (last == nil ? call.request.timeout : EventStream.longestSilence)
            do {
                let next = try await client.change(of: query, after: last, until: deadline)
                last = next
                await call.send(event: "data: \(try call.json(of: next.answer, traps(group)))\n\n")
            } catch let error as RaftClientError where error.code == .deadlineExceeded && last != nil {
                // A client must be able to tell an unchanged answer from a host that is cut off.
                _ = try await client.router.ask(query, timeout: call.request.timeout)
                await call.send(event: ":\n\n")
            }
        }
    }

    private func fail(_ call: HTTPCall, _ error: any Error) {
        var failure = HTTPFailure(error)
        if failure.reason == .invalidJSON, !call.request.call.isQuery {
            failure.undecodable = ReleaseOutline.subject(ofMessage: call.request.call.name, to: call.request.call.kind)
            failure = failure.considering(readers)
        }
        // The host that has refused records it too, but knows neither the caller's address nor its certificate.
        if failure.reason == .notAuthorized {
            recordRefusal(of: call.caller, "may not call over HTTP: \(call.request.subject.text)")
        }
        call.fail(Task.isCancelled && failure.reason == .unavailable ? .stopping : failure)
    }
}

extension AskRequest {
    fileprivate init(_ request: ActorRequest, _ query: [UInt8]) {
        self.init(name: request.call.fullName, query: query, consistency: .linearizable)
    }
}
