import RaftActors

/// A release of the bank, whose accounts pay each other with messages.
protocol BankRelease: ActorProgram {}

extension BankRelease {
    static var actors: [any ReplicatedActor.Type] { [BankAccount<Self>.self] }
    static var commands: [any ParsableCommand.Type] { [BankLoad<Self>.self] }
    static func allows(_ call: ActorCall) -> Bool { call.callerName == "load" }
}

enum FirstBank: BankRelease {}

/// Pays with a message that the first release does not know, as soon as the payer's group has this version.
enum SecondBank: BankRelease {
    static let version: UInt32 = 1
}

struct BankAccount<Bank: BankRelease>: ReplicatedActor {
    static var kind: String { "account" }
    static var messages: [any ActorMessage<Self>.Type] {
        let first: [any ActorMessage<Self>.Type] = [Open.self, Transfer.self, Credit.self]
        return Bank.version == 0 ? first : first + [Remittance.self]
    }
    static var queries: [any ActorQuery<Self>.Type] { [Statement.self] }

    var balance = 0, sentCount = 0, receivedCount = 0, misorderedCount = 0, remittanceCount = 0
    /// In seconds since 1970.
    var receivedAt = 0
    /// For each payer, the ``Payment/index`` of its last payment.
    var newest: [String: UInt64] = [:]

    struct Payment: Codable {
        var amount: Int
        /// Of the entry that has sent it. Unlike a count, it also rises across a recovery.
        var index: UInt64
    }

    mutating func receive(_ payment: Payment, in context: Context) {
        balance += payment.amount
        receivedCount += 1
        receivedAt = Int(context.now.sinceEpoch.components.seconds)
        guard let payer = context.sender?.id else { return }
        if payment.index <= newest.updateValue(payment.index, forKey: payer) ?? 0 { misorderedCount += 1 }
    }

    mutating func undelivered(_ message: UndeliveredMessage, in context: inout Context) {
        let payment = message.message(as: Credit.self)?.payment ?? message.message(as: Remittance.self)?.payment
        if let payment { receive(payment, in: context) }
    }

    struct Open: ActorMessage {
        static var name: String { "open" }
        var amount: Int

        func apply(to account: inout BankAccount) { account.balance += amount }
    }

    struct Transfer: ActorMessage {
        static var name: String { "transfer" }
        var amount: Int
        var receiver: String

        /// Returns its number among the account's transfers; 0 if the money is lacking.
        func apply(to account: inout BankAccount, in context: inout ActorContext<BankAccount>) -> Int {
            guard amount <= account.balance else { return 0 }
            account.balance -= amount
            account.sentCount += 1
            let payment = Payment(amount: amount, index: context.entry.index.rawValue)
            if context.version == 0 {
                context.send(Credit(payment: payment), to: receiver)
            } else {
                context.send(Remittance(payment: payment), to: receiver)
            }
            return account.sentCount
        }
    }

    struct Credit: ActorMessage {
        static var name: String { "credit" }
        static var isOpenToClients: Bool { false }
        var payment: Payment

        func apply(to account: inout BankAccount, in context: inout ActorContext<BankAccount>) {
            account.receive(payment, in: context)
        }
    }

    struct Remittance: ActorMessage {
        static var name: String { "remittance" }
        static var isOpenToClients: Bool { false }
        var requiredVersion: UInt32 { 1 }
        var payment: Payment

        func apply(to account: inout BankAccount, in context: inout ActorContext<BankAccount>) {
            account.receive(payment, in: context)
            account.remittanceCount += 1
        }
    }

    struct Statement: ActorQuery {
        static var name: String { "statement" }

        func answer(from account: BankAccount) -> [Int] {
            [
                account.balance, account.sentCount, account.receivedCount, account.misorderedCount,
                account.remittanceCount, account.receivedAt,
            ]
        }
    }
}
