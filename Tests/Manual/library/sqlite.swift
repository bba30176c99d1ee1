// with: Examples/SQLite/Connection.swift
// with: Examples/SQLite/Database.swift
// with: Examples/SQLite/SQLGuard.swift
import Raft

func visit(node: RaftNode<Database>, now: String) async throws {
    // block: _ = try await node.propose
}
