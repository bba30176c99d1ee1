internal import Raft
internal import RaftClient

/// The results of a number of calls.
package struct BenchTally: Sendable {
    var latencies: [BenchCall: LatencyHistogram] = [:]
    /// The number of compare-and-swaps that were answered but found another value, and so changed nothing.
    var failedSwapCount = 0
    /// The duration of the longest call, successful or not.
    package var longestCall = Duration.zero
    /// The number of errors by code. Calls with any code but ``RaftClientError/Code/outcomeUnknown`` had no effect.
    package var errorCounts: [RaftClientError.Code: Int] = [:]
    /// The first error message for each code.
    package var messages: [RaftClientError.Code: String] = [:]

    package var doneCount: Int { latencies.values.reduce(0) { $0 + $1.count } }
    package var unknownCount: Int { errorCounts[.outcomeUnknown] ?? 0 }
    package var nothingHappenedCount: Int { errorCounts.values.reduce(0, +) - unknownCount }

    var all: LatencyHistogram {
        var all = LatencyHistogram()
        for call in BenchCall.allCases { if let one = latencies[call] { all.add(one) } }
        return all
    }

    mutating func done(_ call: BenchCall, _ latency: Duration) {
        latencies[call, default: LatencyHistogram()].record(latency.nanoseconds)
    }

    mutating func failed(_ error: RaftClientError) {
        errorCounts[error.code, default: 0] += 1
        if messages[error.code] == nil { messages[error.code] = error.message }
    }

    mutating func add(_ other: BenchTally) {
        for (call, latencies) in other.latencies { self.latencies[call, default: LatencyHistogram()].add(latencies) }
        failedSwapCount += other.failedSwapCount
        longestCall = max(longestCall, other.longestCall)
        errorCounts.merge(other.errorCounts, uniquingKeysWith: +)
        messages.merge(other.messages) { first, _ in first }
    }
}
