func trace<Machine>(node: RaftNode<Machine>, command: Machine.Command) async throws {
    // block: let tracer
}
