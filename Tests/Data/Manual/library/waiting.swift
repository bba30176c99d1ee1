// with: Examples/StateMachines/Durable/Votes.swift
import RaftRuntime

func wait(node: RaftNode<Votes>) async throws {
    // block: let index
}
