/// A leader's count of the copies of its entries: on the voters with data, and in zones.
///
/// Both counts only hold back a commit that Raft would allow, so they cannot break its safety. An entry is committed only
/// when it is in as many zones as the policy asks for. Only a member with data counts, and only for the zone that the
/// configuration records, unless its setting has changed to another. `Witness.swift` has the count of voters.
struct DataCopies {
    let configuration: ClusterConfiguration
    let progress: [Progress]
    let me: NodeID
    let durableIndex: LogIndex
    let now: Instant
    let timeout: ClosedRange<Duration>
    private let ownChangedZone: String?
    private let isCorrectingZone: Bool

    init(_ configuration: ClusterConfiguration, _ progress: [Progress], _ state: borrowing NodeState) {
        self.configuration = configuration
        self.progress = progress
        (me, durableIndex, now, timeout) = (state.me, state.durableIndex, state.now, state.timing.electionTimeout)
        ownChangedZone = state.changedZone
        isCorrectingZone = state.isCorrectingZone
    }

    /// The last entry that is on this leader's disk and has the copies of its data that a commit needs.
    var limit: LogIndex { min(durableIndex, onVoters, inZones(configuration.policy.durableZones)) }

    /// The last entry that is on disk in `count` zones. For a count of 1, members need no recorded zone.
    func inZones(_ count: Int) -> LogIndex {
        guard count > 1 else { return configuration.members.map(\.id).filter(keepsData).map(held).max() ?? 0 }
        // A peer may have moved while it was away, which only its answer to a heartbeat tells.
        var zones = self.zones { id in position(of: id).map { progress[$0].facts.hasAnsweredHeartbeat } ?? true }
        if isCorrectingZone { addUncorrectedMembers(to: &zones) }
        return Self.highest(zones.values.map { $0.map(held).max() ?? 0 }, reachedBy: count)
    }

    /// The members that count for each zone, among the given ones.
    func zones(among isGiven: (NodeID) -> Bool) -> [ZoneID: [NodeID]] {
        var zones: [ZoneID: [NodeID]] = [:]
        for member in configuration.members where keepsData(member.id) && isGiven(member.id) {
            guard let zone = configuration.zoneID(of: member.id), changedZone(of: member.id) == nil else { continue }
            zones[zone, default: []].append(member.id)
        }
        return zones
    }

    /// The new setting of a member, if it contradicts the record. Nobody knows which of them is right.
    func changedZone(of id: NodeID) -> String? {
        let setting = id == me ? ownChangedZone : position(of: id).flatMap { progress[$0].facts.changedZone }
        guard let setting, let recorded = configuration.zoneID(of: id), recorded != ZoneID(setting) else { return nil }
        return setting
    }

    /// ``changedZone(of:)`` for all members that have one.
    var changedZones: [NodeID: String] {
        var zones: [NodeID: String] = [:]
        for member in configuration.members { zones[member.id] = changedZone(of: member.id) }
        return zones
    }

    /// Lets the first of several corrections commit. A member that still waits for its own is a further zone if neither its
    /// record nor its setting names one that is counted: the copies are then apart, whichever is right.
    private func addUncorrectedMembers(to zones: inout [ZoneID: [NodeID]]) {
        var taken = Set(zones.keys)
        let uncorrected = changedZones.sorted { (held(by: $0.key), $0.key) > (held(by: $1.key), $1.key) }
        for (id, setting) in uncorrected where keepsData(id) {
            guard let recorded = configuration.zoneID(of: id), taken.isDisjoint(with: [recorded, ZoneID(setting)])
            else { continue }
            taken.formUnion([recorded, ZoneID(setting)])
            zones[recorded] = [id]
        }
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
