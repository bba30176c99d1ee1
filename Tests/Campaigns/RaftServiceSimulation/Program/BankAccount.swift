/// An account that writes down the number of each transfer that it sends or hears of. It begins at 0, and can be overdrawn.
struct BankAccount: ReplicatedActor, Equatable {
    typealias Timer = Order
    /// The number of a credited transfer.
    typealias Effect = Int

    static let kind = "account"
    static let messages: [any ActorMessage<Self>.Type] = [Pay.self, Credit.self, Thanks.self]
    static let queries: [any ActorQuery<Self>.Type] = [Balance.self]

    var balance = 0
    var sent: [Int] = []
    var credited: [Int] = []
    var returned: [Int] = []
    var answered: [Int] = []
    /// Those that it has applied before its group had their version.
    var premature: [Int] = []

    private mutating func debit(_ order: Order) {
        balance -= order.amount
        sent.append(order.number)
    }

    private func send(_ order: Order, in context: inout Context) {
        let credit = Credit(order: order, requiredVersion: context.version)
        switch order.kind {
        case .plain, .delayed, .announced: context.send(credit, to: order.receiver)
        case .answered: context.send(credit, to: order.receiver, reply: Thanks.self)
        case .unlisted: context.send(Cheque(order: order), to: order.receiver)
        }
    }

    mutating func fire(_ order: Order, in context: inout Context) {
        debit(order)
        send(order, in: &context)
    }

    mutating func undelivered(_ message: UndeliveredMessage, in context: inout Context) {
        guard let order = message.message(as: Credit.self)?.order ?? message.message(as: Cheque.self)?.order
        else { return }
        balance += order.amount
        returned.append(order.number)
    }

    struct Order: Codable, Hashable {
        enum Kind: Int, Codable {
            case plain
            /// The sender gets a reply.
            case answered
            /// Its message is not listed, and so comes back.
            case unlisted
            /// A timer sends it.
            case delayed
            /// The receiver requests an effect.
            case announced
        }

        let number: Int
        let kind: Kind
        let receiver: String
        let amount: Int
    }

    struct Pay: ActorMessage {
        static let name = "pay"
        let orders: [Order]

        init(orders: [Order]) { self.orders = orders }

        init(from decoder: any Decoder) throws {
            try SimulatedBank.world?.program.decode()
            orders = try decoder.container(keyedBy: CodingKeys.self).decode([Order].self, forKey: .orders)
        }

        /// Returns the numbers of the transfers, as `Array(dictionary.keys)` would.
        func apply(to account: inout BankAccount, in context: inout BankAccount.Context) -> [Int] {
            let program = SimulatedBank.world?.program
            if program?.ignoresPayments == true { return orders.map(\.number) }
            for order in orders {
                program?.reach(.payment, of: order.number)
                SimulatedBank.world?.ledger.notePayment(of: order.number, in: context.entry)
                if order.kind == .delayed {
                    context.setTimer(order, after: .milliseconds(order.amount))
                } else {
                    account.debit(order)
                }
            }
            let arranged = program?.arrange(orders) ?? orders
            for order in arranged where order.kind != .delayed { account.send(order, in: &context) }
            return arranged.map(\.number)
        }
    }

    struct Credit: ActorMessage {
        static let name = "credit"
        let order: Order
        let requiredVersion: UInt32

        func apply(to account: inout BankAccount, in context: inout BankAccount.Context) -> Receipt {
            SimulatedBank.world?.program.reach(.credit, of: order.number)
            if order.kind == .announced { context.request(order.number) }
            account.balance += order.amount
            account.credited.append(order.number)
            if context.version < requiredVersion { account.premature.append(order.number) }
            let isNew = SimulatedBank.world?.program.versionsWithNewReply.contains(context.version) == true
            return Receipt(requiredVersion: isNew ? 0 : context.version, form: isNew ? context.version : 0)
        }
    }

    struct Receipt: Codable {
        let requiredVersion: UInt32
        /// Stands for the case of an enum that this version has added.
        let form: UInt32

        init(requiredVersion: UInt32, form: UInt32) {
            self.requiredVersion = requiredVersion
            self.form = form
        }

        init(from decoder: any Decoder) throws {
            let fields = try decoder.container(keyedBy: CodingKeys.self)
            requiredVersion = try fields.decode(UInt32.self, forKey: .requiredVersion)
            form = try fields.decode(UInt32.self, forKey: .form)
            guard form <= SimulatedBank.world?.program.version ?? .max else {
                throw RaftError(.stateMachine, "this release lacks the reply of version \(form)")
            }
        }
    }

    struct Balance: ActorQuery {
        static let name = "balance"

        func answer(from account: BankAccount) -> Int {
            SimulatedBank.world?.program.answerQuery()
            return account.balance
        }
    }

    struct Thanks: ActorReply {
        static let name = "thanks"
        let number: Int
        let requiredVersion: UInt32

        init(_ request: Credit, reply: Receipt) {
            number = request.order.number
            requiredVersion = reply.requiredVersion
        }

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
