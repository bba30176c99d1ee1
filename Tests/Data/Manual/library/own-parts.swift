// with: Examples/StateMachines/SQLite/Connection.swift
// with: Examples/StateMachines/SQLite/Database.swift
// with: Examples/StateMachines/SQLite/SQLGuard.swift
// with: docs/library/applications.md
import Raft
import RaftRuntime
import ServiceLifecycle

func visit(node: RaftNode<Database>, now: String) async throws {
    // block: _ = try await node.propose
}

func send(_ text: String, key: String) async throws {}

func serve(listen: String, tls: TLSFiles, members: InitialMembers, web: any Service, logger: Logger) async throws {
    // block: let raft = try await ApplicationService
}
