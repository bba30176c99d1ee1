/// Finds the zone from which most writes come; see ``Configuration/followsWritesAfter``.
///
/// The period is divided into three windows, and one zone must have two thirds of the writes in each of them. So a burst
/// moves nothing, and zones with similar loads do not take turns.
struct WriteOrigins: Sendable {
    private static let windowCount = 3
    /// Fewer writes in a window are not worth an election.
    private static let leastWrites: UInt64 = 10

    private var windowStart: (at: Instant, last: LogIndex)?
    /// The writes in this window by the member nearest to their caller. It has a key for each member, and no others.
    private var counts: [NodeID: UInt64] = [:]
    /// The zone that had most writes in the last windows, and the number of these windows.
    private var streak: (zone: ZoneID, count: Int)?

    var busiestZone: ZoneID? { streak.flatMap { $0.count >= Self.windowCount ? $0.zone : nil } }

    mutating func note(_ count: UInt32, near member: NodeID) { counts[member]? &+= UInt64(count) }

    /// Ends the window if it is over. Every entry that is not known to come from elsewhere counts for the leader.
    mutating func advance(
        to now: Instant, last: LogIndex, leader: NodeID, period: Duration, _ configuration: ClusterConfiguration
    ) {
        if let start = windowStart {
            guard now - start.at >= period / Self.windowCount else { return }
            let total = UInt64(last.distance(above: start.last))
            let unknown = total - min(total, counts.values.reduce(0, &+))
            counts[leader]? &+= unknown
            let zone = configuration.zones.map(ZoneID.init).first { zone in
                let sum = counts.reduce(UInt64(0)) { configuration.zoneID(of: $1.key) == zone ? $0 &+ $1.value : $0 }
                return total >= Self.leastWrites && sum >= total - total / 3
            }
            streak = zone.map { ($0, streak?.zone == $0 ? (streak?.count ?? 0) + 1 : 1) }
        }
        windowStart = (now, last)
        counts = Dictionary(uniqueKeysWithValues: configuration.members.map { ($0.id, 0) })
    }
}
