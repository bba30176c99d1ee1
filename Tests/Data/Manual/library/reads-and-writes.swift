// with: Examples/StateMachines/InMemory/Counter.swift
import RaftRuntime

func read(node: RaftNode<Counter>) async throws {
    // block: let total
}

func propose(command: Counter.Add, leader: RaftNode<Counter>) async throws {
    // block: let session
}
