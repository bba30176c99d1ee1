/// L19 and E4: a payment traps while one voter of its group is closed, and so applies nothing.
struct TrapDuringRepair: Episode {
    let world: ServiceWorld

    func run() throws {
        world.load = .low
        let ledger = DrawLedger(world)
        let correction = Correction(world: world, ledger: ledger)
        let group = world.pick(world.groups)
        let leader = try world.awaitLeader(of: group).status.id
        let host = world.pick(try world.voters(of: group).filter { $0.id != leader })
        world.program.drawsWronglyOn = host.id
        // A second repair waits for some time.
        for isClosed in [true, false, true] {
            if isClosed { try ledger.draw(from: .host, in: group) }
            world.run(for: .seconds(60)) { host.node(of: group)?.raft.gate.isOutvoted == isClosed }
        }
        // That host may have got the leadership, and stopped the writes.
        try correction.operate()

        let sender = world.pick(SimulatedBank.accounts[group])
        let transfers = world.pay(from: sender, [(.plain, sender)])
        world.program.trap = ProgramFaults.Trap(place: .payment, transfers: Set(transfers)) { _ in true }
        try Audit(world: world).drain()
        world.program.trap = nil
        for host in world.hosts { _ = host.traps?.release(nil) }
        try correction.release()
        world.program.drawsWronglyOn = nil
    }
}
