import RaftActors

struct Counter: ReplicatedActor {
    static let kind = "counter"
    static let messages: [any ActorMessage<Self>.Type] = [Increment.self]
    var total = 0
}

struct Increment: ActorMessage {
    static let name = "increment"

    func apply(to counter: inout Counter) -> Int {
        counter.total += 1
        return counter.total
    }
}

@main
enum Counters: ActorProgram {
    static let actors: [any ReplicatedActor.Type] = [Counter.self]
    static let commands: [any ParsableCommand.Type] = [Count.self]
    static func allows(_ call: ActorCall) -> Bool { true }  // every client with a certificate
}

struct Count: AsyncParsableCommand {
    @Argument var name: String

    func run() async throws {
        try await withActorClient(Counters.self) { counters in
            let total = try await counters.actor(Counter.self, name).send(Increment())  // applied once
            print("\(name): \(total)")
        }
    }
}
