import Foundation
import RaftActors

enum FirstRelease: Release {
    static let actors: [any ReplicatedActor.Type] = [Tally.self]

    static func configure(host: inout HostOptions, groups: inout Configuration) {
        if let bytes = ProcessInfo.processInfo.environment["CAMPAIGN_LOG_BYTES"].flatMap({ Int($0) }) {
            host.configuration.maximumLogBytes = bytes
        }
    }

    static func add(_ token: Int, delay: Int, to id: String, _ client: ActorClient<Self>) async throws -> any Totals {
        try await client.actor(Tally.self, id).send(Add(token: token, delay: delay))
    }

    static func read(_ id: String, _ client: ActorClient<Self>) async throws -> any Totals {
        try await client.actor(Tally.self, id).query(Look())
    }
}

struct Tally: ReplicatedActor, Totals, Equatable {
    static let kind = "tally"
    static let messages: [any ActorMessage<Self>.Type] = [Add.self]
    static let queries: [any ActorQuery<Self>.Type] = [Look.self]
    var count = 0
    var sum = 0
    var pendingCount = 0
    var firedSum = 0

    mutating func fire(_ alarm: Alarm, in context: inout Context) { recordTimer(alarm.token) }
}

struct Alarm: Codable, Hashable {
    var token: Int
}

struct Add: ActorMessage {
    static let name = "add"
    var token: Int
    var delay: Int

    func apply(to tally: inout Tally, in context: inout Tally.Context) -> Tally {
        tally.recordMessage(token, setsTimer: delay > 0)
        if delay > 0 { context.setTimer(Alarm(token: token), after: .milliseconds(delay)) }
        return tally
    }
}

struct Look: ActorQuery {
    static let name = "look"

    func answer(from tally: Tally) -> Tally { tally }
}
