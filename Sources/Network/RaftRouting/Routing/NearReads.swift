/// Decides whether reads that need the leader go to the nearest node instead. Pure.
///
/// A voter needs one round trip to the leader if the two are a quorum. The leader itself needs a second one, to a quorum.
struct NearReads: Sendable {
    private var node: String?
    /// How long reads avoid the node after its latest failure, and until when.
    private var pause: (length: Duration, end: Duration)?

    /// A nearer leader may be in the client's own data center, and only busy. It serves reads with fewer messages.
    private static let distantLeader = Duration.milliseconds(5)
    /// The node may lie in the opposite direction, so it must be this many times nearer than the leader.
    private static let minimumRatio = 8
    private static let pauses = Duration.seconds(2)...Duration.seconds(300)

    /// The node to ask; nil for the leader.
    func endpoint(now: Duration) -> String? {
        if let pause, now < pause.end { return nil }
        return node
    }

    /// The distances are round trips; nil if they are not measured.
    mutating func choose(_ nearest: String?, at near: Duration?, leaderAt far: Duration?) {
        node = nil
        if let near, let far, far >= Self.distantLeader, near * Self.minimumRatio <= far { node = nearest }
    }

    /// A node could not serve a read. It may lag, be cut off from the leader, be a witness, or be a host without the group.
    /// Some of that lasts, so the pauses grow.
    mutating func failed(at failing: String, now: Duration) {
        guard failing == endpoint(now: now) else { return }
        var length = Self.pauses.lowerBound
        if let pause, now - pause.end < Self.pauses.upperBound {
            length = min(pause.length * 2, Self.pauses.upperBound)
        }
        pause = (length, now + length)
    }
}
