import RaftNodes

func send(_ text: String, key: String) async throws {}

func follow(_ chat: ClusterClient<Chat>, saved: inout EventPosition) async throws {
    // block: for try await page in chat.events
}

// block: extension Reminders: NodeProgram

func serve(flags: NodeFlags) async throws {
    // block: let raft = try await RaftNodeService
}
