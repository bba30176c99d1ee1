// with: Examples/StateMachines/Durable/Votes.swift
import RaftNodes

func start(listen: String, tls: TLSFiles, members: InitialMembers) async throws {
    // block: try await withRaftNode
}
