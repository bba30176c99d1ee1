/// Invariant E5: A release whose migration traps does not start, and the earlier one starts again. A correct release
/// passes its rehearsal.
struct FaultyMigration: Episode {
    let world: ServiceWorld

    func run() throws {
        let group = world.pick(world.groups)
        try RaffleClient(world: world).send(Raffle.Prize(), to: Raffle.ids[group][0])
        try Audit(world: world).run()
        world.load = .usual
        let person = Operator(world: world)
        var host = world.hosts[0]
        // It is chosen again after each wait, because the planner may move the group with the data.
        try world.wait("O2") {
            host = world.pick(try world.voters(of: group))
            return person.refusal(ofStopping: host)
        }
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
