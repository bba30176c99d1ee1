internal import Raft

/// What the ``ReplicaManager`` tells the ``HostSupervisor``.
enum ReplicaEvent<Machine: StateMachine>: Sendable {
    /// The replica's node is about to be made.
    case starting(Replica<Machine>)
    /// The host no longer offers a node of this group.
    case withdrawn(String)
    /// The group has a tombstone now. `wasSound` says whether its replica had lacked nothing.
    case ended(String, wasSound: Bool)
    /// A member of this group has called, and this host has no replica of it.
    case missing(String)
}
