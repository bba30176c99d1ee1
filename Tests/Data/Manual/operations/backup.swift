// with: Examples/StateMachines/Durable/Votes.swift
import RaftNodes

func save(node: RaftNode<Votes>) async throws {
    // block: try await node.saveBackup
}
