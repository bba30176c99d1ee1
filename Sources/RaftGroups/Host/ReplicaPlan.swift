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
