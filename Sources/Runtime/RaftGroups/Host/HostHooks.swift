package import Raft
package import RaftStorage

/// What a program or a simulation attaches to a host when it starts it.
package struct HostHooks<Machine: StateMachine>: Sendable {
    /// Nil for plain nodes.
    package var owner: (any ReplicaOwner<Machine>)?
    /// Hears once of a host whose restore has superseded this one.
    package var onSuperseded: (@Sendable (NodeID) -> Void)?
    /// Decides about each write that another host's replica forwards to a leader here; nil accepts it.
    package var refusesForwarded: @Sendable (NodeID, ForwardedCaller?) -> String? = { _, _ in nil }
    /// For the simulator: sees the stores of each replica that starts, and may wrap that of its snapshots.
    package var observer: (@Sendable (_ name: String, ReplicaStore, SnapshotDirectory) throws -> any SnapshotStore)?
    /// For the simulator, which tracks every index: how many indexes a recovery skips.
    package var recoveryGap: UInt64?
    /// For the simulator: sees the plan of each recovery, on a loop for builds.
    package var onRecovery: (@Sendable (RecoveryPlan) -> Void)?

    package init(owner: (any ReplicaOwner<Machine>)? = nil) { self.owner = owner }
}
