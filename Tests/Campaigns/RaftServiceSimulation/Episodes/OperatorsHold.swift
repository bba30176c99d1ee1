/// An operator holds the effect of the accounts, and then a release that has nothing to do with it is rolled out.
struct OperatorsHold: Episode {
    let world: ServiceWorld

    func run() throws {
        world.load = .low
        world.say("the operator holds the effect of the accounts")
        try world.wait("O2") { world.hosts.lazy.compactMap(Operator(world: world).unreadiness).first }
        let holds = world.hosts.compactMap { $0.traps?.hold(.effect, named: "\(BankAccount.kind)/effect") }
        let transfers = SimulatedBank.allAccounts.flatMap { world.pay(from: $0, [(.announced, $0)]) }
        try RollingRelease(world: world).run()
        // By then the hosts have heard that all run the new release.
        try world.pass(milliseconds: 5000)
        try checkWaiting(transfers)

        world.say("the operator ends the hold")
        try world.wait("O3") {
            let released = world.hosts.flatMap { $0.traps?.release(holds[0].id) ?? [] }
            let waiting = transfers.filter { world.ledger.transfers[$0].isPending }
            return released.isEmpty && waiting.isEmpty ? nil : "the effects of the transfers \(waiting) do not run"
        }
    }

    /// Invariant O3: What an operator has held does not run during or after a release, also on new machines. It runs when
    /// the operator ends the hold.
    private func checkWaiting(_ transfers: [Int]) throws {
        guard let number = transfers.first(where: { world.ledger.transfers[$0].isAnnounced }) else { return }
        throw Violation(
            invariant: "O3", text: "the effect of transfer \(number) has run, although an operator holds it")
    }
}

extension BankLedger.Transfer {
    fileprivate var isPending: Bool { isAcknowledged && !isAnnounced }
}
