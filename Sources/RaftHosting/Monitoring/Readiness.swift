package import Raft

/// What a store has found out about itself, for ``ReadinessRules``.
package enum HealthObservation: Sendable {
    /// The process serves nothing, for this reason.
    case unavailable(String)
    /// The result of a linearizable read at a single node, and its status afterwards.
    case node(readFailure: RaftError?, leader: LeaderHint?, isRemoved: Bool)
    /// Why a host as a whole makes no progress, and its groups that apply nothing.
    case host(problem: String?, stalledGroups: Set<String>)
}

/// Decides whether a process is ready to serve. Pure.
///
/// A member that is not ready gets no clients, and no other member may be stopped meanwhile. So a member is taken out only
/// while it knows a leader: then a majority works without it. While there is no leader, every member that was ready since
/// its start stays ready, because no other one could do more. That does not hold for a node that was removed: it hears no
/// leader while the others work.
struct ReadinessRules {
    private var wasReady = false

    /// Returns why the process is not ready; nil if it is.
    mutating func refusal(_ observation: HealthObservation) -> String? {
        switch observation {
        case .unavailable(let reason): reason
        case .node(let failure, let leader, let isRemoved):
            refusal(readFailure: failure, leader: leader, isRemoved: isRemoved)
        // Whether a group has a leader says little about one host's health.
        case .host(let problem, let stalled):
            problem ?? stalled.min().map { "the state machine of group \($0) applies nothing" }
        }
    }

    /// - Parameters:
    ///   - failure: why a linearizable read failed on this member; nil if it succeeded, so that the member has applied
    ///     everything that was acknowledged.
    ///   - leader: the leader in the member's status.
    /// - Returns: why the member is not ready; nil if it is.
    mutating func refusal(readFailure failure: RaftError?, leader: LeaderHint?, isRemoved: Bool = false) -> String? {
        guard !isRemoved else {
            wasReady = false
            return "this node was removed from the cluster; stop it, or add it again with an empty data directory"
        }
        guard let failure else {
            wasReady = true
            return nil
        }
        // A leader that steps down fails its reads first, and still names itself in its status.
        let hasLeader = leader != nil && (failure.code != .notLeader || failure.leader != nil)
        return wasReady && !hasLeader ? nil : failure.message
    }
}
