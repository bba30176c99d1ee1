// with: Examples/Election/Election.swift
// with: Examples/Election/Resource.swift
import RaftClient

func lead(client: KeyValueClient, store: Resource, report: String) async throws {
    // block: let leadership
}
