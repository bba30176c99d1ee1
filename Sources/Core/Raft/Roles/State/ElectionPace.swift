internal import DequeModule

/// Lengthens a node's elections when the network or the disks have become slower than its timers expect. Only a leader can
/// record new timers, so without this nobody would be elected any more.
///
/// A failed round alone is no reason: after a partition, the cluster would wait for the long rounds that it has caused. The
/// rounds double when an answer arrives after its round has ended, and when a new leader gets no answers in time. Timers
/// have no part in Raft's safety.
struct ElectionPace: Sendable {
    /// How many times longer than usual the election timeouts are.
    private(set) var factor = 1
    /// The latest rounds that ran out of time, with the factor that they had.
    private var expired: Deque<(round: UInt64, factor: Int)> = []
    /// The newest comes first.
    private var writeTimes = (Duration.zero, Duration.zero, Duration.zero, Duration.zero)

    private static let maximumFactor = 64
    private static let maximumExpiredCount = 64

    var isUsual: Bool { factor == 1 && expired.isEmpty }

    mutating func noteExpiry(of round: UInt64, stretchedBy factor: Int) {
        if expired.count == Self.maximumExpiredCount { expired.removeFirst() }
        expired.append((round, factor))
    }

    /// Notes an answer to a request for a vote. Many late answers to rounds of one length double it only once.
    mutating func noteAnswer(in round: UInt64) {
        guard let late = expired.last(where: { $0.round == round }) else { return }
        factor = max(factor, min(late.factor * 2, Self.maximumFactor))
    }

    mutating func stretch() { factor = min(factor * 2, Self.maximumFactor) }

    mutating func restore() { (factor, expired) = (1, []) }

    mutating func noteWrite(took duration: Duration) {
        writeTimes = (duration, writeTimes.0, writeTimes.1, writeTimes.2)
    }

    var shortestRecentWrite: Duration { min(writeTimes.0, writeTimes.1, writeTimes.2, writeTimes.3) }

    /// How long a write may take. One long write is a stall, and another member should lead. If the last two were long, the
    /// disk is slow, and those of the others may be no faster.
    func longestWrite(usually usual: Duration) -> Duration {
        min(max(usual, min(writeTimes.0, writeTimes.1) * 4), usual * Self.maximumFactor)
    }
}
