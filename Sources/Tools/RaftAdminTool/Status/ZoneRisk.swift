/// A zone without which the other voters of a cluster, or of a group, are no majority.
struct ZoneRisk: Hashable {
    let zone: String
    /// The number of voters in the zone.
    let count: Int
    let voterCount: Int

    /// - Parameter zones: the zone of each voter; nil if it has none, or if that is not known.
    static func among(_ zones: [String?]) -> [ZoneRisk] {
        // A sole voter is no choice of zones.
        guard zones.count > 1 else { return [] }
        return Dictionary(grouping: zones.compactMap(\.self), by: ZoneID.init).values
            .map { names in ZoneRisk(zone: names.min() ?? "", count: names.count, voterCount: zones.count) }
            .sorted { $0.zone < $1.zone }
            .filter { $0.count * 2 >= $0.voterCount }
    }

    var warningForNodes: String {
        "\(share), so there is no majority without it; spread the voters over three zones, of which one may have only a witness"
    }

    /// - Parameter groups: the names of the groups that have this risk; at least one.
    func warning(forGroups groups: [String]) -> String {
        let first = groups.min() ?? ""
        let named = groups.count == 1 ? "group \(first)" : "\(groups.count) groups, such as \(first)"
        return "\(share) of \(named), so there is no majority without it; spread the voters over hosts in three zones"
    }

    private var share: String { "zone \(zone) has \(count) of the \(voterCount) voters" }
}
