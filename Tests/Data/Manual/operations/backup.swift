// with: Examples/StateMachines/Durable/Votes.swift
import RaftRuntime

func backUp(options: inout NodeOptions<Votes>) {
    // block: options.backup
}

func upload(options: inout NodeOptions<Votes>) {
    // block: let rclone
}

func save(node: RaftNode<Votes>) async throws {
    // block: try await node.saveBackup
}
