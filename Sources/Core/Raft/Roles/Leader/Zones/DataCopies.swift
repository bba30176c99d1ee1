/// A leader's count of the copies of its entries: on the voters with data, and in zones.
///
/// Both counts only hold back a commit that Raft would allow, so they cannot break its safety. An entry is committed only
/// when it is in as many zones as the policy asks for. Only a member with data counts, and only for the zone that the
/// configuration records. `Witness.swift` has the count of voters.
struct DataCopies {
    let configuration: ClusterConfiguration
    let progress: [Progress]
    let me: NodeID
    let durableIndex: LogIndex
    let now: Instant
    let timeout: ClosedRange<Duration>

    init(_ configuration: ClusterConfiguration, _ progress: [Progress], _ state: borrowing NodeState) {
        self.configuration = configuration
        self.progress = progress
        (me, durableIndex, now, timeout) = (state.me, state.durableIndex, state.now, state.timing.electionTimeout)
    }

    /// The last entry that is on this leader's disk and has the copies of its data that a commit needs.
    var limit: LogIndex { min(durableIndex, onVoters, inZones(configuration.policy.durableZones)) }

    /// The last entry that is on disk in `count` zones. For a count of 1, members need no recorded zone.
    func inZones(_ count: Int) -> LogIndex {
        guard count > 1 else { return configuration.members.map(\.id).filter(keepsData).map(held).max() ?? 0 }
        return Self.highest(zones { _ in true }.values.map { $0.map(held).max() ?? 0 }, reachedBy: count)
    }

    /// The members that count for each zone, among the given ones.
    func zones(among isGiven: (NodeID) -> Bool) -> [String: [NodeID]] {
        var zones: [String: [NodeID]] = [:]
        for member in configuration.members where keepsData(member.id) && isGiven(member.id) {
            if let zone = member.zone { zones[zone, default: []].append(member.id) }
        }
        return zones
    }

    /// Whether the given members could elect a leader and commit entries without the others.
    func suffice(_ isGiven: (NodeID) -> Bool) -> Bool {
        VoterQuorum(configuration).isReached(where: isGiven)
            && (configuration.policy.durableZones <= 1
                || zones(among: isGiven).count >= configuration.policy.durableZones)
    }

    func held(by id: NodeID) -> LogIndex {
        id == me ? durableIndex : position(of: id).map { progress[$0].matchIndex } ?? 0
    }

    func position(of id: NodeID) -> Int? { progress.indices.first { progress[$0].peer == id } }

    static func highest(_ indexes: [LogIndex], reachedBy count: Int) -> LogIndex {
        indexes.count >= count ? indexes.sorted(by: >)[count - 1] : 0
    }
}
