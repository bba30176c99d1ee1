/// Decides when to hash a whole state, so that a large one is hashed less often.
///
/// Members need digests of the same entries, but do not agree on them. Each takes the multiples of a power of two, so
/// they meet at those of the largest.
struct DigestPace: Sendable {
    /// The ``CodedDigest/cost`` of the last digest.
    var cost = 0
    /// The pause after a digest, for each unit of its cost.
    private let pausePerCost: Duration
    private var takenAt: Instant?
    private var lastRegular: (index: LogIndex, time: Instant)?

    /// - Parameter isShared: Whether the process may have thousands of states.
    init(isShared: Bool) { pausePerCost = isShared ? .milliseconds(10) : .microseconds(100) }

    mutating func takesDigest(after index: LogIndex, now: Instant) -> Bool {
        let pause = pausePerCost * cost
        var isDue = takenAt.map { now - $0 >= pause } ?? true
        if index > 0, index.rawValue % StateDigest.spacing == 0, index != lastRegular?.index {
            // Enough entries or enough time must lie between the multiples of `span`.
            let span = 1 << min(index.rawValue.trailingZeroBitCount, 32)
            let spanTime = lastRegular.map { (now - $0.time) * (span / Int(StateDigest.spacing)) } ?? .zero
            isDue = span >= cost || spanTime >= pause
            lastRegular = (index, now)
        }
        if isDue { takenAt = now }
        return isDue
    }
}
