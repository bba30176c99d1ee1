import RaftActors

// A program that uses what 0.6.0 has added to the public interface. It is only compiled: a target of its own would cost
// every build a link.
//
// Do not adapt this code to the library: when it stops compiling, the library broke its users.

enum BoxOffice: ActorProgram {
    static let actors: [any ReplicatedActor.Type] = [Show.self]
    static func allows(_ call: ActorCall) -> Bool { true }

    static func configure(host: inout HostOptions, groups: inout Configuration) {
        host.configuration.memoryLimitBytes = 1 << 30
        groups.maximumSharedReplyBytes = 1 << 20
        groups.joinsDrill = false
        groups.performsEffectsInDrill = true
    }

    struct Show: ReplicatedActor {
        static let kind = "show"
        static let messages: [any ActorMessage<Self>.Type] = [Book.self]

        var freeSeats = 100
    }

    struct Book: ActorMessage {
        static let name = "book"
        var seats: Int

        func apply(to show: inout Show, in context: inout Show.Context) -> Bool {
            guard seats > 0, seats <= show.freeSeats else {
                context.refuse()
                return false
            }
            show.freeSeats -= seats
            return true
        }
    }

    static func book(_ json: String, for id: String, with client: ActorClient<Self>) async throws -> String {
        do {
            return try await client.actor(kind: Show.kind, id).withReadableJSON.send(Book.name, json: json)
        } catch {
            if error.reason == .held || error.reason == .noMemory { return "try again later" }
            if error.reason == .revoked { return "ask for a new certificate" }
            throw error
        }
    }

    static func needsOperator(_ error: RaftError) -> Bool { error.isHeld }

    static func trace(_ options: inout ActorClient<Self>.Options, with tracer: any NodeTracer) {
        options.tracer = tracer.callTracer
    }

    /// A place for replaced states that passes them on to a snapshot store.
    struct Evidence: ReplacedStateStore {
        let store: any SnapshotStore

        var replacedStatePath: String { store.replacedStateStore?.replacedStatePath ?? "a snapshot" }

        func beginReplacedState() throws -> any SnapshotWriter {
            try store.replacedStateStore?.beginReplacedState() ?? store.begin(.own)
        }
    }
}
