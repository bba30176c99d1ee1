internal import RaftProtocol
internal import RaftRouting
internal import RaftTransport

/// Calls a cluster's state machine from a program that is no member, over mutual TLS. Any number of tasks can share it.
///
/// It finds the leader, and repeats calls through elections and lost connections. A command is applied at most once, however
/// often it is sent. The nodes decide what they accept: see `ClientRules`.
public final class ClusterClient<Machine: StateMachine>: Sendable {
    package let client: CallRouter
    let waits: WaitConnections
    let groupName: String?
    /// Nil if outputs cannot be sent.
    private let outputs: OutputCodec<Machine.Output>?
    package let tracer: (any CallTracer)?
    private var timeout: Duration { client.options.timeout }
    package var router: CallRouter { client.router(of: groupName) }

    /// Connects with the first call. Call ``close()`` in the end, or use ``withClusterClient(_:endpoints:tls:options:_:)``.
    ///
    /// - Parameters:
    ///   - endpoints: `host:port` of some members. While none of them answers, the client calls the members that it has learned.
    ///   - tls: a certificate of role `client`, or `client-read` for queries. Changed files are read again.
    ///   - options: timeouts, sessions and the choice of nodes.
    /// - Throws: `RaftError.Code.transport` for a certificate that cannot be used, `RaftError.Code.invalidConfiguration`
    ///   without endpoints.
    public convenience init(endpoints: [String], tls: TLSFiles, options: RaftClientOptions = .init()) throws(RaftError)
    {
        try CallRouter.check(endpoints: endpoints)
        self.init(checked: endpoints, tls: try TLSContext(tls), options: options)
    }

    package convenience init(checked endpoints: [String], tls: TLSContext, options: RaftClientOptions) {
        let routing = options.forCalls(to: Machine.self)
        self.init(
            tracer: options.tracer, connect: CallRouter.learning(endpoints: endpoints, tls: tls, options: routing))
    }

    package init(tracer: (any CallTracer)? = nil, connect: @escaping @Sendable () -> CallRouter) {
        self.tracer = tracer
        client = connect()
        waits = WaitConnections(connect: connect)
        groupName = nil
        outputs = OutputCodec<Machine.Output>.found
    }

    /// - Parameter outputs: saves the search for the codec.
    package init(_ other: ClusterClient<some StateMachine>, group: String, outputs: OutputCodec<Machine.Output>? = nil)
    {
        self.outputs = outputs ?? OutputCodec<Machine.Output>.found
        client = other.client
        waits = other.waits
        groupName = group
        tracer = other.tracer
    }

    /// Returns a client for one group, if the endpoints are hosts. It finds the group on any host, also after a move.
    ///
    /// All groups share this client's connections, and end with it. A group gets a session with its first command.
    ///
    /// Calls are fastest if the client reaches all hosts at their addresses in `hosts`.
    public func group(_ name: String) -> ClusterClient { ClusterClient(self, group: name, outputs: outputs) }

    /// Closes the client's sessions and connections. Pending calls fail.
    ///
    /// For the client of one group it is optional: it ends only that group's sessions, and a later call opens a new one.
    public func close() async {
        if let groupName {
            await client.close(group: groupName)
            return await waits.close(group: groupName)
        }
        await client.close()
        await waits.close()
    }

    /// Applies a command once, and returns its output: a `ReplicatedOutput`, `Void`, a `Codable` value or a `Result` of these.
    ///
    /// `key` is an idempotency key of 1 to 255 bytes. For the nodes' `Configuration.keyLifetime`, this caller's further writes
    /// with that key are not applied, and get the first one's output. So the call is safe to repeat after any error.
    ///
    /// - Throws: `RaftClientError.Code.outcomeUnknown` if no result arrived in time, but the command may be applied. After
    ///   any other error it had no effect. `RaftClientError.Code.refused` for any other type of output, or if the key was
    ///   used for another command.
    @discardableResult
    public func write(_ command: Machine.Command, key: String? = nil, timeout: Duration? = nil)
        async throws(RaftClientError)
        -> Machine.Output
    {
        try await written(command, key, timeout)
    }

