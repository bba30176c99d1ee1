import RaftActors

struct Cart: ReplicatedApplication, Codable {
    enum Command: ReplicatedCommand, Codable { case add(String) }
    struct Items: Query {
        func answer(from cart: Cart) -> [String] { [] }
    }
    typealias Effect = String
    mutating func apply(_ command: Command, in context: inout Context) -> Int { 0 }
}

func call(tls: TLSFiles) async throws {
    // block: try await withClusterClient
}

// The first block has a cart that is a plain state machine.
enum Plain {
    struct Cart: StateMachine, Codable {
        enum Command: ReplicatedCommand, Codable { case add(String) }
        mutating func apply(_ command: Command, at id: LogID) -> Int { 0 }
    }

    static func start(tls: TLSFiles) async throws {
        // block: try await withRaftHost
    }
}
