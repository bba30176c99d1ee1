/// E5: a release whose migration traps ends at its start, and the earlier one comes back.
struct FaultyMigration: Episode {
    let world: ServiceWorld

    func run() throws {
        let group = world.pick(world.groups)
        try RaffleClient(world: world).send(Raffle.Prize(), to: Raffle.ids[group][0])
        try Audit(world: world).run()
        world.load = .usual
        let host = world.pick(try world.voters(of: group))
        let person = Operator(world: world)
        try world.wait("O2") { person.refusal(ofStopping: host) }
        try person.stop(host, isOrderly: true)

        host.version += 1
        world.program.faultyMigration = host.version
        host.awaitStart()
        guard host.process == nil else {
            throw Violation(invariant: "E5", text: "host \(host.id) serves with a migration that will trap")
        }
        world.program.faultyMigration = nil
        host.version -= 1
        host.start()
    }
}
