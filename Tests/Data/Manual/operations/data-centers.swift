// with: Examples/StateMachines/Durable/Votes.swift
import RaftRuntime

func start(tls: TLSFiles, members: InitialMembers) async throws {
    // block: let raft
}

func administer(admin: AdminClient) async throws {
    // block: try await admin.setDurableZones
    // block: try await admin.setPreferredZone
}

func write(node: RaftNode<Votes>) async throws {
    // block: try await node.write
}
