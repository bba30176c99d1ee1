/// Raffles reach other states on each replica, and send other messages: by a clock, or by a fix without a version.
///
/// Invariant E3 (reported as M1 or M6): M1 and M6 hold for the accounts while other actors depend on a clock or on the
/// build, and so send other messages on each replica.
struct StateSplit: Episode {
    let world: ServiceWorld

    func run() throws {
        world.program.replaysDifferently = true
        let source: Raffle.Draw.Source = world.pick([.clock, .build])
        world.say("raffles depend on the \(source)")
        let faults = PassingFaults(world: world)
        for host in world.hosts.shuffled(using: &world.random) {
            if source == .build {
                host.crash(losingPower: false)
                host.build += 1
                try world.pass(milliseconds: 2000)
            }
            for group in world.groups { try draw(from: source, in: group) }
            faults.strike()
        }
        try faults.awaitEnd()
        try Audit(world: world).drain()
        try awaitOneState()
    }

    /// The leadership moves while messages of raffles and of accounts share the routes.
    private func draw(from source: Raffle.Draw.Source, in group: Int) throws {
        world.pay(from: world.pick(SimulatedBank.accounts[group]), SimulatedBank.allAccounts.map { (.plain, $0) })
        try RaffleClient(world: world).send(Raffle.Draw(source: source), to: world.pick(Raffle.ids[group]))
        try world.pass(milliseconds: world.pick([0, 20, 100]))
        if world.chance(50) { world.leader(of: group)?.raft.leadership.transfer { _ in } }
    }

    /// Invariant E4: A divergence of actors that depend on a clock or on the build ends without an operator, also if an
    /// entry traps during the repair.
    ///
    /// The reads also wake a resting group, which is compared only then.
    func awaitOneState() throws {
        try world.wait("E4", within: .seconds(900)) {
            try world.pass(milliseconds: 5000)
            let split = try world.groups.filter { group in
                guard let replicas = try RaffleClient(world: world).replicas(of: group) else { return true }
                return replicas.contains { $0 != replicas[0] }
            }
            return split.isEmpty ? nil : "the raffles of the groups \(split) still differ between their replicas"
        }
    }
}
