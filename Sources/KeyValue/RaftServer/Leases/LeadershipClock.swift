internal import RaftKeyValueModel

/// Measures, on every member, for how long a lease has certainly not been kept alive while leadership has moved. Pure: the
/// caller passes the time.
///
/// A leader writes an entry for the first keep-alive of each lease in its term. So a lease whose last entry is of some term
/// was not kept alive since a later term had a leader: an earlier one could no longer confirm its leadership. Time without
/// a leader is not counted, because nobody can keep a lease alive then.
///
/// So only the first change of leader extends a lease. Further changes add nothing, and may take the extension back, so
/// the time that `raft lease show` prints can drop.
struct LeadershipClock {
    private static let maximumTermCount = 1024

    /// The time for which this node has known a leader.
    private var ledTime = Duration.zero
    /// When it last saw one; nil if it saw none the last time.
    private var seenAt: Duration?
    /// The terms in which it has seen a leader, each with ``ledTime`` at the first sight.
    private var terms: [(term: UInt64, since: Duration)] = []

    /// - Parameter term: the term, if this node knows a leader and that all leaders from now on write those entries.
    mutating func see(leaderOf term: UInt64?, now: Duration) {
        defer { seenAt = term == nil ? nil : now }
        guard let term else { return }
        ledTime += now - (seenAt ?? now)
        guard term > terms.last?.term ?? 0 else { return }
        // Without a term, the next one counts, which is later.
        if terms.count >= Self.maximumTermCount { terms = stride(from: 0, to: terms.count, by: 2).map { terms[$0] } }
        terms.append((term, ledTime))
    }

    /// - Parameter renewed: the term of the lease's last entry.
    func idleTime(after renewed: UInt64) -> Duration {
        // A leader of the first term that was seen may have kept leases alive without entries.
        let low = max(1, terms.partitionPoint { $0.term > renewed })
        return low < terms.count ? ledTime - terms[low].since : .zero
    }
}
