func trace<Machine>(node: RaftNode<Machine>, command: Machine.Command) async throws where Machine.Output: Codable {
    // block: let tracer
}

enum Shop: ActorProgram {
    static let actors: [any ReplicatedActor.Type] = []
    static func allows(_ call: ActorCall) -> Bool { true }
}

// block: extension Shop
