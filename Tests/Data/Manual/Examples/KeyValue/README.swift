// with: Examples/KeyValue/Election/Election.swift
// with: Examples/KeyValue/Election/Resource.swift
import RaftClient

func lead(client: KeyValueClient, store: Resource, report: String) async throws {
    // block: let leadership
}
