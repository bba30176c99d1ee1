/// Decides whether a group is at least as safe after one member has taken the place of a voter. Pure.
///
/// If the target has every working link that the source has, the new voters survive each failure that the old ones did. A
/// source that does not count has no links, so a broken link never holds up a repair.
package enum MoveSafety {
    /// Returns the reason why the group would be less safe; nil if it would not.
    ///
    /// - Parameter group: The members before the move. The target may be among its learners.
    package static func refusal(
        ofReplacing source: NodeID, by target: StopRules.Member, in group: StopRules.Group
    ) -> String? {
        guard source != target.id, let old = group.members.first(where: { $0.id == source }) else { return nil }
        let others = group.members.filter { $0.id != source && $0.id != target.id }
        let zoneCount = possibleZoneCount(of: others + [target])
        if zoneCount < group.durableZones, zoneCount < possibleZoneCount(of: group.members) {
            return
                "each write needs copies in \(group.durableZones) zones, and \(zoneCount) would be left; add a host in another zone, or lower `raft member copies`"
        }
        guard old.fault == nil else { return nil }
        let lost = others.filter { $0.isVoter && $0.answers && $0.isLinked(with: old) && !$0.isLinked(with: target) }
        guard !lost.isEmpty else { return nil }
        let links = lost.flatMap { BrokenLink.among([($0.id, $0.unreached), (target.id, target.unreached)]) }
        return BrokenLink.sentences(links, noun: "host").joined(separator: "; ") + "; repair the network"
    }

    /// A member whose zone is not known here may be in any. The leader knows, and checks the change again.
    private static func possibleZoneCount(of members: [StopRules.Member]) -> Int {
        let zones = members.compactMap(\.zone)
        return ZoneID.count(of: zones) + members.count - zones.count
    }
}
