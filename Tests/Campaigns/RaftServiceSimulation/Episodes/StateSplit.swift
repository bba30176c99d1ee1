/// Raffles give other replies on each replica, and send other messages: by a clock, or by a fix without a version.
///
/// Invariant E3 (reported as M1 or M6): M1 and M6 hold for the accounts while other actors depend on a clock or on the
/// build, and so send other messages on each replica.
struct StateSplit: Episode {
    let world: ServiceWorld

    func run() throws {
        let source: Raffle.Draw.Source = world.pick([.clock, .clock, .build, .build, .reference])
        let hasFaults = world.chance(50)
        world.say("raffles depend on the \(source)\(hasFaults ? ", under faults" : "")")
        let ledger = DrawLedger(world, buildCount: source == .build ? 1 : 0)
        let faults = PassingFaults(world: world)
        for host in world.hosts.shuffled(using: &world.random) {
            if source == .build {
                ledger.noteFault(until: world.scheduler.now)
                host.crash(losingPower: false)
                host.build += 1
                try world.pass(milliseconds: world.pick([2000, 4000]))
            }
            for group in world.groups { try draw(from: source, in: group, for: ledger) }
            if hasFaults, let end = faults.strike() { ledger.noteFault(until: end) }
        }
        try faults.awaitEnd()
        let correction = Correction(world: world, ledger: ledger)
        try correction.checkReplies()
        if world.chance(30) { try correction.operate() }
        try correction.release()
    }

    /// The leadership moves while messages of raffles and of accounts share the routes.
    private func draw(from source: Raffle.Draw.Source, in group: Int, for ledger: DrawLedger) throws {
        world.pay(from: world.pick(SimulatedBank.accounts[group]), SimulatedBank.allAccounts.map { (.plain, $0) })
        try ledger.draw(from: source, in: group)
        try world.pass(milliseconds: world.pick([0, 20, 100]))
        if world.chance(50) { world.leader(of: group)?.raft.leadership.transfer { _ in } }
    }
}