    /// `write` for a state machine whose `apply` returns a `Result`. The compiler warns if it is ignored.
    public func write<Success, Failure>(_ command: Machine.Command, key: String? = nil, timeout: Duration? = nil)
        async throws(RaftClientError) -> Machine.Output where Machine.Output == Result<Success, Failure>
    {
        try await written(command, key, timeout)
    }

    /// Like `write`, and also returns the id of the entry that has applied the command. Pass its index to
    /// `ReadConsistency.atLeast(_:)` to read this write at any member, or use it as a fencing token.
    ///
    /// - Throws: the errors of `write`. A member before 0.9.0 applies the command but cannot name the entry; the code is then
    ///   `RaftClientError.Code.outcomeUnknown`.
    public func writeWithID(_ command: Machine.Command, key: String? = nil, timeout: Duration? = nil)
        async throws(RaftClientError)
        -> (output: Machine.Output, id: LogID)
    {
        guard let outputs else { throw Self.uncodableOutput }
        let span = tracer?.begin(ClientMethods.propose.name)
        var bytes: [UInt8] = []
        command.encode(into: &bytes)
        let result: (output: [UInt8], id: LogID)
        do throws(RaftClientError) {
            result = try await router.writeWithID(command: bytes, key: key, timeout: timeout, trace: span?.context)
        } catch {
            span?.end(failure: error.message)
            throw error.noted()
        }
        span?.end(failure: nil)
        return (try Self.output(in: result.output, outputs), result.id)
    }

    private func written(_ command: Machine.Command, _ key: String?, _ timeout: Duration?) async throws(RaftClientError)
        -> Machine.Output
    {
        guard let outputs else { throw Self.uncodableOutput }
        let span = tracer?.begin(ClientMethods.propose.name)
        var bytes: [UInt8] = []
        command.encode(into: &bytes)
        return try Self.output(in: try await write(encoded: bytes, key: key, in: span, timeout: timeout), outputs)
    }

    /// Ends the span, and returns the bytes of the output.
    package func write(encoded bytes: [UInt8], key: String? = nil, in span: (any CallSpan)?, timeout: Duration?)
        async throws(RaftClientError) -> [UInt8]
    {
        let output: [UInt8]
        do { output = try await router.write(command: bytes, key: key, timeout: timeout, trace: span?.context) } catch {
            span?.end(failure: error.message)
            throw error.noted()
        }
        span?.end(failure: nil)
        return output
    }

    private static var uncodableOutput: RaftClientError {
        RaftClientError(
            .refused,
            "the command was not sent, because its output \(Machine.Output.self) cannot be encoded; make it Codable")
    }

    private static func output(in bytes: [UInt8], _ codec: OutputCodec<Machine.Output>) throws(RaftClientError)
        -> Machine.Output
    {
        do { return try codec.decode(bytes[...]) } catch {
            throw RaftClientError(.outcomeUnknown, "the command was applied, but its output cannot be read: \(error)")
        }
    }

    /// Returns the answer to a query.
    public func query<Asked: Query>(
        _ query: Asked, _ consistency: ReadConsistency = .linearizable, timeout: Duration? = nil
    ) async throws(RaftClientError) -> Asked.Answer where Asked.Machine == Machine {
        let request = try Self.request(query, consistency)
        let span = tracer?.begin(request.name)
        let answer: [UInt8]
        do { answer = try await router.answer(to: request, timeout: timeout, trace: span?.context) } catch {
            span?.end(failure: error.message)
            throw error.noted()
        }
        span?.end(failure: nil)
        return try Self.answer(to: query, in: answer)
    }

    /// Waits until the answer to a query meets a condition. The node sends an answer only when it has changed.
    ///
    /// `timeout` is the longest time to wait. With nil the call also outlasts any time without a cluster.
    /// - Throws: `RaftClientError.Code.deadlineExceeded` after the timeout, or `RaftClientError.Code.unavailable` if no node
    ///   has answered at all; `RaftClientError.Code.cancelled`, or a refusal.
    @discardableResult
    public func until<Asked: Query>(
        _ query: Asked, _ consistency: ReadConsistency = .linearizable, within timeout: Duration? = nil,
        _ condition: (Asked.Answer) -> Bool
    ) async throws(RaftClientError) -> Observed<Asked.Answer> where Asked.Machine == Machine {
        let deadline = timeout.map { client.clock.now + $0.bounded }
        var last: AskResponse?
        while true {
            let next = try await change(of: Self.request(query, consistency), after: last, until: deadline)
            let answer = Observed(try Self.answer(to: query, in: next.answer), at: next.index)
            if condition(answer.value) { return answer }
            last = next
        }
    }

