package import Raft

// Finds groups and hosts for callers. Both functions can be called on any thread.

extension GroupHost {
    /// Asks all hosts, which wakes no group. `done` gets the error that sends a caller to another replica, at best the leader.
    package func redirect(from name: String, _ done: @escaping @Sendable (RaftError) -> Void) {
        if let fault = FoundingRules.fault(ofName: name) { return done(fault) }
        loop.post(
            Block { [self] in
                askAll(.inquire, name) { [self] reports, failures in
                    done(redirection(from: name, reports, silent: failures.keys.sorted()))
                }
            })
    }

    private func redirection(from name: String, _ reports: Reports, silent: [NodeID]) -> RaftError {
        if EndingRules.isDeleted(reports) { return RaftError(.unknownNode, "group \(name) was deleted") }
        if let refusal = EndingRules.ambiguity(of: name, in: reports) { return refusal }
        let living = EndingRules.living(in: reports)
        let others = living.filter { $0.host != id && $0.report.stopReason == nil && !$0.report.isStarting }
        let own = stopReason(of: name)?.message ?? replicas[name]?.node?.gate.reason ?? "it has no replica"
        let text = "host \(id) does not serve group \(name): \(own)"
        if let best = EndingRules.leader(in: others) ?? others.max(by: { $0.report.last < $1.report.last }) {
            return RaftError(.notLeader, text, leader: LeaderHint(id: best.host, address: address(of: best.host)))
        }
        guard silent.isEmpty else { return RaftError(.unavailable, "\(text), and the hosts \(silent) do not answer") }
        // Not final: a client may start before its group is created.
        let finding = living.isEmpty ? "no host has a group \(name)" : "\(text), and no other replica runs"
        return RaftError(.unavailable, "\(finding); see `raft group list`")
    }

    package func findAddress(of host: NodeID, _ done: @escaping @Sendable (String?) -> Void) {
        loop.post(Block { [self] in done(address(of: host)) })
    }
}
