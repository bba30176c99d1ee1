// with: Examples/StateMachines/InMemory/Counter.swift
import RaftNodes

func write(command: Counter.Add, node: RaftNode<Counter>) async throws {
    // block: let total = try await node.write
    // block: let receipt = try await node.write
}

func query(node: RaftNode<Counter>) async throws {
    // block: let total = try await node.query
}
