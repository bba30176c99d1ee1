// A group records a host's new zone as soon as its copies allow that. Until then it counts the host for no zone.

extension GroupList {
    /// The zone that a check may count for this host in the group of a replica. While the record is about to change, that is none.
    func countedZone(in replica: Replica?) -> String? {
        guard let replica, let recorded = replica.recordedZone else { return zone }
        return zoneProblem(of: replica) == nil ? recorded : nil
    }

    /// Nil unless a group records another zone for this host than the host has.
    func zoneProblem(of replica: Replica) -> String? {
        guard let zone, let recorded = replica.recordedZone, !ZoneID.areSame(zone, recorded) else { return nil }
        let remedy =
            replica.durableZones > 1 ? "; if too few zones would be left, lower `raft member copies`" : ""
        return MemberText.escaped(
            "host \(host) is in zone \(zone), but is recorded in \(recorded), so it counts for none") + remedy
    }
}
