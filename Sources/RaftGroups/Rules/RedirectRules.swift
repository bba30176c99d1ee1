internal import Raft

/// Decides where a host sends the caller of a group that it does not serve.
enum RedirectRules {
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
