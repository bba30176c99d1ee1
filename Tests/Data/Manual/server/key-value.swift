// with: Examples/KeyValue/Election/Election.swift
// with: Examples/KeyValue/Election/Resource.swift

func connect() async throws {
    // block: let folder
}

func call(client: KeyValueClient, prefix: [UInt8], key: [UInt8], me: [UInt8], revision: UInt64) async throws {
    // block: let first
    // block: let result
    // block: for try await event
}

func lead(client: KeyValueClient, store: Resource, report: String) async throws {
    // block: let leadership
}
