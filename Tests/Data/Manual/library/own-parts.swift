// with: Examples/StateMachines/SQLite/Connection.swift
// with: Examples/StateMachines/SQLite/Database.swift
// with: Examples/StateMachines/SQLite/SQLGuard.swift
import Raft
import RaftRuntime

func visit(node: RaftNode<Database>, now: String) async throws {
    // block: _ = try await node.propose
}
