package import Raft
package import RaftGroups

/// What a program runs in the groups of a ``GroupServer``.
package struct HostProgram<Machine: StateMachine>: Sendable {
    package typealias Assemble =
        @Sendable (ReplicaPlan<Machine>, SharedServices) throws -> (RaftNode<Machine>, ReplicaServices)

    let machine: @Sendable (_ group: String) throws -> sending Machine
    let fingerprint: @Sendable (_ machine: Any) -> StateFingerprint
    let assemble: Assemble
    package var isApplication = false
    package var servesClients = false
    /// Returns why no call for a group of this name can ever be served.
    package var refusalOfGroup: (@Sendable (_ name: String) -> String?)?

    package init(
        machine: @escaping @Sendable (_ group: String) throws -> sending Machine,
        fingerprint: @escaping @Sendable (_ machine: Any) -> StateFingerprint, assemble: @escaping Assemble
    ) {
        self.machine = machine
        self.fingerprint = fingerprint
        self.assemble = assemble
    }
}
