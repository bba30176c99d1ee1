struct Cart: StateMachine, Codable {
    enum Command: ReplicatedCommand, Codable { case add(String) }
    mutating func apply(_ command: Command, at id: LogID) -> Int { 0 }
}

func start(tls: TLSFiles) async throws {
    // block: try await withRaftHost
}

func skip(options: inout HostOptions) {
    // block: options.configuration.skippedEntries
}
