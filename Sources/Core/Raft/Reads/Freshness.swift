internal import DequeModule

/// How recent this node's state is, measured only by its own clock.
///
/// A follower adds a mark of its own to each heartbeat reply, and remembers when it made the mark. The leader later
/// reports a round of heartbeats that began after it had received this mark and that a quorum has confirmed, with the
/// commit index at the beginning of the round. The follower then knows that every write acknowledged before it made the
/// mark is at or below this index.
///
/// Message delays and the leader's clock do not matter. Marks of an earlier incarnation of this node are not
/// recognized.
struct Freshness: Sendable {
    /// Every write that was acknowledged before `at`, on this node's clock, is at or below `index`.
    private(set) var shown: (at: Instant, index: LogIndex)?
    private var marks: Deque<(mark: UInt64, at: Instant)> = []
    private var nextMark: UInt64
    private static let maximumCount = 256

    /// - Parameter random: Used for the first mark, so that two runs of a node make different marks.
    init(_ random: RandomSource) {
        var random = random
        nextMark = random.next() >> 1 + 1
    }

    mutating func note(at: Instant, index: LogIndex) {
        if let shown, shown.at >= at { return }
        shown = (at, index)
    }

    /// Returns the mark for a message that is sent now. Marks are at least `spacing` apart; within that time the last
    /// one is reused. It is older, so it only claims less.
    mutating func mark(now: Instant, spacing: Duration) -> UInt64 {
        if let last = marks.last, now - last.at < spacing { return last.mark }
        if marks.count == Self.maximumCount { marks.removeFirst() }
        defer { nextMark += 1 }
        marks.append((nextMark, now))
        return nextMark
    }

    /// Handles the confirmation of a round that began after the leader had received `mark`. `index` was committed at
    /// its beginning.
    mutating func heard(_ mark: UInt64, index: LogIndex) {
        guard let made = marks.last(where: { $0.mark == mark }) else { return }
        note(at: made.at, index: index)
    }

    /// Returns the index from which a read includes every write acknowledged `age` ago, or nil if this is not known.
    func index(noOlderThan age: Duration, now: Instant, _ settings: borrowing Configuration) -> LogIndex? {
        guard let shown, age > .zero, now - shown.at <= settings.certainlyWithin(age) else { return nil }
        return shown.index
    }
}
