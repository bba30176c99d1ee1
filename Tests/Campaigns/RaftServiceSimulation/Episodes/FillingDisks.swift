/// The disks of some or all hosts fill one after another, until an operator frees them.
struct FillingDisks: Episode {
    let world: ServiceWorld

    func run() throws {
        let hosts = world.hosts.shuffled(using: &world.random).prefix(world.pick([1, 2, 7, 7]))
        for host in hosts {
            world.noteFault("the disk of host \(host.id) is full")
            host.defect = .smallDisk
            keepFull(host)
            try world.pass(milliseconds: world.pick([0, 3000, 10_000]))
        }
        try world.pass(milliseconds: world.pick([10_000, 30_000]))
        for group in world.groups { try expectQuickRefusal(in: group) }
        for host in hosts {
            world.noteFault("the disk of host \(host.id) has room")
            host.machine.fileSystem.limitCapacity(nil)
            host.defect = nil
        }
    }

    /// Something else soon takes whatever the host frees.
    private func keepFull(_ host: ServiceHost) {
        guard host.defect == .smallDisk else { return }
        let files = host.machine.fileSystem
        files.limitCapacity(files.byteCount)
        world.scheduler.schedule(after: 500_000_000) { keepFull(host) }
    }

    /// Invariant N3: If all hosts lack memory, a new key is refused with that reason. If all disks of a group are full,
    /// a write fails before its timeout.
    private func expectQuickRefusal(in group: Int) throws {
        let nodes = world.hosts.compactMap { $0.node(of: group) }
        guard nodes.allSatisfy({ $0.status.logShortage != nil }) else { return }
        world.calls.mishaps = 0
        let begin = world.scheduler.now
        let failure = try world.client.failure(in: group) {
            try await $0.actor(BankAccount.self, SimulatedBank.spareAccount(in: group)).send(
                BankAccount.Pay(orders: []))
        }
        guard let failure, world.scheduler.now - begin > .seconds(8) else { return }
        throw Violation(invariant: "N3", text: "all disks of group \(group) are full, but a write waits: \(failure)")
    }
}
