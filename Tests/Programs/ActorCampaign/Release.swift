import RaftActors

/// A release of the service, with the calls that ``Load`` makes.
protocol Release: ActorProgram {
    /// Sends a token. A `delay` above 0 also sets a timer for that many milliseconds.
    static func add(_ token: Int, delay: Int, to id: String, _ client: ActorClient<Self>) async throws -> any Totals
    static func read(_ id: String, _ client: ActorClient<Self>) async throws -> any Totals
}

extension Release {
    static var commands: [any ParsableCommand.Type] { [Load<Self>.self, Round<Self>.self] }
    static func allows(_ call: ActorCall) -> Bool { ["load", "dev"].contains(call.callerName) }
}

/// An actor's state, and every reply. Tokens are random, so a sum tells which of them it contains.
protocol Totals: Sendable {
    var count: Int { get set }
    var sum: Int { get set }
    var pendingCount: Int { get set }
    var firedSum: Int { get set }
}

extension Totals {
    mutating func recordMessage(_ token: Int, setsTimer: Bool) {
        count += 1
        sum += token
        if setsTimer { pendingCount += 1 }
    }

    mutating func recordTimer(_ token: Int) {
        pendingCount -= 1
        firedSum += token
    }
}
