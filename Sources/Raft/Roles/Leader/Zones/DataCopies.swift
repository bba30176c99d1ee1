/// A leader's count of the copies of its entries: on the voters with data, and in zones.
///
/// Both counts only hold back a commit that Raft would allow, so they cannot break its safety. They add two promises:
///
/// - A witness stands in only for voters with data that are absent. One that is being probed or is behind is not absent,
///   so commits wait until it has caught up.
/// - An entry is committed only when it is in as many zones as the policy asks for. Only a member with data counts, and
///   only for the zone that the configuration records.
///
/// `docs/internals/zones-and-witnesses.md` has the argument and the model.
struct DataCopies {
    private let configuration: ClusterConfiguration
    private let progress: [Progress]
    private let me: NodeID
    private let durableIndex: LogIndex
    private let now: Instant
    private let timeout: ClosedRange<Duration>

    init(_ configuration: ClusterConfiguration, _ progress: [Progress], _ state: borrowing NodeState) {
        self.configuration = configuration
        self.progress = progress
        (me, durableIndex, now, timeout) = (state.me, state.durableIndex, state.now, state.timing.electionTimeout)
    }

    /// The last entry that has the copies that a commit needs. A witness is told of no later one: it would refuse its vote
    /// to a member that has every acknowledged write, or even to this leader after a restart.
    var limit: LogIndex { min(durableIndex, onVoters, inZones(configuration.policy.durableZones)) }

    /// The last entry that enough voters with data hold, in each set of voters: as many as make a majority of the set, or
    /// all that are not absent if those are fewer.
    ///
    /// New voters may turn out to be witnesses only. They are left out, because the leader takes that change back only
    /// after a commit.
    var onVoters: LogIndex {
        configuration.voterSets.compactMap { set -> LogIndex? in
            let data = set.filter(keepsData)
            guard !data.isEmpty else { return nil }
            let needed = max(1, min(VoterQuorum.majority(of: set.count), data.count { !isAbsent($0) }))
            return Self.highest(data.map(held), reachedBy: needed)
        }.min() ?? 0
    }

    /// The last entry that is on disk in so many zones. One zone needs no name.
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
            && zones(among: isGiven).count >= configuration.policy.durableZones
    }

    /// False for a witness, also before the configuration says that it is one.
    func keepsData(_ id: NodeID) -> Bool {
        !configuration.isWitness(id) && position(of: id).map { progress[$0].isWitness } != true
    }

    /// Whether a member has not answered for an election timeout. The time counts from the start of the term at the
    /// earliest: a new leader has had no answer from anybody.
    func isSilent(_ id: NodeID) -> Bool {
        position(of: id).map { now - progress[$0].lastContact >= timeout.lowerBound } ?? (id != me)
    }

    /// Whether a member is silent, or answers but stores nothing. Its disk may hang, or it may be unable to take a snapshot.
    func isAbsent(_ id: NodeID) -> Bool {
        guard !isSilent(id) else { return true }
        guard let at = position(of: id) else { return false }
        let isUnable = progress[at].isFull == true || progress[at].isIncompatible
        let patience = isUnable ? timeout.lowerBound : max(timeout.upperBound * 4, Self.shortestStall)
        return now - progress[at].presence.advancedAt >= patience
    }

    /// Loading a snapshot shows no progress for a while.
    private static let shortestStall = Duration.seconds(10)

    /// Which voters with data hold everything through an entry. Nil if no witness votes. While the voters change, it is
    /// about the set with fewer copies.
    ///
    /// A witness may know of later entries, from before a voter returned. It votes for nobody who lacks those.
    func status(through acknowledged: LogIndex) -> CopyStatus? {
        let index = progress.indices.reduce(acknowledged) { index, at in
            progress[at].isWitness ? max(index, progress[at].presence.storedIndex) : index
        }
        return configuration.voterSets.filter { !$0.allSatisfy(keepsData) }.map { set in
            let data = set.filter(keepsData)
            let holders = data.filter { id in
                position(of: id).map { progress[$0].presence.storedIndex >= index } ?? (held(by: id) >= index)
            }
            let others = data.filter { !holders.contains($0) }
            return CopyStatus(
                holders: holders, usualCount: min(VoterQuorum.majority(of: set.count), data.count),
                absent: data.filter(isAbsent), catchingUp: others.filter { !isAbsent($0) })
        }.min { $0.holders.count < $1.holders.count }
    }

    private func held(by id: NodeID) -> LogIndex {
        id == me ? durableIndex : position(of: id).map { progress[$0].matchIndex } ?? 0
    }

    private func position(of id: NodeID) -> Int? { progress.indices.first { progress[$0].peer == id } }

    private static func highest(_ indexes: [LogIndex], reachedBy count: Int) -> LogIndex {
        indexes.count >= count ? indexes.sorted(by: >)[count - 1] : 0
    }
}
