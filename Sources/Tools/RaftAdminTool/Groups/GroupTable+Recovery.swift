// Finds hosts that are cut off, and not lost. The host that is asked to recover a group cannot tell the two apart.

extension GroupTable {
    /// Says why a host may still serve one of these groups. An emptied host may answer.
    func sign(ofRunning host: NodeID, groups: Set<String>) -> String? {
        guard let own = lists.first(where: { $0.host == host }) else {
            let other = lists.first { $0.knownHosts.contains(host) && !$0.unreachableHosts.contains(host) }
            return other.map { "host \($0.host) still reaches host \(host)" }
        }
        let running = own.replicas.first {
            groups.contains($0.group) && $0.voters.contains(host) && $0.role != NodeRole.stopped.rawValue
        }
        return running.map { "host \(host) still runs a voter of group \($0.group)" }
    }

    /// The host that says it leads a group, if `host` does not reach it.
    func leader(of group: String, cutOffFrom host: NodeID) -> NodeID? {
        guard let row = rows.first(where: { $0.replica.group == group }), let leader = row.leader,
            row.replica.role == NodeRole.leader.rawValue
        else { return nil }
        return brokenLinks.contains(BrokenLink(from: host, to: leader)) ? leader : nil
    }
}
