// with: Examples/StateMachines/Durable/Votes.swift
import RaftNodes

func administer(node: RaftNode<Votes>) async throws {
    // block: try await node.membership.setZone
    // block: try await node.membership.setDurableZones
    // block: try await node.membership.setPreferredZone
}

func write(node: RaftNode<Votes>) async throws {
    // block: try await node.write
}
