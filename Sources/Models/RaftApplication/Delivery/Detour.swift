package import Raft

/// The way to a group's leader through a third host, for a host whose direct way may be broken. Pure.
package struct Detour: Equatable, Sendable {
    /// The hosts that may be able to reach the leader.
    let hosts: [NodeID]
    /// Whether to try it before the direct way, which would only use up its time.
    let comesFirst: Bool

    /// For a host that has a replica of the group. Nil if it reaches all others and hears the leader.
    ///
    /// - Parameter leader: the one that this replica hears. It hears none if only the link from the leader is broken.
    package init?(from host: NodeID, unreachable: [NodeID], knownHosts: [NodeID], voters: [NodeID], leader: NodeID?) {
        guard !unreachable.isEmpty || leader == nil else { return nil }
        // Without a leader, the replica may not have learned that it and the voters that it knows were replaced.
        hosts = Set(leader == nil ? voters + knownHosts : voters).subtracting(unreachable + [host]).sorted()
        comesFirst = leader.map(unreachable.contains) ?? !unreachable.isEmpty
    }

    /// For a host that has no replica of the group, and so does not know where the group is. Nil if it reaches all others.
    package init?(from host: NodeID, unreachable: [NodeID], knownHosts: [NodeID]) {
        guard !unreachable.isEmpty else { return nil }
        hosts = Set(knownHosts).subtracting(unreachable + [host]).sorted()
        comesFirst = false
    }
}
