import RaftActors

/// Accounts on any number of hosts.
///
///     BankExample dev
///     BankExample deposit ann 10
///     BankExample transfer ann bob 3
///     BankExample balance bob
@main
enum Bank: ActorProgram {
    static let actors: [any ReplicatedActor.Type] = [Account.self]
    static let commands: [any ParsableCommand.Type] = [Deposit.self, Transfer.self, Balance.self]

    static func allows(_ call: ActorCall) -> Bool { true }

    struct Deposit: AsyncParsableCommand {
        @Argument var account: String
        @Argument var amount: Int

        func run() async throws {
            try await withActorClient(Bank.self) { bank in
                let reply = try await bank.actor(Account.self, account).send(Account.Deposit(amount: amount))
                print(reply)
                guard case .done = reply else { throw ExitCode.failure }
            }
        }
    }

    struct Transfer: AsyncParsableCommand {
        @Argument var account: String
        @Argument var receiver: String
        @Argument var amount: Int

        func run() async throws {
            try await withActorClient(Bank.self) { bank in
                let transfer = Account.Transfer(amount: amount, receiver: receiver)
                let reply = try await bank.actor(Account.self, account).send(transfer)
                print(reply)
                guard case .sent = reply else { throw ExitCode.failure }
            }
        }
    }

    struct Balance: AsyncParsableCommand {
        @Argument var account: String

        func run() async throws {
            try await withActorClient(Bank.self) { bank in
                print(try await bank.actor(Account.self, account).query(Account.Balance()))
            }
        }
    }
}
