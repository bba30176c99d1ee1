internal import Raft
internal import RaftApplication

/// The service of a ``MailSimulation``.
enum SimulatedBank: ActorService {
    static let actors: [any ReplicatedActor.Type] = [BankAccount.self]
    static let groupCount = 3
    /// Above all that a run reaches. Each member has its own.
    static let version: UInt32 = 100
    static func allows(_ call: ActorCall) -> Bool { true }

    /// The ids of two accounts for each group.
    static let accounts: [[String]] = (0..<groupCount).map { index in
        Array((0...).lazy.map { "a\($0)" }.filter { group(of: $0) == index }.prefix(2))
    }

    static func group(of account: String) -> Int { groupIndex(of: BankAccount.kind, account) }

    /// Ends the process that is applying a ``BankAccount/Order/Kind/trapping`` credit.
    @TaskLocal static var crashes: LockedFunction<Void>?
}

/// An account that writes down the number of each transfer that it sends or hears of. It begins at 0, and can be overdrawn.
struct BankAccount: ReplicatedActor, Equatable {
    static let kind = "account"
    static let messages: [any ActorMessage<Self>.Type] = [Pay.self, Credit.self, Thanks.self]

    var balance = 0
    var sent: [Int] = []
    var credited: [Int] = []
    var returned: [Int] = []
    var answered: [Int] = []
    /// Those that it has applied before its group had their version.
    var premature: [Int] = []

    mutating func undelivered(_ message: UndeliveredMessage, in context: inout Context) {
        guard let order = message.message(as: Credit.self)?.order ?? message.message(as: Cheque.self)?.order
        else { return }
        balance += order.amount
        returned.append(order.number)
    }

    struct Order: Codable {
        enum Kind: Int, Codable { case plain, answered, unlisted, trapping }

        let number: Int
        let kind: Kind
        let receiver: String
        let amount: Int
    }

    struct Pay: ActorMessage {
        static let name = "pay"
        let orders: [Order]

        func apply(to account: inout BankAccount, in context: inout BankAccount.Context) {
            for order in orders {
                account.balance -= order.amount
                account.sent.append(order.number)
                let credit = Credit(order: order, requiredVersion: context.version)
                switch order.kind {
                case .plain, .trapping: context.send(credit, to: order.receiver)
                case .answered: context.send(credit, to: order.receiver, reply: Thanks.self)
                case .unlisted: context.send(Cheque(order: order), to: order.receiver)
                }
            }
        }
    }

    struct Credit: ActorMessage {
        static let name = "credit"
        let order: Order
        let requiredVersion: UInt32

        /// Returns the version that its reply needs.
        func apply(to account: inout BankAccount, in context: inout BankAccount.Context) -> UInt32 {
            if order.kind == .trapping { SimulatedBank.crashes?(()) }
            account.balance += order.amount
            account.credited.append(order.number)
            if context.version < requiredVersion { account.premature.append(order.number) }
            return context.version
        }
    }

    struct Thanks: ActorReply {
        static let name = "thanks"
        let number: Int
        let requiredVersion: UInt32

        init(_ request: Credit, reply: UInt32) { (number, requiredVersion) = (request.order.number, reply) }

        func apply(to account: inout BankAccount, in context: inout BankAccount.Context) {
            account.answered.append(number)
            if context.version < requiredVersion { account.premature.append(number) }
        }
    }

    /// It is not listed, so it comes back.
    struct Cheque: ActorMessage {
        static let name = "cheque"
        let order: Order

        func apply(to account: inout BankAccount) { account.credited.append(order.number) }
    }
}
