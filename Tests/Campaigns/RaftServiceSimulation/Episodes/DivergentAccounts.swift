/// N2: the accounts are not deterministic for a while. That may create or destroy money, and the status must then say so.
///
/// No ledger can judge the accounts afterwards, so it ends its run.
struct DivergentAccounts {
    let world: ServiceWorld

    func run() throws {
        world.say("one host applies payments differently")
        world.program.replaysDifferently = true
        world.program.ignoresPaymentsOn = world.pick(world.hosts).id
        world.load = .usual
        try world.pass(milliseconds: 3000)
        world.program.ignoresPaymentsOn = nil
        if world.chance(50) { for host in world.hosts { host.crash(losingPower: false) } }
        world.load = .low
        try world.pass(milliseconds: 120_000)
        do { try Audit(world: world).run() } catch let wrong as Violation where world.violation == nil {
            guard !Operator(world: world).seesTrouble else { return }
            throw Violation(invariant: "N2", text: "the status shows no trouble, but \(wrong.text)")
        }
    }
}
