internal import NIOPosix
package import Raft
package import RaftTransport

package import protocol NIOCore.EventLoopGroup

/// The part that all clients share: it keeps connections and sessions, chooses the node for each call, and repeats calls.
package final class CallRouter: Sendable {
    package let endpoints: [String]
    package let options: RaftClientOptions
    /// The client's sessions; nil without ``RaftClientOptions/usesSessions``.
    let sessions: ClientSessions?
    let pool: ConnectionPool
    let directory: Locked<EndpointDirectory>
    let leaderSearch: LeaderSearch
    /// Nil in a simulation, and in the router of a group.
    package let tls: TLSContext?
    /// Nil in a simulation.
    let generations: ClientGenerations?
    /// Nil unless the client learns the members.
    let members: MemberWatch?
    package let clock: any ClientClock
    let random: @Sendable () -> Double
    /// Runs the client's own tasks; nil for the default executor.
    package let executor: (any TaskExecutor)?
    /// The position of the endpoint that was used for the last read, with ``RaftClientOptions/spreadsReads``.
    private let turn = Locked(0)
    private let hasClosed = Locked(false)
    /// The routers of the groups that this client has called; nil once it is closed.
    let groups = Locked<[String: CallRouter]?>([:])
    let isOfGroup: Bool
    let lanes: Lanes
    /// For the commands of a program.
    let gate: WriteGate

    /// - Parameter name: for hosts of many groups, the group that gets the calls.
    package convenience init(
        endpoints: [String], inGroup name: String? = nil, tls: TLSContext, group: (any EventLoopGroup)? = nil,
        options: RaftClientOptions
    ) {
        let generations = ClientGenerations(endpoints: endpoints, timeout: options.bounded.timeout)
        var connector: any Connector = TLSConnector(
            tls: tls, group: group ?? MultiThreadedEventLoopGroup.singleton,
            generations: generations)
        if let name { connector = GroupConnector(group: name, base: connector) }
        self.init(
            endpoints: endpoints, connector: connector, options: options, clock: SystemClock(),
            random: { .random(in: 0..<1) }, tls: tls, generations: generations)
    }

    /// - Parameters:
    ///   - executor: runs the client's own tasks; nil for the default executor.
    ///   - parent: for the router of a group, that of its client.
    package init(
        endpoints: [String], connector: any Connector, options: RaftClientOptions, clock: any ClientClock,
        random: @escaping @Sendable () -> Double, executor: (any TaskExecutor)? = nil, parent: CallRouter? = nil,
        tls: TLSContext? = nil, generations: ClientGenerations? = nil, members: MemberWatch? = nil
    ) {
        let options = options.bounded
        self.endpoints = endpoints
        self.options = options
        self.tls = tls
        self.generations = generations ?? parent?.generations
        self.members = members ?? parent?.members
        self.clock = clock
        self.random = random
        self.executor = executor
        isOfGroup = parent != nil
        lanes = Lanes(options, isOfGroup: parent != nil)
        gate = WriteGate(clock: clock, executor: executor)
        let directory = Locked(EndpointDirectory(endpoints: endpoints, usesAll: options.spreadsReads))
        self.directory = directory
        leaderSearch = LeaderSearch(on: executor, sharing: parent?.leaderSearch)
        pool = ConnectionPool(
            connector, generations: generations, clock: clock, timeout: options.connectTimeout, on: executor
        ) {
            endpoint, time in
            let (now, jitter) = (clock.now, time == nil ? random() : 0)
            directory.withLock { directory in
                if let time {
                    directory.connected(to: endpoint, in: time)
                } else {
                    directory.failedToConnect(to: endpoint, now: now, jitter: jitter)
                }
            }
        }
        sessions =
            options.usesSessions
            ? ClientSessions(maximumOpen: ClientSession.capacity, on: executor, random: random) : nil
    }

    package static func check(endpoints: [String]) throws(RaftError) {
        guard !endpoints.isEmpty else {
            throw RaftError(.invalidConfiguration, "no endpoints; name at least one member of the cluster as host:port")
        }
    }

    package func close() async {
        await closeSessions()
        await closeSessionsOfGroups()
        hasClosed.withLock { $0 = true }
        await pool.close()
        for group in (groups.withLock { $0.take() } ?? [:]).valuesByKey { await group.pool.close() }
    }

    package var isClosed: Bool { hasClosed.withLock { $0 } }

    /// Makes a single attempt of a call at one node.
    package func ask<Response>(
        _ endpoint: String, _ method: Method, _ request: [UInt8], _ timeout: Duration?,
        decode: (_ bytes: [UInt8]) throws(RPCStatus) -> Response
    ) async throws(RaftClientError) -> Response {
        let timeout = withinBudget(timeout?.bounded ?? options.timeout)
        let deadline = clock.now + timeout
        do throws(RPCStatus) {
            let channel = try await pool.channel(to: endpoint, purpose: method.purpose, within: timeout)
            let left = max(deadline - clock.now, .milliseconds(1))
            return try decode(try await channel.call(method, request, timeout: left))
        } catch {
            if case .give(let refusal) = CallPolicy.judge(error, isRead: true, endpoint: endpoint) { throw refusal }
            let code: RaftClientError.Code =
                switch error.code {
                case .unauthenticated: .notAuthorized
                // Damaged data stays damaged, and no other node can help here.
                case .dataLoss: .refused
                default: .unavailable
                }
            throw RaftClientError(code, error, from: endpoint)
        }
    }

    /// Begins the span of a call, if it is traced. Administrative calls are not: their requests have no field for it.
    package func beginSpan(_ method: Method) -> (any CallSpan)? {
        guard let tracer = options.tracer, method.purpose == .client else { return nil }
        return tracer.begin(method.name)
    }

    /// The first endpoint for the next read with ``RaftClientOptions/spreadsReads``; nil without that option.
    package var nextReadEndpoint: String? {
        guard options.spreadsReads, !endpoints.isEmpty else { return nil }
        return endpoints[
            turn.withLock { turn in
                turn = (turn + 1) % endpoints.count
                return turn
            }]
    }

    /// Asks a query in a call of its own. With a known answer, the node waits for another one, for up to
    /// ``ClientMethods/longestPoll``.
    package func ask(_ request: AskRequest, timeout: Duration?, trace: TraceContext? = nil)
        async throws(RaftClientError) -> AskResponse
    {
        try await call(
            request.known.isEmpty ? ClientMethods.ask : ClientMethods.awaitChange, request.encoded(), isRead: true,
            needsLeader: Consistency(request.consistency).needsLeader, first: nextReadEndpoint, trace: trace, timeout
        ) { bytes throws(RPCStatus) in try AskResponse(decoding: bytes) }
    }

    /// The timeout of one attempt of a call that is safe to repeat.
    func attemptTimeout(of method: Method) -> Duration {
        isPoll(method) ? options.readAttemptTimeout + ClientMethods.longestPoll : options.readAttemptTimeout
    }

    /// For a call that is safe to repeat. Nil if its attempts end at their timeout; the node ends those of a poll itself.
    func openAttempts(of method: Method) -> OpenAttempts? {
        guard options.keepsAttemptsOpen, !isPoll(method) else { return nil }
        return OpenAttempts(patience: options.readAttemptTimeout, clock: clock, executor: executor)
    }

    private func isPoll(_ method: Method) -> Bool {
        method.id == ClientMethods.awaitChange.id && method.purpose == .client
    }
}
