/// Other work takes the memory of one host, or of all.
struct LackOfMemory: Episode {
    let world: ServiceWorld

    func run() throws {
        let hosts = world.pick([[world.pick(world.hosts)], world.hosts])
        world.load = .low
        for host in hosts {
            host.memory = world.pick([.short, .exhausted])
            world.noteFault("the memory of host \(host.id) is \(host.memory)")
        }
        try world.pass(milliseconds: 5000)
        if hosts.count > 1 {
            try expectRefusal()
        } else {
            try FullService(world: world).check()
        }
        try world.pass(milliseconds: world.pick([0, 10_000, 80_000]))
        for host in hosts { host.memory = .enough }
    }

    /// N3.
    private func expectRefusal() throws {
        world.calls.mishaps = 0
        let group = world.pick(world.groups)
        let key = "\(world.random.next())"
        let failure = try world.client.failure(in: group) {
            try await $0.actor(BankAccount.self, SimulatedBank.spareAccount(in: group)).send(
                BankAccount.Pay(orders: []), key: key)
        }
        guard failure?.reason != .noMemory else { return }
        throw Violation(
            invariant: "N3", text: "all hosts lack memory, but a new key ends with \(failure?.message ?? "success")")
    }
}
