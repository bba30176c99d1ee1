package import Raft

/// What a host has found out about a group that it cannot serve.
package struct Redirection: Sendable {
    /// Sends the caller to another replica, at best the leader.
    package let error: RaftError
    /// The leader, if it is another host and has answered.
    package var leader: NodeID?
    /// If no leader has answered: a host that reaches hosts which this one does not.
    package var detour: NodeID?
}
