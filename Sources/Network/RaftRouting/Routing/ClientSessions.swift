internal import Raft

/// The sessions of one client. Usually there is one; more are registered if it has too many pending calls.
final class ClientSessions: Sendable {
    private struct State {
        var sessions: [ClientSession] = []
        var registration: SharedAttempt<Result<SessionID, RaftClientError>>?
    }
    private let state = Locked(State())
    /// The maximum number of pending calls in one session, well below the number of replies that a cluster keeps.
    private let maximumOpen: Int
    private let random: @Sendable () -> Double
    private let executor: (any TaskExecutor)?

    init(maximumOpen: Int, on executor: (any TaskExecutor)? = nil, random: @escaping @Sendable () -> Double) {
        self.maximumOpen = maximumOpen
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
                if let at = held.sessions.firstIndex(where: { $0.hasRoom(maximumOpen: maximumOpen) }) {
                    return .request(held.sessions[at].next())
                }
                if let attempt = held.registration { return .registering(attempt) }
                let attempt = SharedAttempt<Result<SessionID, RaftClientError>>(on: executor)
                attempt.begin { [self] in
                    let result = await register()
                    state.withLock { state in
                        state.registration = nil
                        guard case .success(let id) = result else { return }
                        // A cluster that has begun again can repeat an id.
                        state.sessions.removeAll { $0.id == id }
                        state.sessions.append(ClientSession(id, random: random()))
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
            for at in state.sessions.indices {
                while requests.count < count, state.sessions[at].hasRoom(maximumOpen: maximumOpen) {
                    requests.append(state.sessions[at].next())
                }
            }
        }
        return requests
    }

    /// Marks a request as finished: its reply has arrived, or it will not be repeated.
    func answered(_ request: SessionRequest) { answered(CollectionOfOne(request)) }

    func answered(_ requests: some Sequence<SessionRequest>) {
        state.withLock { state in
            for request in requests {
                guard let at = state.sessions.firstIndex(where: { $0.id == request.session }) else { continue }
                state.sessions[at].answered(request.sequence)
            }
        }
    }

    /// Removes a session that no longer exists in the cluster, or that another client may hold too.
    func forget(_ session: SessionID) {
        state.withLock { $0.sessions.removeAll { $0.id == session } }
    }

    /// All sessions, each with its lowest unanswered sequence number.
    var all: [ClientSession] { state.withLock { $0.sessions } }
}
