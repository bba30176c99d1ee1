import RaftActors
import RaftPlatform

struct BankLoad<Bank: BankRelease>: AsyncParsableCommand {
    private typealias Holder = BankAccount<Bank>

    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "load", abstract: "Call accounts. Any error ends it.",
            discussion: """
                A transfer prints the payer, its number there, the receiver and the amount. The receiver -1 stands for an id \
                that no account can have. A scan prints each account with its statement.
                """)
    }

    enum Mode: String, CaseIterable, ExpressibleByArgument { case open, transfer, scan }

    @Argument(help: "Open each account, make random transfers, or read each account.") var mode: Mode
    @Option(help: "The number of accounts.") var accounts: Int
    @Option(help: "The first balance of each.") var amount = 1000
    @Option(help: "The number of accounts that make half of the transfers.") var busyAccounts = 64
    @Option(help: "The number of calls at a time.") var tasks = 64
    @Option(help: "The transfers end when this file exists.") var stopFile = "stop"

    func run() async throws {
        var options = RaftClientOptions()
        options.timeout = .seconds(180)
        try await withActorClient(Bank.self, options: options) { client in
            try await withThrowingDiscardingTaskGroup { group in
                for task in 0..<tasks {
                    group.addTask {
                        if mode == .transfer { try await pay(client) } else { try await sweep(from: task, client) }
                    }
                }
            }
        }
    }

    private func pay(_ client: ActorClient<Bank>) async throws {
        while access(stopFile, F_OK) != 0 {
            let payer = Int.random(in: 0..<(Bool.random() ? min(busyAccounts, accounts) : accounts))
            // Few partners, so that payments of one pair are under way together. Busy accounts are paid as often as they pay.
            let partner = (payer + Int.random(in: 0..<8)) % (payer < busyAccounts ? busyAccounts : accounts)
            let (receiver, amount) = (Int.random(in: 0..<50) == 0 ? -1 : partner, Int.random(in: 1...100))
            let transfer = Holder.Transfer(amount: amount, receiver: receiver < 0 ? "" : "\(receiver)")
            let number = try await client.actor(Holder.self, "\(payer)").send(transfer)
            guard number > 0 else { continue }
            print("\(payer) \(number) \(receiver) \(amount)")
            // A backup must have all that the ledger shows at its beginning.
            fflush(nil)
        }
    }

    private func sweep(from first: Int, _ client: ActorClient<Bank>) async throws {
        for id in stride(from: first, to: accounts, by: tasks) {
            let account = client.actor(Holder.self, "\(id)")
            if mode == .open {
                try await account.send(Holder.Open(amount: amount))
            } else {
                print(([id] + (try await account.query(Holder.Statement()))).map(String.init).joined(separator: " "))
            }
        }
    }
}
