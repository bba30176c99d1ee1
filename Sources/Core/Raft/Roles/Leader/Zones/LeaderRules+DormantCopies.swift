// Puts the setting of copies from before a restore or a recovery in force again.

extension LeaderRules {
    /// The configuration in which the dormant setting holds; nil if there is none, or if writes would have to wait for it.
    func wakingCopies(in configuration: ClusterConfiguration, _ state: borrowing NodeState) -> ClusterConfiguration? {
        guard let count = configuration.policy.dormantZones else { return nil }
        // A new member may need long for its snapshot.
        guard DataCopies(configuration, progress, state).inZones(count) >= state.membership.currentID.index else {
            return nil
        }
        var policy = configuration.policy
        policy.durableZones = count
        policy.dormantZones = nil
        guard let next = MembershipChange.placing(configuration.members, policy, in: bound(configuration, state)),
            lostZones(from: configuration, to: next, isForced: false, state) == nil
        else { return nil }
        return next
    }
}
