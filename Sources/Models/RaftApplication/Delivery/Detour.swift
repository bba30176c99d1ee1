package import Raft

/// The way to a group's leader through a third host, for a host that cannot reach all others. Pure.
package struct Detour: Equatable, Sendable {
    /// The hosts that may be able to reach the leader.
    let hosts: [NodeID]
    /// Whether to try it before the direct way, which would only use up its time.
    let comesFirst: Bool

    /// For a host that has a replica of the group.
    ///
    /// - Parameter leader: the one that this replica hears.
    package init(from host: NodeID, unreachable: [NodeID], voters: [NodeID], leader: NodeID?) {
        hosts = Set(voters).subtracting(unreachable + [host]).sorted()
        comesFirst = leader.map(unreachable.contains) ?? true
    }

    /// For a host that has no replica of the group, and so does not know where the group is.
    package init(from host: NodeID, unreachable: [NodeID], knownHosts: [NodeID]) {
        hosts = Set(knownHosts).subtracting(unreachable + [host]).sorted()
        comesFirst = false
    }
}
