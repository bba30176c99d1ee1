// The versions below `lowest`. No leader of this release takes a command at them, but stored entries have them.

extension ClusterVersion {
    /// Brought zones, witnesses and the rest of a configuration's policy.
    package static let places = ClusterVersion(rawValue: 2)
    /// Brought standbys.
    package static let standbys = ClusterVersion(rawValue: 4)
}

extension ClusterConfiguration.Policy {
    /// The version that is stored with this policy and these members: at least the one that brought what they use.
    ///
    /// The hash of a cluster's initial configuration is its generation id, so the same members must keep the same bytes.
    func storedVersion(with members: [ClusterConfiguration.Member]) -> ClusterVersion {
        if hasStandbySettings || members.contains(where: \.isStandby) { return max(version, .standbys) }
        let hasPlaces = self != Self() || members.contains { $0.zone != nil || $0.isWitness }
        return hasPlaces ? max(version, .places) : version
    }
}
