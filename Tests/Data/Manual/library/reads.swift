// with: Examples/StateMachines/InMemory/Counter.swift
import RaftRuntime

func read(node: RaftNode<Counter>) async throws {
    // block: let total
}
