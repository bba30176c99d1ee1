/// Ranks the voters of a cluster, or of one group on hosts, by how well they would lead. Pure.
///
/// The leadership only ever moves up this order, so it rests while the facts stay the same. `docs/reference/cluster.md` has
/// the order as a table.
package struct LeaderRanking {
    /// The first criterion in which two voters differ decides between them.
    package enum Criterion: CaseIterable, Sendable {
        case commits, health, permission, links, probation, preference, writes, distance

        /// Whether a leader that loses by this criterion serves badly, so that nothing may keep it in office.
        var isFault: Bool { self == .commits || self == .health || self == .links }
    }

    /// From worst to best.
    package enum Health: Int, Sendable {
        /// Its host is drained, or applies nothing.
        case leaving
        /// Its state is outvoted, and it applies nothing until a leader has repaired it.
        case awaitsRepair
        case full
        /// Its program has trapped or hangs. It can still write entries and snapshots, which a full voter cannot.
        case trapped
        /// Its state differs from that of most members.
        case differs
        case restoring
        /// A write to its log is overdue.
        case stalled
        /// It has not yet reported whether it has caught up.
        case untested
        case slow
        /// It cannot make the snapshot that a member needs.
        case lacksSnapshot
        case sound

        var acceptsCommands: Bool { rawValue > Self.trapped.rawValue }
    }

    package struct Voter {
        package let id: NodeID
        /// Whether it reaches enough voters and zones that store entries.
        var canCommit = true
        package var health = Health.sound
        /// False if it should never lead, or is outside the zones for leaders.
        package var isPermitted = true
        /// How many voters it does not reach.
        package var missedCount = 0
        package var isOnProbation = false
        var isPreferred = false
        /// Whether most writes come from its zone.
        var isAtWrites = false

        package init(_ id: NodeID) { self.id = id }

        /// Higher is better. A distance has meaning only in comparison.
        fileprivate func score(by criterion: Criterion) -> Int {
            switch criterion {
            case .commits: canCommit ? 1 : 0
            case .health: health.rawValue
            case .permission: isPermitted ? 1 : 0
            case .links: -missedCount
            case .probation: isOnProbation ? 0 : 1
            case .preference: isPreferred ? 1 : 0
            case .writes: isAtWrites ? 1 : 0
            case .distance: 0
            }
        }

        /// Whether it has a fault that the other one lacks.
        func isWorse(than other: Voter) -> Bool {
            Criterion.allCases.contains { $0.isFault && score(by: $0) < other.score(by: $0) }
        }
    }

    let leader: Voter
    /// The other voters that could take over.
    let candidates: [Voter]
    private let distances: QuorumDistances

    package init(leader: Voter, candidates: [Voter], distances: QuorumDistances) {
        (self.leader, self.candidates, self.distances) = (leader, candidates, distances)
    }

    /// Those of the given voters that no other one of them outranks.
    package func best(of voters: [Voter]) -> [Voter] {
        let top = Criterion.allCases.reduce(voters) { left, criterion in
            let highest = left.map { $0.score(by: criterion) }.max()
            return left.filter { $0.score(by: criterion) == highest }
        }
        let ids = top.map(\.id)
        return top.filter { distances.isNear($0.id, comparedWith: ids) }
    }

    /// The criterion by which a candidate should replace the leader; nil if it should not.
    package func advantage(of voter: Voter) -> Criterion? {
        guard let criterion = difference(from: voter) else {
            let near = best(of: equals).map(\.id)
            return near.contains(voter.id) && distances.isFar(leader.id, comparedWith: near) ? .distance : nil
        }
        guard voter.score(by: criterion) > leader.score(by: criterion), criterion.isFault || !voter.isOnProbation
        else { return nil }
        // A leader that refuses commands can still commit the log, and repair a member.
        return voter.health.acceptsCommands || criterion == .commits || leader.health == .awaitsRepair ? criterion : nil
    }

    /// The candidates that may lead in the leader's place, because at most their distance differs.
    package var equals: [Voter] {
        guard leader.canCommit, leader.health.acceptsCommands, !distances.isMeasuring else { return [] }
        return candidates.filter { difference(from: $0) == nil && !$0.isOnProbation }
    }

    /// A probation only keeps a voter from getting the leadership. It is no reason for yet another election.
    private func difference(from voter: Voter) -> Criterion? {
        Criterion.allCases.first { $0 != .probation && voter.score(by: $0) != leader.score(by: $0) }
    }
}
