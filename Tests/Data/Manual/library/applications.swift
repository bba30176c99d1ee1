import RaftRuntime

func send(_ text: String, key: String) async throws {}

func start(listen: String, tls: TLSFiles, members: InitialMembers) async throws {
    // block: try await withRaftNode
}
