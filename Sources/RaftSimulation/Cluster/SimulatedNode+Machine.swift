internal import Raft

extension SimulatedNode {
    /// Creates the node for a process that starts, with the state machine that belongs to it.
    func makeNode(_ parts: NodeParts) throws -> any RunningNode {
        if let guest { return try guest.makeNode(parts) }
        if settings.environment.isWitness { return try parts.makeNode(WitnessMachine(), parts.configuration) }
        let (checker, id) = (checker, id)
        return try parts.makeNode(
            SimulatedStore(
                willApply: parts.willApply,
                onApply: { checker.applied($0, at: $1, on: id, state: $2) },
                onRestore: { checker.restored($0, after: $1, through: $2, on: id) }), parts.configuration)
    }
}
