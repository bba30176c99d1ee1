import RaftNodes

func send(_ text: String, key: String) async throws {}

// block: extension Reminders: NodeProgram

func serve(flags: NodeFlags) async throws {
    // block: let raft = try await RaftNodeService
}
