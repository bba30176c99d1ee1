internal import Raft

/// The answers of hosts about one name, in the order of the hosts.
typealias Reports = [(host: NodeID, report: GroupReport)]

/// Decides whether what another host knows ends a replica. A name proves nothing, because two groups can have had it.
enum EndingRules {
    /// In rising order of certainty.
    enum Ending: Comparable {
        /// The group was recovered without this replica, which may hold more.
        case superseded
        /// A successor was deleted, or a group that is very likely this one.
        case probablyDeleted
        /// This very generation was deleted. Only then may its data be erased.
        case deleted
    }

    /// What the deletion of the group with this lineage means for a replica; nil if it belongs to another group.
    ///
    /// - Parameter isLikely: whether to take the two for one group if a generation is unknown.
    static func ending(of own: GroupReport, deleting lineage: [UInt64], isLikely: Bool) -> Ending? {
        if let generation = own.generation, let deleted = lineage.first {
            return generation == deleted ? .deleted : lineage.contains(generation) ? .probablyDeleted : nil
        }
        guard isLikely else { return nil }
        return own.configuration?.hasEnded == true ? .deleted : .probablyDeleted
    }

    /// The strongest evidence that a replica has ended, and whose it is.
    static func ending(of one: Reports.Element, in reports: Reports) -> (ending: Ending, by: Reports.Element)? {
        let own = one.report
        return reports.compactMap { other -> (ending: Ending, by: Reports.Element)? in
            if other.report.supersedes(one.host, own.incarnation, of: own.generation) { return (.superseded, other) }
            guard other.report.knowledge == .deleted else { return nil }
            // A host with a tombstone gets no replica, so a member's is younger than its membership.
            let wasMember = own.configuration?.member(other.host)?.incarnation != nil
            return ending(of: own, deleting: other.report.ended, isLikely: wasMember).map { ($0, other) }
        }.max { $0.ending < $1.ending }
    }

    /// The replicas with data that nothing has ended.
    static func living(in reports: Reports) -> Reports {
        reports.filter { $0.report.hasData && ending(of: $0, in: reports) == nil }
    }

    static func isDeleted(_ reports: Reports) -> Bool {
        reports.contains { $0.report.knowledge == .deleted || $0.report.wasDeleted } && living(in: reports).isEmpty
    }

    /// The group that a deletion without a leader means: the one that lives, or else the one that hosts remember.
    static func lineageToDelete(in reports: Reports) -> [UInt64] {
        let (living, deleted) = (living(in: reports), reports.filter { $0.report.knowledge == .deleted })
        let sources = !living.isEmpty ? living : !deleted.isEmpty ? deleted : reports
        let lineages = sources.map { $0.report.claim.founding.map { [$0.bootstrapID] } ?? $0.report.lineage }
        return lineages.max { $0.count < $1.count } ?? []
    }

    /// A host that leads by its own word, and preferably also by the word of others.
    static func leader(in reports: Reports) -> Reports.Element? {
        living(in: reports).filter { $0.host == $0.report.leader }.max { a, b in
            reports.count { $0.report.leader == a.host } < reports.count { $0.report.leader == b.host }
        }
    }

    /// The refusal of a change, if the name belongs to more than one group.
    static func ambiguity(of name: String, in reports: Reports) -> RaftError? {
        guard Set(living(in: reports).compactMap(\.report.generation)).count > 1 else { return nil }
        return RaftError(
            .invalidConfiguration,
            "there are two groups \(name); set the replicas of one aside with `raft group delete \(name) --on HOST`")
    }
}
