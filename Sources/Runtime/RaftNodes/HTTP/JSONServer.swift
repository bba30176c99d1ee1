internal import RaftProcess
internal import RaftProtocol
internal import RaftRouting
internal import RaftTransport

/// Makes the calls of HTTP clients, as a client of the cluster with each caller's identity.
///
/// So a call finds its leader and is repeated in a session like any other, and the replica that serves it applies the same
/// rules. Each call is a task on the loops of the ``JSONBackend``.
package final class JSONServer: JSONService.Server {
    private struct State {
        var hasEnded = false
        /// Streams do not count.
        var openCallCount = 0
        var streams: [ObjectIdentifier: HTTPCall] = [:]
    }

    private let table: any JSONCallTable
    private let backend: any JSONBackend
    private let readers: MessageReaders?
    private let isTracing: Bool
    private let audit: AuditLog
    private let routers: CallerRouters
    /// A connection has one call at a time, which limits this queue.
    private let calls = AsyncStream.makeStream(of: HTTPCall.self)
    private let state = Locked(State())

    /// Call it before the node or host starts. Calls wait for ``serve(during:)``.
    package init(
        _ table: any JSONCallTable, _ backend: any JSONBackend, _ shared: SharedServices, monitor: CallMonitor?,
        readers: MessageReaders? = nil
    ) {
        self.table = table
        self.backend = backend
        self.readers = readers
        isTracing = shared.settings.node.tracer != nil
        audit = shared.audit
        routers = CallerRouters(backend)
        shared.serveHTTP(to: ClientMethods.ask.roles) { [self, health = shared.health] in
            JSONService(
                server: self, table: table, connection: $0, executor: makeExecutor(), monitor: monitor, health: health,
                readers: readers)
        }
    }

    private func makeExecutor(forLargeBodies: Bool = false) -> any TaskExecutor {
        LoopTaskExecutor(backend.makeLoop(forLargeBodies: forLargeBodies))
    }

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

    /// Serves calls for as long as `body` takes.
    package func serve<Value>(during body: () async throws -> Value) async throws -> Value {
        try await withThrowingDiscardingTaskGroup { tasks in
            tasks.addTask(executorPreference: makeExecutor()) { await self.run() }
            defer { stop() }
            return try await body()
        }
    }

    /// Returns after ``stop()``, or when the task is cancelled.
    private func run() async {
        // Large bodies are decoded one at a time. That limits their memory, and leaves a thread for other calls.
        var large: (any TaskExecutor)?
        await withDiscardingTaskGroup { tasks in
            tasks.addTask { await self.routers.run() }
            for await call in calls.stream {
                if call.stream == nil { state.withLock { $0.openCallCount += 1 } }
                if call.hasLargeBody, large == nil { large = makeExecutor(forLargeBodies: true) }
                tasks.addTask(executorPreference: call.hasLargeBody ? large : call.executor) { await self.serve(call) }
            }
            // Open calls get a second, so that a planned stop leaves no outcome unknown.
            for _ in 0..<100 where state.withLock({ $0.openCallCount > 0 }) {
                try? await Task.sleep(for: .milliseconds(10))
            }
            tasks.cancelAll()
        }
        await routers.close()
        await backend.close()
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
        let wasOpen = await backend.withConnectionsForWaits(of: call.caller) { connect in
            await withDiscardingTaskGroup { tasks in
                tasks.addTask {
                    // The type of the machine does not matter for encoded queries.
                    let client = ClusterClient<WitnessMachine>(connect: connect)
                    do {
                        if call.request.followsEvents {
                            try await self.sendEvents(to: call, from: client.router)
                        } else {
                            try await self.sendChanges(to: call, from: client)
                        }
                    } catch {
                        self.fail(call, error)
                    }
                    await client.close()
                }
                await stream.untilEnded()
                if Task.isCancelled { call.fail(.stopping) } else { call.end(.cancelled) }
                tasks.cancelAll()
            }
        }
        if !wasOpen { call.fail(.stopping) }
    }

    private func answer(_ call: HTTPCall) async throws {
        let request = call.request
        let group = table.group(of: request)
        let traps = backend.traps(of: group)
        let bytes = try call.encode(traps)
        let router = routers.router(for: call.caller).router(of: group)
        // A traced call joins no batch.
        let trace = isTracing && request.trace?.isSampled == true ? request.trace : nil
        let result: [UInt8]
        if request.call.isQuery {
            result = try await router.answer(to: AskRequest(request, bytes), timeout: request.timeout, trace: trace)
        } else {
            // A message to an actor has its key inside.
            let key = group == nil ? request.key : nil
            result = try await router.write(command: bytes, key: key, timeout: request.timeout, trace: trace)
        }
        call.succeed(try call.json(of: result, traps))
    }

    /// Ends only with an error.
    private func sendChanges(to call: HTTPCall, from cluster: ClusterClient<WitnessMachine>) async throws {
        let group = table.group(of: call.request)
        let query = AskRequest(call.request, try call.encode(backend.traps(of: group)))
        let client = group.map(cluster.group) ?? cluster
        var last: AskResponse?
        while true {
            let deadline = client.client.clock.now + (last == nil ? call.request.timeout : EventStream.longestSilence)
            do {
                let next = try await client.change(of: query, after: last, until: deadline)
                last = next
                await call.send(event: "data: \(try call.json(of: next.answer, backend.traps(of: group)))\n\n")
            } catch let error as RaftClientError where error.code == .deadlineExceeded && last != nil {
                // A client must be able to tell an unchanged answer from a process that is cut off.
                _ = try await client.router.ask(query, timeout: call.request.timeout)
                await call.send(event: ":\n\n")
            }
        }
    }

    /// Ends only with an error. It asks for a page when the socket has taken the last one, so a stalled reader costs one page.
    private func sendEvents(to call: HTTPCall, from router: CallRouter) async throws {
        var request = AskRequest(eventsAfter: call.request.position, waits: false, isLinearizable: true)
        while true {
            let answer = try await router.ask(request, timeout: call.request.timeout + ClientMethods.longestPoll).answer
            guard let page = try backend.eventFeed?.json(of: EncodedEventPage(decoding: answer)) else {
                throw HTTPFailure(.unknownPath, "this program has no events")
            }
            var text = zip(page.positions, page.events).map { "id: \($0)\ndata: \($1)\n\n" }.joined()
            // This passes hidden events, and shows that the stream is alive.
            if page.positions.last != page.position { text += "id: \(page.position)\n\n" }
            await call.send(event: text)
            request = AskRequest(eventsAfter: page.position, waits: true, isLinearizable: page.events.isEmpty)
        }
    }

    private func fail(_ call: HTTPCall, _ error: any Error) {
        var failure = HTTPFailure(error)
        if failure.reason == .invalidJSON, let labels = call.request.call.labels, !labels.isQuery {
            failure.undecodable = ReleaseOutline.subject(ofMessage: labels.name, to: labels.kind)
            failure = failure.considering(readers)
        }
        // The replica that has refused records it too, but does not know the caller's address.
        if failure.reason == .notAuthorized {
            recordRefusal(of: call.caller, "may not call over HTTP: \(call.subject.text)")
        }
        call.fail(Task.isCancelled && failure.reason == .unavailable ? .stopping : failure)
    }
}

extension AskRequest {
    fileprivate init(_ request: JSONRequest, _ query: [UInt8]) {
        self.init(name: request.call.name, query: query, consistency: .linearizable)
    }
}
