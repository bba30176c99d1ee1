internal import Raft

/// Decides when leadership moves to the zone from which most writes come. Pure: the caller passes the time.
///
/// The period is divided into three windows, and one zone must have two thirds of the writes in each of them. So a burst
/// moves nothing, and zones with similar loads do not take turns. Every log entry that is not known to come from
/// elsewhere counts for the leader's own zone.
struct LeaderPlacementRules {
    /// What a leader knows at one moment.
    struct Observation {
        /// The time since a fixed point.
        var now: Duration
        var leader: NodeID
        var term: Term
        var last: LogIndex
        var configuration: ClusterConfiguration
        /// The other members that answer and keep up.
        var steady: [NodeID]
    }

    struct Move: Hashable {
        var target: NodeID
        var zone: String
    }

    private static let windowCount = 3
    /// Fewer writes in a window are not worth an election.
    private static let leastWrites: UInt64 = 10

    private let period: Duration
    private var windowStart: Observation?
    /// The writes in this window by the member nearest to their client. It has a key for each member, and no others.
    private var counts: [NodeID: UInt64] = [:]
    /// The zone that had most writes in the last windows, and the number of these windows.
    private var streak: (zone: String, count: Int)?

    init(period: Duration) { self.period = period }

    mutating func noteWrites(_ count: UInt32, near member: NodeID) { counts[member]? &+= UInt64(count) }

    /// - Parameter observation: nil if this node does not lead.
    mutating func move(_ observation: Observation?) -> Move? {
        guard let observation, let start = windowStart, start.term == observation.term else {
            streak = nil
            beginWindow(observation)
            return nil
        }
        guard observation.now - start.now >= period / Self.windowCount else { return nil }
        let total = UInt64(observation.last.distance(above: start.last))
        streak = busiestZone(total, observation).map { ($0, streak?.zone == $0 ? (streak?.count ?? 0) + 1 : 1) }
        beginWindow(observation)
        let configuration = observation.configuration
        // The operator's choice has precedence.
        guard let (zone, count) = streak, count >= Self.windowCount, configuration.policy.preferredZone == nil,
            !configuration.members.contains(where: { $0.preference == .preferred })
        else { return nil }
        return observation.steady.first { id in
            configuration.isVoter(id) && configuration.members.contains { $0.id == id && $0.zone == zone && $0.mayLead }
        }.map { Move(target: $0, zone: zone) }
    }

    private mutating func beginWindow(_ observation: Observation?) {
        windowStart = observation
        counts = [:]
        for member in observation?.configuration.members ?? [] { counts[member.id] = 0 }
    }

    /// The zone with two thirds of all writes, unless it is the leader's.
    private func busiestZone(_ total: UInt64, _ observation: Observation) -> String? {
        guard total >= Self.leastWrites else { return nil }
        let configuration = observation.configuration
        let sums = configuration.zones.map { zone in
            (zone, counts.reduce(UInt64(0)) { configuration.zone(of: $1.key) == zone ? $0 &+ $1.value : $0 })
        }
        guard let (zone, sum) = sums.max(by: { $0.1 < $1.1 }), sum >= total - total / 3 else { return nil }
        return zone == configuration.zone(of: observation.leader) ? nil : zone
    }
}
