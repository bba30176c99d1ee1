// with: docs/library/applications.md
// with: Examples/StateMachines/Durable/Votes.swift
import Raft
import RaftSimulation

func pin() throws {
    // block: let conformance
}
