/// Whether a disk is fast enough for nodes with a given election timeout.
///
/// A change of term or vote takes two syncs. An election waits for those of the candidate and then for those of the
/// voters, so all four syncs must fit into one election timeout. A leader steps down when its oldest write has not been
/// synced for the minimum election timeout.
struct DiskVerdict: Hashable {
    enum Fitness: String { case fit, doubtful, unfit }

    let fitness: Fitness
    /// The reason, with the measured figures.
    let reason: String

    /// - Parameters:
    ///   - syncs: the latencies of small synced writes; at least one.
    ///   - electionTimeout: the minimum election timeout.
    init(syncs: LatencyHistogram, electionTimeout: Duration) {
        let usual = syncs.percentile(0.99) ?? 0
        let limit = UInt64(max(electionTimeout / .nanoseconds(1), 1))
        let (p99, longest) = (LatencyHistogram.shown(usual), LatencyHistogram.shown(syncs.maximum))
        let timeout = electionTimeout.formatted
        if usual > limit / 4 {
            fitness = .unfit
            reason =
                "99 of 100 syncs take up to \(p99); an election waits for four, longer than the election timeout of \(timeout); set an election timeout of \(LatencyHistogram.shown(usual * 10)) or more, or use a faster disk"
        } else if syncs.maximum >= limit {
            fitness = .unfit
            reason =
                "a sync took \(longest), and a leader steps down after \(timeout) without a finished sync; set a longer election timeout, or use a faster disk"
        } else if usual > limit / 10 || syncs.maximum > limit / 2 {
            fitness = .doubtful
            reason =
                "99 of 100 syncs take up to \(p99) and the longest took \(longest), close to the election timeout of \(timeout)"
        } else {
            fitness = .fit
            reason =
                "99 of 100 syncs take up to \(p99) and the longest took \(longest), far below the election timeout of \(timeout)"
        }
    }
}
