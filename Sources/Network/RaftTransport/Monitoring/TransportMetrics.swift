internal import CoreMetrics
internal import Raft

/// What clients' calls of some methods have come to since the listener was created.
package struct CallSummary: Hashable, Sendable {
    package var answeredCount: UInt64 = 0
    /// The number of calls that the server could not serve, rather than refused.
    package var failureCount: UInt64 = 0
    /// The latencies of a part of the answered calls.
    package var latencies = LatencyCounts()
    package init() {}
}

/// The metrics of a listener: refused connections by the rule that they broke, finished calls by method and status, and
/// the latencies of answered calls by method.
package final class TransportMetrics: Sendable {
    /// While other calls are open on a connection, one in this many is timed. Reading the clock for every answer would cost
    /// more than sending the answer's frame.
    static let callsPerTiming = 16

    private let factory: any MetricsFactory
    private let refusals: [RefusalRule: Counter]

    /// The calls of one method that ended with one status.
    private final class Ending: @unchecked Sendable {
        // @unchecked: `count` is used only while `calls` is locked.
        let method: Method?
        let code: RPCStatus.Code
        let counter: Counter
        var count: UInt64 = 0

        init(_ method: Method?, _ code: RPCStatus.Code, _ counter: Counter) {
            self.method = method
            self.code = code
            self.counter = counter
        }
    }
    /// The latencies of one method.
    private final class Latencies: @unchecked Sendable {
        // @unchecked: `counts` is used only while `calls` is locked.
        let method: Method
        let timer: CoreMetrics.Timer
        var counts = LatencyCounts()

        init(_ method: Method, _ timer: CoreMetrics.Timer) {
            self.method = method
            self.timer = timer
        }
    }
    private struct Calls {
        /// Created on demand: most methods end in only two or three ways.
        var endings: [UInt64: Ending] = [:]
        /// The one that was used last, which is usually also the next one.
        var last: (key: UInt64, ending: Ending)?
        var latencies: [UInt64: Latencies] = [:]
    }
    private let calls = Locked(Calls())

    init(_ factory: any MetricsFactory) {
        self.factory = factory
        refusals = Dictionary(
            uniqueKeysWithValues: RefusalRule.allCases.map { rule in
                (
                    rule,
                    Counter(label: "raft_refused_connections", dimensions: [("rule", rule.rawValue)], factory: factory)
                )
            })
    }

    func refused(_ rule: RefusalRule) { refusals[rule]?.increment() }

    /// - Parameter method: nil for a call with an unknown method number.
    package func ended(_ method: Method?, _ code: RPCStatus.Code, count: Int = 1) {
        let key = Self.key(method, code)
        let counter = calls.withLock { calls in
            if let last = calls.last, last.key == key {
                last.ending.count &+= UInt64(count)
                return last.ending.counter
            }
            let ending =
                calls.endings[key]
                ?? Ending(
                    method, code,
                    Counter(
                        label: "raft_requests",
                        dimensions: [("method", method?.name ?? "none"), ("status", "\(code)")],
                        factory: factory))
            ending.count &+= UInt64(count)
            calls.endings[key] = ending
            calls.last = (key, ending)
            return ending.counter
        }
        counter.increment(by: count)
    }

    /// Records how long an answered call took.
    package func took(_ method: Method, _ time: Duration) {
        let key = Self.key(method, .ok)
        let timer = calls.withLock { calls in
            let latencies =
                calls.latencies[key]
                ?? Latencies(
                    method,
                    CoreMetrics.Timer(
                        label: "raft_request_seconds", dimensions: [("method", method.name)], factory: factory))
            latencies.counts.record(time)
            calls.latencies[key] = latencies
            return latencies.timer
        }
        timer.recordNanoseconds(Int64(time / .nanoseconds(1)))
    }

    /// Adds up the calls of all methods for which `isWanted` returns true.
    func summary(_ isWanted: (Method) -> Bool) -> CallSummary {
        calls.withLock { calls in
            var summary = CallSummary()
            for ending in calls.endings.values {
                guard let method = ending.method, isWanted(method) else { continue }
                if ending.code == .ok { summary.answeredCount &+= ending.count }
                if Self.failures.contains(ending.code) { summary.failureCount &+= ending.count }
            }
            for latencies in calls.latencies.values where isWanted(latencies.method) {
                summary.latencies.add(latencies.counts)
            }
            return summary
        }
    }

    /// The statuses that are the server's fault, or that of the cluster.
    private static let failures: Set<RPCStatus.Code> = [
        .unknown, .deadlineExceeded, .resourceExhausted, .internal, .unavailable, .dataLoss,
    ]

    /// Packs method and status into a number. Every call looks up its counter, and comparing names would be slow.
    private static func key(_ method: Method?, _ code: RPCStatus.Code) -> UInt64 {
        guard let method else { return UInt64(code.rawValue) }
        let purpose: UInt64 =
            switch method.purpose {
            case .peer: 1
            case .snapshot: 2
            case .client: 3
            case .admin: 4
            case .metrics: 5
            }
        return purpose << 32 | UInt64(method.id) << 8 | UInt64(code.rawValue)
    }
}
