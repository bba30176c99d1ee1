package import Raft
package import RaftStorage

/// What other threads may use of a replica.
package struct PublishedReplica<Machine: StateMachine>: Sendable {
    package let node: RaftNode<Machine>
    package let incarnation: Incarnation
    package let snapshots: SnapshotDirectory
    package let reads: any Loop
}

/// What the actors of a host publish for other threads.
struct PublishedState<Machine: StateMachine>: Sendable {
    /// Written by the ``ReplicaManager``.
    let groups = Locked<[String: PublishedReplica<Machine>]>([:])
    /// Why replicas have no node. Written by the ``ReplicaManager``.
    let failures = Locked<[String: RaftError]>([:])
    /// Written by the ``HostMonitor``.
    let status = Locked(HostStatus())
}
