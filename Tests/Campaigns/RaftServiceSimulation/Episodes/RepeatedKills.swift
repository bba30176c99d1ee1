/// Kills processes of a correct program while they are in the middle of something.
struct RepeatedKills: Episode {
    private enum Moment: CaseIterable { case start, effect, slowQuery }

    let world: ServiceWorld

    func run() throws {
        let moment = world.pick(Moment.allCases)
        let count = world.pick([1, 2, 4, 6])
        world.say("\(count) kills, each during a \(moment)")
        if world.chance(50) { try Audit(world: world).drain() }
        let account = world.pick(SimulatedBank.allAccounts)
        let victim = world.pick(world.hosts)
        if moment == .effect {
            world.program.isPartnerSlow = true
            world.pay(from: account, [(.announced, account)])
        }
        for _ in 0..<count {
            guard let host = try awaitMoment(moment, of: account, on: victim) else { continue }
            host.crash(losingPower: world.chance(20))
        }
        world.program.isPartnerSlow = false
        world.program.isNextQuerySlow = false
    }

    /// Returns a host that is at this moment; nil if none gets there.
    private func awaitMoment(_ moment: Moment, of account: String, on victim: ServiceHost) throws -> ServiceHost? {
        switch moment {
        case .start:
            victim.crash(losingPower: false)
            victim.start()
            world.run(for: .nanoseconds(world.time(upTo: world.pick([2, 20, 200])))) { false }
            return victim
        case .effect: return try awaitHost { $0.effectCount > 0 }
        case .slowQuery:
            world.program.isNextQuerySlow = true
            world.client.insist(in: SimulatedBank.group(of: account)) {
                _ = try await $0.actor(BankAccount.self, account).query(BankAccount.Balance())
            }
            return try awaitHost { $0.slowQueryCount > 0 }
        }
    }

    private func awaitHost(where isBusy: (ServiceHost) -> Bool) throws -> ServiceHost? {
        world.run(for: .seconds(5)) { world.hosts.contains(where: isBusy) }
        try world.pass(milliseconds: world.pick([0, 500, 2000, 3000]))
        return world.hosts.first(where: isBusy)
    }
}
