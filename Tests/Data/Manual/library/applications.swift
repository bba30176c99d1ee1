import RaftNodes
import ServiceLifecycle

func send(_ text: String, key: String) async throws {}

func start(listen: String, tls: TLSFiles, members: InitialMembers) async throws {
    // block: try await withRaftNode
}

func serve(listen: String, tls: TLSFiles, members: InitialMembers, web: any Service, logger: Logger) async throws {
    // block: let raft = try await RaftNodeService
}
