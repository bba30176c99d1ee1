/// A requested change of the configuration: of its members, or of what it says about places.
package enum ConfigurationRequest: Hashable, Sendable {
    case membership(MembershipRequest)
    /// Adds a learner. The same entry records its zone.
    case add(NodeID, address: String, promotedWhenReady: Bool?, zone: String?)
    /// Sets or clears the zone of a member.
    case zone(NodeID, String?)
    /// Sets the zone in which the cluster should be led; nil for any.
    case preferredZone(String?)
    /// Sets in how many zones an entry must be on disk before it counts as committed.
    case durableZones(Int)
    /// Raises the version of the cluster, unless it is that high already.
    case version(ClusterVersion)
    /// The same for the version of the program.
    case programVersion(UInt32)
    case standby(StandbyRequest)

    /// The change, if it is one of members.
    package var membership: MembershipRequest? {
        switch self {
        case .membership(let request): request
        case .add(let id, let address, let isPromoted, _): .add(id, address: address, promotedWhenReady: isPromoted)
        case .zone, .preferredZone, .durableZones, .version, .programVersion, .standby: nil
        }
    }

    /// The same request, with this choice if it adds a learner and does not say whether to promote it.
    func promotingByDefault(_ isPromoted: Bool) -> ConfigurationRequest {
        switch self {
        case .membership(.add(let id, let address, nil)):
            .membership(.add(id, address: address, promotedWhenReady: isPromoted))
        case .add(let id, let address, nil, let zone):
            .add(id, address: address, promotedWhenReady: isPromoted, zone: zone)
        default: self
        }
    }
}
