internal import Raft

extension SimulatedNode {
    /// Creates the node for a process that starts, with the state machine that belongs to it.
    func makeNode(_ parts: NodeParts) throws -> any RunningNode {
        if let guest { return try guest.makeNode(parts) }
        if settings.isWitness { return try makeNode(parts, WitnessMachine()) }
        let (checker, id) = (checker, id)
        return try makeNode(
            parts,
            SimulatedStore(
                willApply: parts.willApply,
                onApply: { checker.applied($0, at: $1, on: id, state: $2) },
                onRestore: { checker.restored($0, after: $1, through: $2, on: id) }))
    }

    private func makeNode<Machine: StateMachine>(
        _ parts: NodeParts, _ machine: sending Machine
    ) throws -> RaftNode<Machine> {
        try RaftNode(
            configuration: parts.configuration, machine: machine, store: parts.store, transport: parts.transport,
            loops: parts.loops, bootstrap: parts.members, snapshots: parts.snapshots, peers: parts.peers,
            seed: parts.seed, logger: parts.logger)
    }
}
