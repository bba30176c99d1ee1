extension GroupTable {
    /// Says which guarantees a service of actors lacks at its cluster version; nil if it has all.
    ///
    /// It is no trouble, because an operator holds the version on purpose during an upgrade.
    var versionNote: String? {
        guard lists.contains(where: { $0.fixedGroupCount > 0 }) else { return nil }
        let needed = UInt64(ClusterVersion.ofActors.rawValue)
        let versions = rows.map(\.replica.clusterVersion).filter { $0 > 0 && $0 < needed }
        guard let lowest = versions.min() else { return nil }
        var lacks = "an effect can be repeated under another key"
        if lowest < ClusterVersion.idempotencyKeys.rawValue {
            lacks += ", and a message between actors can be lost after a trap or a divergence"
        }
        let groups = versions.count == 1 ? "1 group has" : "\(versions.count) groups have"
        return
            "\(groups) only cluster version \(lowest), and so not all guarantees: \(lacks). Once all hosts are upgraded and no rollout is under way, run `raft cluster version \(needed)`"
    }
}
