// The zones of the hosts. A host that does not answer counts for none, because only it can tell its zone.

extension GroupTable {
    /// Names each zone without which some groups have no majority.
    var zoneRisks: [String] {
        let lists = lists
        var zones: [NodeID: String] = [:]
        for list in lists { zones[list.host] = list.zone }
        // During a move, a group has the voters from before and after it.
        let moving = Set(lists.flatMap(\.replicas).filter { $0.movingFrom != nil }.map(\.group))
        var groups: [ZoneRisk: [String]] = [:]
        for replica in rows.map(\.replica) where !moving.contains(replica.group) {
            for risk in ZoneRisk.among(replica.voters.map { zones[$0] }) {
                groups[risk, default: []].append(replica.group)
            }
        }
        return groups.map { MemberText.escaped($0.key.warning(forGroups: $0.value)) }.sorted()
    }
}
