package import Raft

/// Decides what a backup of all groups must hold, and where a restore puts it.
package enum BackupRules {
    package enum Source: Equatable, Sendable {
        /// The hosts that can make its snapshot, the best one first.
        case hosts([NodeID])
        case deleted
        /// Its creation has begun, but it has never had a replica.
        case unborn
        /// There can be no complete backup, for this reason.
        case missing(String)
    }

    static func source(of name: String, for maker: NodeID, _ reports: Reports, silent: [NodeID]) -> Source {
        if EndingRules.isDeleted(reports) { return .deleted }
        if let refusal = EndingRules.ambiguity(of: name, in: reports) { return .missing(refusal.message) }
        let living = EndingRules.living(in: reports)
        if let leader = EndingRules.leader(in: reports)?.host {
            let isLocal = maker != leader && living.contains { $0.host == maker && $0.report.leader == leader }
            return .hosts(isLocal ? [maker, leader] : [leader])
        }
        guard living.isEmpty else { return .missing("it has no leader; see `raft group list`") }
        let founders = reports.flatMap { $0.report.claim.founding?.members ?? [] }
        let isUnborn = founders.allSatisfy { founder in
            reports.contains { $0.host == founder.id && $0.report.incarnation == founder.incarnation }
        }
        if isUnborn, !founders.isEmpty, reports.allSatisfy({ $0.report.knowledge == .unknown }) { return .unborn }
        guard silent.isEmpty else { return .missing("no host has it, and the hosts \(silent) do not answer") }
        return .missing(
            "no host has it any more. Restore a backup, or go on without its data: `raft group create` begins it empty, and `raft group delete` then ends its name for good"
        )
    }

    /// Whether the hosts that answer know the names of all groups.
    ///
    /// - Parameter roll: the hosts at the last backup for which all have answered. The maker remembers the groups of that
    ///   time, and a majority of the hosts has agreed to each later one.
    package static func knowAllGroups(without silent: [NodeID], roll: [NodeID]) -> Bool {
        silent.isEmpty || silent.allSatisfy(roll.contains) && silent.count * 2 < roll.count
    }

    /// The voters of each group after a restore. Those that are still hosts stay, and so do their zones. The hosts with the
    /// fewest replicas replace the others.
    static func place(_ groups: [[NodeID]], on hosts: [NodeID]) -> [[NodeID]] {
        var loads = Dictionary(groups.joined().map { ($0, 1) }, uniquingKeysWith: +)
        return groups.map { old in
            let kept = old.filter(hosts.contains)
            let free = hosts.filter { !kept.contains($0) }.sorted { (loads[$0] ?? 0, $0) < (loads[$1] ?? 0, $1) }
            let added = free.prefix(old.count - kept.count)
            for host in added { loads[host, default: 0] += 1 }
            return (kept + added).sorted()
        }
    }
}
