// with: docs/library/applications.md
import RaftRuntime
import ServiceLifecycle

func send(_ text: String, key: String) async throws {}

func serve(listen: String, tls: TLSFiles, members: InitialMembers, web: any Service, logger: Logger) async throws {
    // block: let raft = try await ApplicationService
}
