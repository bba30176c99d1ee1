import RaftSimulation
import Testing

@testable import BankExample

@Test func aTransferArrivesOnceThoughTheLeaderCrashes() throws {
    let cluster = try TestCluster(Bank.self)
    try cluster.send(Account.Deposit(amount: 10), to: "ann")
    #expect(try cluster.send(Account.Transfer(amount: 3, receiver: "bob"), to: "ann") == .sent(balance: 7))
    try cluster.crash(cluster.leader())
    try cluster.deliverMessages()
    #expect(try cluster.query(Account.Balance(), of: "bob") == 3)
}

@Test func aRefusalMovesNoMoney() throws {
    let (cluster, teller) = (try TestCluster(Bank.self), "raft://bank/client/teller")
    try cluster.send(Account.Deposit(amount: 10), to: "ann", as: teller)
    #expect(try cluster.send(Account.Deposit(amount: .max), to: "ann") == .invalidAmount)
    #expect(try cluster.send(Account.Transfer(amount: -1, receiver: "bob"), to: "ann") == .invalidAmount)
    #expect(try cluster.send(Account.Transfer(amount: 1, receiver: ""), to: "ann") == .sent(balance: 9))
    try cluster.deliverMessages()
    #expect(
        try cluster.send(Account.Transfer(amount: 11, receiver: "bob"), to: "ann") == .insufficientFunds(balance: 10))
    #expect(throws: (any Error).self) { try cluster.send(Account.Credit(amount: 1), to: "ann", as: teller) }
    #expect(try cluster.query(Account.Balance(), of: "ann") == 10)
}
