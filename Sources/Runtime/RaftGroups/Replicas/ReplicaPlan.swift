package import Logging
package import Raft

/// A replica whose node is about to be made.
package struct ReplicaPlan<Machine: StateMachine> {
    package let name: String
    package let incarnation: Incarnation
    package var configuration: Configuration
    package let loop: any Loop
    package let logger: Logger
    /// Call it once, with the completed configuration.
    package let makeNode: (Configuration) throws(RaftError) -> RaftNode<Machine>
}

/// Makes the node of each replica of a ``GroupHost``, and keeps what belongs to it. Called on the host's loop.
package protocol ReplicaOwner<Machine>: Sendable {
    associatedtype Machine: StateMachine

    func makeNode(_ plan: ReplicaPlan<Machine>) throws(RaftError) -> RaftNode<Machine>
    /// The host no longer offers a replica of this group.
    func forget(_ name: String)
}
