internal import Raft

/// Limits how many letters of a parcel a leader proposes, by the time that recent letters took to apply.
///
/// Every route may have a parcel in the log, and the group's clients wait behind all of them. The time for a whole parcel
/// would be the wrong measure, because it also grows with the distance and with the clients' own load.
final class LetterPace: Sendable {
    /// With 32 groups, all parcels together take about a second.
    private static let parcelTime = Duration.milliseconds(30)

    private let clock: @Sendable () -> Instant
    private let average = Locked(Duration.zero)

    init(clock: @escaping @Sendable () -> Instant) { self.clock = clock }

    var limit: Int {
        let each = max(average.withLock { $0 }, .microseconds(1))
        return max(Int(Self.parcelTime / each), 1)
    }

    func measure(_ apply: () throws -> Void) rethrows {
        let began = clock()
        try apply()
        let time = clock() - began
        average.withLock { $0 += (time - $0) / 16 }
    }
}
