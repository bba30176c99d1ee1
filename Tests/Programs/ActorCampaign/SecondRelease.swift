import RaftActors

/// The first release with another name for every type. Only the stored names are the same.
enum SecondRelease: Release {
    static let actors: [any ReplicatedActor.Type] = [Account.self]
    static let version: UInt32 = 1

    static func add(_ token: Int, delay: Int, to id: String, _ client: ActorClient<Self>) async throws -> any Totals {
        try await client.actor(Account.self, id).send(Deposit(token: token, delay: delay))
    }

    static func read(_ id: String, _ client: ActorClient<Self>) async throws -> any Totals {
        try await client.actor(Account.self, id).query(Balance())
    }
}

struct Account: ReplicatedActor, Totals, Equatable {
    static let kind = "tally"
    static let messages: [any ActorMessage<Self>.Type] = [Deposit.self]
    static let queries: [any ActorQuery<Self>.Type] = [Balance.self]
    var count = 0
    var sum = 0
    var pendingCount = 0
    var firedSum = 0

    mutating func fire(_ reminder: Reminder, in context: inout Context) { recordTimer(reminder.token) }
}

struct Reminder: Codable, Hashable {
    var token: Int
}

struct Deposit: ActorMessage {
    static let name = "add"
    var token: Int
    var delay: Int

    func apply(to account: inout Account, in context: inout Account.Context) -> Account {
        account.recordMessage(token, setsTimer: delay > 0)
        if delay > 0 { context.setTimer(Reminder(token: token), after: .milliseconds(delay)) }
        return account
    }
}

struct Balance: ActorQuery {
    static let name = "look"

    func answer(from account: Account) -> Account { account }
}
