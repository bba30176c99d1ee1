internal import Raft

/// Decides where a host sends the caller of a group that it does not serve.
enum RedirectRules {
    static func redirection(
        with error: RaftError, on id: NodeID, _ reports: Reports, silent: [NodeID], _ links: HostLinks
    ) -> Redirection {
        guard error.code == .notLeader || error.code == .unavailable else { return Redirection(error: error) }
        let living = EndingRules.living(in: reports)
        if let leader = EndingRules.leader(in: living)?.host {
            return Redirection(error: error, leader: leader == id ? nil : leader)
        }
        // Unless another replica names the leader, it may be on any silent host.
        let named = silent.filter { host in living.contains { $0.host != id && $0.report.leader == host } }
        let sought = named.isEmpty ? silent : named
        func gain(_ host: NodeID) -> Int { sought.count { links.reaches(from: host, to: $0) } }
        // Hosts with a replica come first, because they need not search for the leader.
        let useful = (living + reports).map(\.host).filter { $0 != id && gain($0) > 0 }
        return Redirection(error: error, detour: useful.max { gain($0) < gain($1) })
    }

    /// Names the leader, or else the running replica with the longest log. Only a deleted or ambiguous name is final.
    static func error(
        for name: String, on id: NodeID, because reason: String, _ reports: Reports, silent: [NodeID],
        address: (NodeID) -> String?
    ) -> RaftError {
        if EndingRules.isDeleted(reports) { return RaftError(.unknownNode, "group \(name) was deleted") }
        if let refusal = EndingRules.ambiguity(of: name, in: reports) { return refusal }
        let living = EndingRules.living(in: reports)
        let others = living.filter { $0.host != id && $0.report.stopReason == nil && !$0.report.isStarting }
        let text = "host \(id) does not serve group \(name): \(reason)"
        if let best = EndingRules.leader(in: others) ?? others.max(by: { $0.report.last < $1.report.last }) {
            return RaftError(.notLeader, text, leader: LeaderHint(id: best.host, address: address(best.host)))
        }
        guard silent.isEmpty else { return RaftError(.unavailable, "\(text), and the hosts \(silent) do not answer") }
        // Not final: a client may start before its group is created.
        let finding = living.isEmpty ? "no host has a group \(name)" : "\(text), and no other replica runs"
        return RaftError(.unavailable, "\(finding); see `raft group list`")
    }
}
