func connect() async throws {
    // block: let folder
}

func call(client: KeyValueClient, prefix: [UInt8], key: [UInt8], me: [UInt8], revision: UInt64) async throws {
    // block: let result
    // block: let watch
}
