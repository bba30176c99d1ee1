internal import Raft

/// Picks the few groups that have waited longest, without sorting all of them.
struct LongestWaiting {
    private let limit: Int
    private var kept: [(since: Instant, name: String)] = []
    /// The last of those that were kept when others were last dropped.
    private var bound: (since: Instant, name: String)?

    init(limit: Int) { self.limit = limit }

    mutating func offer(_ name: String, since: Instant) {
        if let bound, bound < (since, name) { return }
        kept.append((since, name))
        guard kept.count > limit * 2 else { return }
        kept = first
        bound = kept.last
    }

    private var first: [(since: Instant, name: String)] { Array(kept.sorted(by: <).prefix(limit)) }

    /// The oldest first; equals by name.
    var names: [String] { first.map(\.name) }
}
