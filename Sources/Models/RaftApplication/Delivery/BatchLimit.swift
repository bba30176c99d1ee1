internal import Raft

/// Limits how many messages of a batch a leader proposes, by the time that recent messages took to apply.
///
/// Every route may have a batch in the log, and the group's clients wait behind all of them. The time for a whole batch
/// would be the wrong measure, because it also grows with the distance and with the clients' own load.
final class BatchLimit: Sendable {
    /// With 32 groups, all batches together take about a second.
    private static let batchTime = Duration.milliseconds(30)

    private let clock: @Sendable () -> Instant
    private let average = Locked(Duration.zero)

    init(clock: @escaping @Sendable () -> Instant) { self.clock = clock }

    var limit: Int {
        let each = max(average.withLock { $0 }, .microseconds(1))
        return max(Int(Self.batchTime / each), 1)
    }

    func measure(_ apply: () throws -> Void) rethrows {
        let began = clock()
        try apply()
        let time = clock() - began
        average.withLock { $0 += (time - $0) / 16 }
    }
}