    /// The answer to a query, and then each one that differs from the one before. A slow reader gets only the newest.
    ///
    /// The stream continues at other nodes, never with an older state. It ends when its task is cancelled.
    public func changes<Asked: Query>(
        _ consistency: ReadConsistency = .linearizable, of query: Asked
    ) -> AsyncThrowingStream<Observed<Asked.Answer>, any Error> where Asked.Machine == Machine {
        let last = Locked<(response: AskResponse, value: Asked.Answer)?>(nil)
        return AsyncThrowingStream { [self] in
            do throws(RaftClientError) {
                while true {
                    let known = last.withLock { $0 }
                    let next = try await change(
                        of: Self.request(query, consistency), after: known?.response, until: nil)
                    let value = try Self.answer(to: query, in: next.answer)
                    last.withLock { $0 = (next, value) }
                    // A node of another release may see a change in a field that this client does not have.
                    if let known, known.value == value { continue }
                    return Observed(value, at: next.index)
                }
            } catch {
                guard error.code == .cancelled else { throw error }
                return nil
            }
        }
    }

    /// Returns the first answer that differs from `last`.
    package func change(
        of request: AskRequest, after last: AskResponse?, until deadline: Duration?
    ) async throws(RaftClientError) -> AskResponse {
        var request = request
        request.known = last?.answer ?? []
        if let last, ![.linearizable, .lease].contains(request.consistency) {
            request.consistency = .atLeast(last.index)
        }
        var failure = RaftClientError(.deadlineExceeded, "the answer was not the wanted one in time")
        while true {
            guard !Task.isCancelled else { throw RaftClientError(.cancelled, "the calling task was cancelled") }
            let longest = timeout + ClientMethods.longestPoll
            let left = deadline.map { $0 - client.clock.now } ?? longest
            guard left > .zero else { throw failure }
            do throws(RaftClientError) {
                let response = try await waits.ask(request, in: groupName, timeout: min(left, longest))
                guard !response.answer.isEmpty else { continue }
                guard response.answer == request.known || response.index == last?.index else { return response }
                // The query depends on more than the state.
                try? await client.clock.pause(min(left, .milliseconds(250)))
                if response.answer != request.known { return response }
            } catch {
                guard error.code == .unavailable, !client.isClosed else { throw error.noted() }
                if last == nil { failure = error }
            }
        }
    }

    private static func request<Asked: Query>(_ query: Asked, _ consistency: ReadConsistency) throws(RaftClientError)
        -> AskRequest
    {
        do {
            return AskRequest(name: Asked.queryName, query: try CodedValue.message(query), consistency: consistency)
        } catch {
            throw RaftClientError(.refused, "the query cannot be encoded: \(error)")
        }
    }

    private static func answer<Asked: Query>(to _: Asked, in bytes: [UInt8]) throws(RaftClientError) -> Asked.Answer {
        do { return try CodedValue.message(Asked.Answer.self, from: bytes, isStrict: false) } catch {
            throw RaftClientError(.refused, "the answer to \(Asked.queryName) cannot be read: \(error)")
        }
    }
}

/// Calls a cluster for as long as `body` takes, and closes the client.
///
/// The parameters and errors are those of ``ClusterClient/init(endpoints:tls:options:)``.
public func withClusterClient<Machine: StateMachine, Value>(
    _: Machine.Type, endpoints: [String], tls: TLSFiles, options: RaftClientOptions = .init(),
    _ body: (ClusterClient<Machine>) async throws -> Value
) async throws -> Value {
    let client = try ClusterClient<Machine>(endpoints: endpoints, tls: tls, options: options)
    return try await withClosing(client, body) { await client.close() }
}
