internal import RaftTransport

/// Counts the commands or queries of one call, each at most once, and keeps the span of a traced one.
final class ObservedCall: Sendable {
    private struct State {
        /// For each command or query, its position in the monitor's list; nil once it has ended.
        var listed: [Int?] = []
        var span: (any CallSpan)?
        /// A batch is answered at once, so the clock is read only once.
        var nanoseconds: Int64?
    }

    private let monitor: CallMonitor
    private let method: Method
    private let callerSpan: TraceContext?
    private let arrival: Instant
    private let state = Locked(State())

    /// - Parameter trace: only for a single command or query.
    init(by monitor: CallMonitor, method: Method, trace: TraceContext?) {
        self.monitor = monitor
        self.method = method
        callerSpan = trace
        arrival = monitor.clock.now
    }

    /// The span that the call's entry belongs to.
    var trace: TraceContext? { state.withLock { $0.span }?.context ?? callerSpan }

    /// - Parameter find: returns the position of each command or query in the list.
    func begin(_ find: (any CallList) -> [Int?]) {
        var begun = State(listed: monitor.list.map(find) ?? [])
        if let callerSpan {
            var name = method.name
            if case let position?? = begun.listed.first {
                let call = monitor.names[position]
                name = "\(call.kind)/\(call.name)"
            }
            begun.span = monitor.tracer?.beginSpan(name, under: callerSpan, on: monitor.node)
        }
        state.withLock { $0 = begun }
    }

    func end(_ position: Int, with result: Responder.CallResult) {
        var failure = result.failure
        if case .success(let output) = result, let reason = monitor.list?.refusal(in: output) {
            failure = RPCStatus(refusing: reason)
        }
        if callerSpan != nil { state.withLock { $0.span.take() }?.end(failure: failure?.message) }
        // The caller takes a redirected call to the leader, which counts it.
        guard !monitor.metrics.isEmpty, failure?.detail?.code != RaftError.Code.notLeader.description else { return }
        state.withLock { state in
            guard position < state.listed.count, let listed = state.listed[position].take() else { return }
            let nanoseconds = state.nanoseconds ?? Int64((monitor.clock.now - arrival) / .nanoseconds(1))
            state.nanoseconds = nanoseconds
            monitor.metrics[listed].record(failure?.code ?? .ok, nanoseconds: nanoseconds)
        }
    }

    /// Ends all commands or queries.
    func fail(_ status: RPCStatus) {
        // Without a list, there is still the span of the first.
        let count = max(state.withLock { $0.listed.count }, 1)
        for position in 0..<count { end(position, with: .failure(status)) }
    }
}
