import RaftActors

// block: struct Inventory

func call(files: TLSFiles) async throws {
    // block: try await withActorClient
}

// block: struct Order

// block: struct Reminder

struct Mailer {
    func send(_ text: String, to receiver: String, idempotencyKey: String) async throws {}
}

func run(on host: ActorHost<some ActorService>, mailer: Mailer) {
    // block: host.onEffect
}
