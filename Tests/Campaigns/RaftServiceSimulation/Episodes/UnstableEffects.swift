/// E8: a release rolls out, and leaders change, while replicas and builds request different effects for the same calls.
struct UnstableEffects: Episode {
    /// Sends calls to the payrolls until it is ended.
    private final class Traffic {
        let world: ServiceWorld
        let slips: [Payroll.Slip]
        var isEnded = false

        init(_ world: ServiceWorld, slips: [Payroll.Slip]) {
            self.world = world
            self.slips = slips
        }

        func send() {
            guard !isEnded else { return }
            world.scheduler.schedule(after: world.time(upTo: 600)) { [self] in send() }
            let group = world.pick(world.groups)
            guard world.client.openCount(in: group) < 10 else { return }
            let message = world.program.payrollPartner.newCall(with: world.pick(slips))
            world.client.insist(in: group) {
                try await $0.actor(Payroll.self, Payroll.ids[group]).send(message, key: "\(message.call)")
            }
            guard world.chance(15) else { return }
            // A short delay lets the handover meet the record.
            world.scheduler.schedule(after: world.time(upTo: world.pick([20, 500]))) { [world] in
                world.leader(of: group)?.raft.leadership.transfer { _ in }
            }
        }
    }

    let world: ServiceWorld

    func run() throws {
        var slips = [Payroll.Slip.order]
        // Otherwise the program is correct, and must not be reported.
        if world.chance(75) {
            world.program.replaysDifferently = true
            world.program.hasUnstableEffects = true
            let builds = Dictionary(uniqueKeysWithValues: world.hosts.map { ($0.id.rawValue, $0.build + 1) })
            slips += [.reference, .receipt(Payroll.Release(builds: builds))]
        }
        world.say("payrolls request effects with the slips \(slips.map { "\($0)".prefix { $0 != "(" } })")
        let traffic = Traffic(world, slips: slips)
        defer { traffic.isEnded = true }
        traffic.send()

        let faults = PassingFaults(world: world)
        for _ in 0..<3 {
            try world.pass(milliseconds: 1500)
            faults.strike()
        }
        try faults.awaitEnd()
        try world.placement.awaitOrder()
        try RollingRelease(world: world).run()

        traffic.isEnded = true
        try Audit(world: world).drain()
        try world.program.payrollPartner.checkThatAllArePaid()
    }
}
