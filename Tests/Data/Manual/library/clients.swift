// with: Examples/StateMachines/Durable/Votes.swift
import RaftNodes

// block: struct Count

func call() async throws {
    // block: let tls = TLSFiles(certificate: "client
}

func administer() async throws {
    // block: let tls = TLSFiles(certificate: "admin
}

func wait(node: RaftNode<Votes>) async throws {
    // block: let index
}
