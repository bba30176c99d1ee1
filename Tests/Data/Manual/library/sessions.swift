// with: Examples/StateMachines/InMemory/Counter.swift
import RaftRuntime

func propose(command: Counter.Add, leader: RaftNode<Counter>) async throws {
    // block: let session
}
