/// Decides whether a node has been without a leader for longer than an election takes. Pure.
struct LeaderAbsence {
    private var since: Duration?
    private(set) var isLong = false

    /// With the election timeout before it, this is as long as etcd waits.
    private static let least = Duration.seconds(2)

    /// - Parameter electionTimeout: the shortest one of the node.
    mutating func note(hasLeader: Bool, electionTimeout: Duration, at now: Duration) {
        since = hasLeader ? nil : since ?? now
        isLong = since.map { now - $0 >= max(Self.least, electionTimeout * 2) } ?? false
    }
}
