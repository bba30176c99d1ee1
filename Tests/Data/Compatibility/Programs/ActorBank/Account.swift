import RaftActors

/// No transaction spans two actors. So a transfer takes the money from one account, and an effect brings it to the other.
///
/// A backup saves the two at different moments, so a restore can keep only one half of a transfer.
struct Account: ReplicatedActor {
    static let kind = "account"
    static let messages: [any ActorMessage<Self>.Type] = [Deposit.self, Transfer.self, Credit.self]
    static let queries: [any ActorQuery<Self>.Type] = [Balance.self]

    /// Money on its way.
    struct Effect: Codable {
        var amount: Int
        var receiver: String
    }

    /// An overflow would trap on every replica.
    private static let amounts = 1...1_000_000

    private var balance = 0
    /// The keys of all transfers that have arrived. An effect can run again at any later time.
    private var credited: Set<String> = []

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
            case invalidAmount, invalidReceiver
        }
        var amount: Int
        var receiver: String

        func apply(to account: inout Account, in context: inout Account.Context) -> Reply {
            guard amounts.contains(amount) else { return .invalidAmount }
            // No actor can have another id, so the money would never arrive.
            guard (1...255).contains(receiver.utf8.count) else { return .invalidReceiver }
            guard amount <= account.balance else { return .insufficientFunds(balance: account.balance) }
            account.balance -= amount
            context.request(Effect(amount: amount, receiver: receiver))
            return .sent(balance: account.balance)
        }
    }

    /// The second half of a transfer.
    struct Credit: ActorMessage {
        static let name = "credit"
        var amount: Int
        var key: String

        func apply(to account: inout Account) {
            if account.credited.insert(key).inserted { account.balance += amount }
        }
    }

    struct Balance: ActorQuery {
        static let name = "balance"
        func answer(from account: Account) -> Int { account.balance }
    }
}
