import RaftNodes

/// The accounts of one group.
struct Accounts: StateMachine, Codable {
    struct Deposit: ReplicatedCommand, Codable {
        var account: Int
        var amount: Int
    }
    private(set) var balances: [Int: Int] = [:]

    /// Returns the new balance.
    mutating func apply(_ deposit: Deposit, at id: LogID) -> Int {
        balances[deposit.account, default: 0] += deposit.amount
        return balances[deposit.account, default: 0]
    }

    static let groupCount = 64

    /// The program decides which group has what.
    static func group(of account: Int) -> String { "accounts-\(account % groupCount)" }
}
