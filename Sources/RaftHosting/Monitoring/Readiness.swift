internal import Raft

/// Decides whether a member is ready to serve. Pure.
///
/// A member that is not ready gets no clients, and no other member may be stopped meanwhile. So a member is taken out only
/// while it knows a leader: then a majority works without it. While there is no leader, every member that was ready since
/// its start stays ready, because no other one could do more. That does not hold for a node that was removed: it hears no
/// leader while the others work.
struct ReadinessRules {
    private var wasReady = false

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

/// Checks whether one node is ready.
final class Readiness<Machine: StateMachine>: Sendable {
    private let node: RaftNode<Machine>
    private let isWitness: Bool
    private let rules = Locked(ReadinessRules())

    /// A healthy member answers a read within a few milliseconds. The check of Kubernetes waits for a few seconds.
    private static var patience: Duration { .seconds(1) }

    init(_ node: RaftNode<Machine>, isWitness: Bool) {
        self.node = node
        self.isWitness = isWitness
    }

    /// - Parameter done: called once, on any thread, with the reason why the node is not ready.
    func check(_ done: @escaping @Sendable (String?) -> Void) {
        // A witness has no state to read. It does its work as soon as it follows a leader.
        guard !isWitness else {
            let status = node.status
            guard status.leader == nil else { return done(judge(nil)) }
            return done(judge(RaftError(.notLeader, status.noLeaderReason ?? "there is no leader")))
        }
        node.look(.linearizable, timeout: Self.patience) { [self] _ in
            done(judge(nil))
        } failure: { [self] error in
            done(error.code == .stopped || error.code == .unavailable ? error.message : judge(error))
        }
    }

    private func judge(_ failure: RaftError?) -> String? {
        let status = node.status
        return rules.withLock { $0.refusal(readFailure: failure, leader: status.leader, isRemoved: status.isRemoved) }
    }
}
