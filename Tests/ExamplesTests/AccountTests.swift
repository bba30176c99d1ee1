import RaftSimulation
import Testing

@testable import BankExample

@Test func aTransferArrivesOnceThoughItsEffectRunsTwice() throws {
    let cluster = try TestCluster(Bank.self)
    try cluster.send(Account.Deposit(amount: 10), to: "ann")
    #expect(try cluster.send(Account.Transfer(amount: 3, receiver: "bob"), to: "ann") == .sent(balance: 7))
    try cluster.crash(cluster.leader())
    try cluster.advance(by: .seconds(10))
    let (money, _, key) = try #require(cluster.effects(of: Account.self).first)
    for _ in 1...2 { try cluster.send(Account.Credit(amount: money.amount, key: key), to: money.receiver) }
    #expect(try cluster.read(Account.Balance(), of: "bob") == 3)
}

@Test func aRefusalMovesNoMoney() throws {
    let (cluster, teller) = (try TestCluster(Bank.self), "raft://bank/client/teller")
    try cluster.send(Account.Deposit(amount: 10), to: "ann", as: teller)
    #expect(try cluster.send(Account.Deposit(amount: .max), to: "ann") == .invalidAmount)
    #expect(try cluster.send(Account.Transfer(amount: -1, receiver: "bob"), to: "ann") == .invalidAmount)
    #expect(try cluster.send(Account.Transfer(amount: 1, receiver: ""), to: "ann") == .invalidReceiver)
    #expect(
        try cluster.send(Account.Transfer(amount: 11, receiver: "bob"), to: "ann") == .insufficientFunds(balance: 10))
    #expect(throws: (any Error).self) { try cluster.send(Account.Credit(amount: 1, key: "a"), to: "ann", as: teller) }
    #expect(try cluster.read(Account.Balance(), of: "ann") == 10)
    #expect(cluster.effects(of: Account.self).isEmpty)
}
