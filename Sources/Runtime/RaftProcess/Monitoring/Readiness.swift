package import Raft
internal import RaftProtocol

/// What a store has found out about itself, for ``ReadinessRules``.
package enum HealthObservation: Sendable {
    /// The process serves nothing, for this reason.
    case unavailable(String)
    /// The node's release changes results, so it serves nothing until the rollout ends. ``StopRules`` count its vote.
    case closedOnPurpose(String)
    /// The result of a linearizable read at a single node, and its status afterwards.
    case node(readFailure: RaftError?, NodeStatus)
    /// Why a host as a whole makes no progress, its groups that apply nothing, and why it lacks a replica or a vote.
    case host(problem: String?, stalledGroups: Set<String>, lack: String?)
}

/// The answers to the two questions about a process. Each is the reason for a no, and nil for a yes.
package struct Readiness: Equatable, Sendable {
    /// Can it serve clients? For load balancers.
    package var serving: String?
    /// Does it also hold all its data, and vote? For whoever stops the next member.
    package var ready: String?
    /// A stop of writes. It changes neither answer: reads go on, and only a rollout may end it.
    package var writeStop: String?
}

extension Readiness {
    init(unavailable reason: String) { self.init(serving: reason, ready: reason) }

    mutating func noteWriteStop(among differences: [HeldResponse.Item]) {
        guard let stop = differences.first(where: { $0.kind == HeldResponse.Item.stopKind }) else { return }
        writeStop = stop.group.isEmpty ? stop.text : "in group \(stop.group), \(stop.text)"
    }
}

/// Answers both questions for the server, an embedded node and a host. Pure.
///
/// A node stops serving only while it knows a leader: then a majority works without it. While there is no leader, every
/// node that has served since its start goes on, because no other one could do more. That does not hold for a node that was
/// removed: it hears no leader while the others work.
package struct ReadinessRules {
    private var hasServed = false

    package init() {}

    package mutating func judge(_ observation: HealthObservation) -> Readiness {
        switch observation {
        case .unavailable(let reason): return Readiness(unavailable: reason)
        case .closedOnPurpose(let reason): return Readiness(serving: reason, ready: nil)
        case .node(let failure, let status):
            let serving = refusal(readFailure: failure, leader: status.leader, isRemoved: status.isRemoved)
            let shortage = status.logShortage.map { "its disk is full: \($0.message)" }
            let own = serving ?? failure?.message ?? status.lackOfVote ?? shortage
            let link = StopRules.Group(seenBy: status).flatMap { StopRules.unreadiness(of: status.id, in: $0) }
            return Readiness(serving: serving, ready: own ?? link)
        // A host sends the callers of a group that it lacks to another one.
        case .host(let problem, let stalled, let lack):
            let serving = problem ?? stalled.min().map { "the state machine of group \($0) applies nothing" }
            return Readiness(serving: serving, ready: serving ?? lack)
        }
    }

    /// - Parameters:
    ///   - failure: why a linearizable read failed on this member; nil if it succeeded, so that the member has applied
    ///     everything that was acknowledged.
    ///   - leader: the leader in the member's status.
    /// - Returns: why the member cannot serve; nil if it can.
    mutating func refusal(readFailure failure: RaftError?, leader: LeaderHint?, isRemoved: Bool = false) -> String? {
        guard !isRemoved else {
            hasServed = false
            return "this node was removed from the cluster; stop it, or add it again with an empty data directory"
        }
        guard let failure else {
            hasServed = true
            return nil
        }
        // A leader that steps down fails its reads first, and still names itself in its status.
        let hasLeader = leader != nil && (failure.code != .notLeader || failure.leader != nil)
        return hasServed && !hasLeader ? nil : failure.message
    }
}
