import RaftActors

/// No transaction spans two actors. So a transfer takes the money from one account, and a message brings it to the other.
struct Account: ReplicatedActor {
    static let kind = "account"
    static let messages: [any ActorMessage<Self>.Type] = [Deposit.self, Transfer.self, Credit.self]
    static let queries: [any ActorQuery<Self>.Type] = [Balance.self]

    /// An overflow would trap on every replica.
    private static let amounts = 1...1_000_000

    private var balance = 0

    /// A transfer that cannot arrive, such as one to an id that no account can have, comes back.
    mutating func undelivered(_ message: UndeliveredMessage, in context: inout Context) {
        balance += message.message(as: Credit.self)?.amount ?? 0
    }

    struct Deposit: ActorMessage {
        static let name = "deposit"
        enum Reply: Codable, Equatable {
            case done(balance: Int)
            case invalidAmount
        }
        var amount: Int

        func apply(to account: inout Account) -> Reply {
            guard amounts.contains(amount) else { return .invalidAmount }
            account.balance += amount
            return .done(balance: account.balance)
        }
    }

    struct Transfer: ActorMessage {
        static let name = "transfer"
        enum Reply: Codable, Equatable {
            case sent(balance: Int)
            case insufficientFunds(balance: Int)
            case invalidAmount
        }
        var amount: Int
        var receiver: String

        func apply(to account: inout Account, in context: inout Account.Context) -> Reply {
            guard amounts.contains(amount) else { return .invalidAmount }
            guard amount <= account.balance else { return .insufficientFunds(balance: account.balance) }
            account.balance -= amount
            context.send(Credit(amount: amount), to: receiver)
            return .sent(balance: account.balance)
        }
    }

    /// The second half of a transfer.
    struct Credit: ActorMessage {
        static let name = "credit"
        static let isOpenToClients = false
        var amount: Int

        func apply(to account: inout Account) { account.balance += amount }
    }

    struct Balance: ActorQuery {
        static let name = "balance"
        func answer(from account: Account) -> Int { account.balance }
    }
}
