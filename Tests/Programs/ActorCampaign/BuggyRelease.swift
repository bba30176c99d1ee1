import RaftActors

/// The first release with a second kind of actor, which has a bug in each place where the library calls a program.
enum BuggyRelease: Release {
    static let actors: [any ReplicatedActor.Type] = [Tally.self, Faulty.self]
    static let commands: [any ParsableCommand.Type] = [Load<Self>.self, Strike.self]

    static func allows(_ call: ActorCall) -> Bool {
        if call.kind == Faulty.kind, call.name == Enter.name { Place.allows.strike(call.id) }
        return true
    }

    static func run(on host: ActorHost<Self>) async {
        host.onEffect(of: Faulty.self) { id, _, _, _ in
            Place.effect.strike(id)
            await Task.detached { Place.callback.strike(id) }.value
        }
    }

    static func add(_ token: Int, delay: Int, to id: String, _ client: ActorClient<Self>) async throws -> any Totals {
        try await client.actor(Tally.self, id).send(Add(token: token, delay: delay))
    }

    static func read(_ id: String, _ client: ActorClient<Self>) async throws -> any Totals {
        try await client.actor(Tally.self, id).query(Look())
    }
}

/// Where a bug is. It strikes for the actor named `PLACE-trap`.
enum Place: String {
    case query, allows, decoding, effect, limits, callback, message, reply, timer, state

    func strike(_ id: String) {
        if id == "\(self)-trap" { print([0][id.count]) }
    }
}

struct Faulty: ReplicatedActor {
    static let kind = "faulty"
    static let messages: [any ActorMessage<Self>.Type] = [Act.self, Enter.self]
    static let queries: [any ActorQuery<Self>.Type] = [Ask.self]
    typealias Effect = String

    /// Its coding has the bugs.
    struct Name: Codable, Equatable {
        let id: String
        let place: String

        func encode(to encoder: any Encoder) throws {
            Place(rawValue: place)?.strike(id)
            try [id, place].encode(to: encoder)
        }
    }

    var name: Name?

    static func limits(of id: String) -> EffectLimits {
        Place.limits.strike(id)
        return EffectLimits()
    }

    mutating func fire(_ id: String, in context: inout Context) { Place.timer.strike(id) }
}

extension Faulty.Name {
    init(from decoder: any Decoder) throws {
        let parts = try [String](from: decoder)
        self.init(id: parts.first ?? "", place: parts.last ?? "")
    }
}

struct Act: ActorMessage {
    static let name = "act"
    var id: String

    func apply(to faulty: inout Faulty, in context: inout Faulty.Context) -> Faulty.Name {
        Place.message.strike(id)
        context.request(id)
        context.setTimer(id, after: .milliseconds(100))
        faulty.name = Faulty.Name(id: id, place: "\(Place.state)")
        return Faulty.Name(id: id, place: "\(Place.reply)")
    }
}

/// Has the bugs that strike before the log. With one name for all, the third bug would hold it for every actor.
struct Enter: ActorMessage {
    static let name = "enter"
    var id: String

    func apply(to faulty: inout Faulty, in context: inout Faulty.Context) {}
}

extension Enter {
    init(from decoder: any Decoder) throws {
        id = try decoder.container(keyedBy: CodingKeys.self).decode(String.self, forKey: .id)
        if !CommandLine.arguments.contains("strike") { Place.decoding.strike(id) }
    }
}

struct Ask: ActorQuery {
    static let name = "ask"
    var id: String

    func answer(from faulty: Faulty) -> Int {
        Place.query.strike(id)
        return 0
    }
}

struct Strike: AsyncParsableCommand {
    static let configuration = CommandConfiguration(abstract: "Call the actor for which a bug strikes.")

    @Argument(help: "Such as query-trap.") var bug: String

    func run() async throws {
        try await withActorClient(BuggyRelease.self) { client in
            let actor = client.actor(Faulty.self, bug)
            if bug.hasPrefix("\(Place.query)") {
                _ = try await actor.query(Ask(id: bug), timeout: .seconds(60))
            } else if bug.hasPrefix("\(Place.allows)") || bug.hasPrefix("\(Place.decoding)") {
                try await actor.send(Enter(id: bug), timeout: .seconds(60))
            } else {
                try await actor.send(Act(id: bug), timeout: .seconds(60))
            }
        }
    }
}
