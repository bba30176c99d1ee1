import RaftNodes

func send(_ text: String, key: String) async throws {}

func serve(flags: NodeFlags) async throws {
    // block: let raft = try await RaftNodeService
}
