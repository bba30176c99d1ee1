package import Raft

extension ConfigurationRequest {
    /// The request in words, for the audit log.
    package var action: String {
        switch self {
        case .membership(let request): request.action
        case .add(let id, let address, _, let zone):
            "add member \(id) at \(address)" + (zone.map { " in zone \($0)" } ?? "")
        case .zone(let id, let zone): "set the zone of member \(id) to \(zone ?? "none")"
        case .preferredZone(let zone): "set the leader's zone to \(zone ?? "none")"
        case .durableZones(let count): "require copies in \(count) zones"
        case .version(let version): "raise the cluster's version to \(version)"
        case .programVersion(let version): "raise the program's version to \(version)"
        case .standby(.mark(let id, let isOn)): "\(isOn ? "mark" : "unmark") member \(id) as a standby"
        case .standby(.delay(let delay)): "let standbys replace voters after \(delay)"
        case .standby(.pause(let isOn)): "\(isOn ? "pause" : "resume") standbys"
        }
    }
}

extension MembershipRequest {
    package var action: String {
        switch self {
        case .add(let id, let address, _): "add member \(id) at \(address)"
        case .promote(let id): "promote member \(id)"
        case .promoteWhenReady(let id, let isOn): "\(isOn ? "promote" : "do not promote") member \(id) when it is ready"
        case .prefer(let id, let preference): "set the preference of member \(id) to \(preference)"
        case .demote(let id): "demote member \(id)"
        case .remove(let id): "remove member \(id)"
        case .replaceVoters(let ids, let keepsOthers):
            "make \(ids) the voters, and \(keepsOthers ? "keep" : "remove") the others"
        case .changeAddress(let id, let address): "move member \(id) to \(address)"
        case .allowLeases(let window): window.map { "allow leader leases of \($0)" } ?? "forbid leader leases"
        case .redirect(let ids): "redirect the change in progress to the voters \(ids)"
        }
    }
}
