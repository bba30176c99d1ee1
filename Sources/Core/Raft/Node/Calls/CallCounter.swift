internal import Synchronization

/// Counts the writes or the reads that a program makes on its own node, and times some of them.
///
/// Only the public forms of `write`, `propose`, `query` and `read` count. Calls from the network, from other members and from
/// this package's own duties use other forms, so nothing counts twice.
///
/// A call or a batch that succeeds costs one atomic addition, unless it is timed.
package final class CallCounter: Sendable {
    /// After each ``takeSuccessCount()`` this many calls are timed, so that a quiet node has latencies too.
    private static let firstTimedCount = 64
    /// Of the further calls, one in this many is timed.
    private static let callsPerTiming = 16

    private let successCount = Atomic<Int>(0)
    private let clock: any Loop
    private let onLatency: @Sendable (Duration) -> Void
    private let onFailure: @Sendable (RaftError, _ count: Int) -> Void

    /// The closures are called on any thread.
    package init(
        clock: any Loop, onLatency: @escaping @Sendable (Duration) -> Void,
        onFailure: @escaping @Sendable (RaftError, _ count: Int) -> Void
    ) {
        self.clock = clock
        self.onLatency = onLatency
        self.onFailure = onFailure
    }

    /// Returns how many calls have succeeded since the last time.
    package func takeSuccessCount() -> Int { successCount.exchange(0, ordering: .relaxed) }

    /// Returns the time if the call that begins now is timed.
    func begin() -> Instant? {
        let count = successCount.load(ordering: .relaxed)
        return count < Self.firstTimedCount || count % Self.callsPerTiming == 0 ? clock.now : nil
    }

    /// - Parameter start: what ``begin()`` has returned.
    func succeed(count: Int = 1, since start: Instant?) {
        successCount.wrappingAdd(count, ordering: .relaxed)
        if let start, count > 0 { onLatency(clock.now - start) }
    }

    func fail(_ error: RaftError, count: Int = 1) { onFailure(error, count) }
}
