/// L19 and E4: a payment traps while one voter of its group is outvoted, and so applies nothing.
struct TrapDuringRepair: Episode {
    let world: ServiceWorld

    func run() throws {
        world.program.replaysDifferently = true
        world.load = .low
        let group = world.pick(world.groups)
        let host = world.pick(try world.voters(of: group))
        world.program.drawsWronglyOn = host.id
        // A second repair waits for some time.
        for isOutvoted in [true, false, true] {
            if isOutvoted { try RaffleClient(world: world).send(Raffle.Draw(source: .host), to: Raffle.ids[group][0]) }
            world.run(for: .seconds(60)) { host.node(of: group)?.raft.gate.isOutvoted == isOutvoted }
        }
        world.program.drawsWronglyOn = nil

        let sender = world.pick(SimulatedBank.accounts[group])
        let transfers = world.pay(from: sender, [(.plain, sender)])
        world.program.trap = ProgramFaults.Trap(place: .payment, transfers: Set(transfers)) { _ in true }
        try Audit(world: world).drain()
        world.program.trap = nil
        for host in world.hosts { _ = host.traps?.release(nil) }
        try StateSplit(world: world).awaitOneState()
    }
}
