internal import RaftProtocol
internal import RaftRouting
internal import RaftTransport

/// Calls a cluster's state machine from a program that is no member, over mutual TLS. Any number of tasks can share it.
///
/// It finds the leader, and repeats calls through elections and lost connections. A command is applied at most once, however
/// often it is sent. The nodes decide what they accept: see ``ClientRules``.
public final class ClusterClient<Machine: StateMachine>: Sendable {
    /// The settings of a client.
    public struct Options: Sendable {
        /// The default timeout of a call, including repetitions.
        public var timeout: Duration = .seconds(10)
        /// Whether commands are sent in sessions. Without them, a command whose result is lost cannot be repeated. Turn it
        /// off for a state machine without `StateMachine.sessions`.
        public var usesSessions = true
        /// Whether queries go to all endpoints in turn, instead of the leader or the nearest node.
        public var spreadsReads = false
        /// Begins a span for each command and each `read`; nil for none. Nodes with a tracer continue the trace.
        public var tracer: (any CallTracer)?
        public init() {}

        package var ofRouter: RaftClientOptions {
            var all = RaftClientOptions()
            all.timeout = timeout
            all.usesSessions = usesSessions
            all.spreadsReads = spreadsReads
            all.reloadsCertificates = true
            all.keepsAttemptsOpen = true
            return all
        }
    }

    package let client: CallRouter
    private let waits: WaitConnections
    private let groupName: String?
    package let tracer: (any CallTracer)?
    private var timeout: Duration { client.options.timeout }
    package var router: CallRouter { client.router(of: groupName) }

    /// Connects with the first call. Call ``close()`` in the end, or use ``withClusterClient(_:endpoints:tls:options:_:)``.
    ///
    /// - Parameters:
    ///   - endpoints: `host:port` of some members; any one of them is enough.
    ///   - tls: a certificate of role `client`, or `client-read` for queries. Changed files are read again.
    ///   - options: timeouts, sessions and the choice of nodes.
    /// - Throws: `RaftError.Code.transport` for a certificate that cannot be used, `RaftError.Code.invalidConfiguration`
    ///   without endpoints.
    public convenience init(endpoints: [String], tls: TLSFiles, options: Options = Options()) throws(RaftError) {
        try CallRouter.check(endpoints: endpoints)
        self.init(checked: endpoints, tls: try TLSContext(tls), options: options)
    }

    package convenience init(checked endpoints: [String], tls: TLSContext, options: Options) {
        self.init(tracer: options.tracer) { CallRouter(endpoints: endpoints, tls: tls, options: options.ofRouter) }
    }

    package init(tracer: (any CallTracer)? = nil, connect: @escaping @Sendable () -> CallRouter) {
        self.tracer = tracer
        (client, waits, groupName) = (connect(), WaitConnections(connect: connect), nil)
    }

    package init(_ other: ClusterClient<some StateMachine>, group: String) {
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
    public func group(_ name: String) -> ClusterClient { ClusterClient(self, group: name) }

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

    /// Replicates a command, and returns its output.
    ///
    /// - Throws: `RaftClientError.Code.outcomeUnknown` if no result arrived in time, but the command may be applied. After
    ///   any other error it had no effect.
    @discardableResult
    public func propose(_ command: Machine.Command, timeout: Duration? = nil) async throws(RaftClientError)
        -> Machine.Output
    where Machine.Output: ReplicatedOutput {
        let span = tracer?.begin(ClientMethods.propose.name)
        var bytes: [UInt8] = []
        command.encode(into: &bytes)
        let output = try await propose(encoded: bytes, in: span, timeout: timeout)
        do { return try Machine.Output(decoding: output[...]) } catch {
            throw RaftClientError(.outcomeUnknown, "the command was applied, but its output cannot be read: \(error)")
        }
    }

    /// Ends the span, and returns the bytes of the output.
    package func propose(encoded bytes: [UInt8], in span: (any CallSpan)?, timeout: Duration?)
        async throws(RaftClientError)
        -> [UInt8]
    {
        let output: [UInt8]
        do { output = try await router.propose(bytes, timeout: timeout, trace: span?.context) } catch {
            span?.end(failure: error.message)
            throw error
        }
        span?.end(failure: nil)
        return output
    }

    /// Returns the answer to a query.
    public func read<Asked: Query>(
        _ query: Asked, _ consistency: ReadConsistency = .linearizable, timeout: Duration? = nil
    ) async throws(RaftClientError) -> Asked.Answer where Asked.Machine == Machine {
        let request = try Self.request(query, consistency)
        let span = tracer?.begin(request.name)
        let answer: [UInt8]
        do { answer = try await router.answer(to: request, timeout: timeout, trace: span?.context) } catch {
            span?.end(failure: error.message)
            throw error
        }
        span?.end(failure: nil)
        return try Self.answer(to: query, in: answer)
    }

    /// Waits until the answer to a query meets a condition. The node sends an answer only when it has changed.
    ///
    /// `timeout` is the longest time to wait. With nil the call also outlasts any time without a cluster.
    /// - Throws: `RaftClientError.Code.unavailable` after the timeout, `RaftClientError.Code.cancelled`, or a refusal.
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
        let last = Locked<AskResponse?>(nil)
        return AsyncThrowingStream { [self] in
            do throws(RaftClientError) {
                let next = try await change(
                    of: Self.request(query, consistency), after: last.withLock { $0 }, until: nil)
                last.withLock { $0 = next }
                return Observed(try Self.answer(to: query, in: next.answer), at: next.index)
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
        var failure = RaftClientError(.unavailable, "the answer was not the wanted one in time")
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
                guard error.code == .unavailable, !client.isClosed else { throw error }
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
    _: Machine.Type, endpoints: [String], tls: TLSFiles, options: ClusterClient<Machine>.Options = .init(),
    _ body: (ClusterClient<Machine>) async throws -> Value
) async throws -> Value {
    let client = try ClusterClient<Machine>(endpoints: endpoints, tls: tls, options: options)
    return try await withClosing(client, body) { await client.close() }
}
