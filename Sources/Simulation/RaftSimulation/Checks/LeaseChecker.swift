internal import Raft

/// Invariant I17: During a leader's lease, no later term commits, given bounded clock drift.
///
/// This is checked in true time, at every moment.
///
/// This is stricter than clients need, because it includes leaders that are paused or have no reads. The clocks in the
/// simulation drift by no more than ``Configuration/maximumClockDrift``.
package enum LeaseChecker {
    package static func violation(_ nodes: [SimulatedNode], _ checker: SafetyChecker) -> Violation? {
        guard let newest = checker.committed.last?.id.term else { return nil }
        // Only nodes of this cluster: a recovery creates another one.
        for node in nodes where node.checker === checker {
            guard let lease = node.lease, newest > lease.term, node.now < lease.expiry else { continue }
            return Violation(
                invariant: "I17",
                text:
                    "node \(node.id) may serve reads for another \(lease.expiry - node.now) by its lease of term \(lease.term), but an entry of term \(newest) is committed"
            )
        }
        return nil
    }
}
