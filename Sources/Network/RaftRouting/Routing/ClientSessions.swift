internal import Raft

/// The `SessionPool` of one client, which its tasks share.
final class ClientSessions: Sendable {
    private struct State {
        var pool: SessionPool
        var registration: SharedAttempt<Result<SessionID, RaftClientError>>?
    }
    private let state: Locked<State>
    private let random: @Sendable () -> Double
    private let executor: (any TaskExecutor)?

    init(maximumOpen: Int, on executor: (any TaskExecutor)? = nil, random: @escaping @Sendable () -> Double) {
        state = Locked(State(pool: SessionPool(maximumOpen: maximumOpen)))
        self.executor = executor
        self.random = random
    }

    private enum Found {
        case request(SessionRequest)
        case registering(SharedAttempt<Result<SessionID, RaftClientError>>)
    }

    /// Returns the session request for a new command. Registers a session first if none has room.
    ///
    /// Concurrent callers share one registration, and each waits for it until its own deadline.
    func next(
        until deadline: Duration, on clock: any ClientClock,
        _ register: @escaping @Sendable () async -> Result<SessionID, RaftClientError>
    ) async throws(RaftClientError) -> SessionRequest {
        while true {
            let found: Found = state.withLock { held in
                if let request = held.pool.next() { return .request(request) }
                if let attempt = held.registration { return .registering(attempt) }
                let attempt = SharedAttempt<Result<SessionID, RaftClientError>>(on: executor)
                attempt.begin { [self] in
                    let result = await register()
                    state.withLock { state in
                        state.registration = nil
                        if case .success(let id) = result { state.pool.add(id, random: random()) }
                    }
                    return result
                }
                held.registration = attempt
                return .registering(attempt)
            }
            switch found {
            case .request(let request): return request
            case .registering(let attempt):
                let left = max(deadline - clock.now, .zero)
                guard let result = await attempt.value(within: left, on: clock) else {
                    if Task.isCancelled {
                        throw RaftClientError(.cancelled, "cancelled before a session was registered")
                    }
                    throw RaftClientError(
                        .unavailable, "no session could be registered in time; the write was not sent")
                }
                _ = try result.get()
            }
        }
    }

    /// Returns the requests for up to `count` new commands, as far as the registered sessions have room.
    func next(upTo count: Int) -> [SessionRequest] {
        var requests: [SessionRequest] = []
        requests.reserveCapacity(count)
        state.withLock { state in
            while requests.count < count, let request = state.pool.next() { requests.append(request) }
        }
        return requests
    }

    /// Marks a request as finished: its reply has arrived, or it will not be repeated.
    func answered(_ request: SessionRequest) { answered(CollectionOfOne(request)) }

    func answered(_ requests: some Sequence<SessionRequest>) {
        state.withLock { state in
            for request in requests { state.pool.answered(request) }
        }
    }

    /// Removes a session that no longer exists in the cluster, or that another client may hold too.
    func forget(_ session: SessionID) {
        state.withLock { $0.pool.forget(session) }
    }

    /// All sessions, each with its lowest unanswered sequence number.
    var all: [ClientSession] { state.withLock { $0.pool.sessions } }
}
