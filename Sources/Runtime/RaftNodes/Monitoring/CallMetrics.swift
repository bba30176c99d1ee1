internal import CoreMetrics
internal import RaftTransport

/// The metrics of one message or query of one kind of actor.
final class CallMetrics: Sendable {
    private let labels: [(String, String)]
    private let factory: any MetricsFactory
    private let times: CoreMetrics.Timer
    private let successes: Counter
    /// Created on demand, because most calls fail in few ways.
    private let failures = Locked<[RPCStatus.Code: Counter]>([:])

    init(of call: CallName, _ factory: any MetricsFactory) {
        self.factory = factory
        labels = [("kind", call.kind), ("name", call.name), ("type", call.isQuery ? "query" : "message")]
        times = CoreMetrics.Timer(label: "raft_actor_call_seconds", dimensions: labels, factory: factory)
        successes = Self.counter(of: .ok, labels, factory)
    }

    func record(_ code: RPCStatus.Code, nanoseconds: Int64) {
        times.recordNanoseconds(nanoseconds)
        count(code)
    }

    func count(_ code: RPCStatus.Code) {
        guard code != .ok else { return successes.increment() }
        failures.withLock { failures in
            if failures[code] == nil { failures[code] = Self.counter(of: code, labels, factory) }
            failures[code]?.increment()
        }
    }

    private static func counter(of code: RPCStatus.Code, _ labels: [(String, String)], _ factory: any MetricsFactory)
        -> Counter
    {
        Counter(label: "raft_actor_calls", dimensions: labels + [("status", "\(code)")], factory: factory)
    }
}
