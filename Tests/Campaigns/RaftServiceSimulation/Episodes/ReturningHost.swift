/// A host that was given up before a restore comes back, with its data, its process and its clients.
///
/// Invariant M8: A restored service applies no call from a host of the old one. A superseded host stops.
struct ReturningHost: Episode {
    let world: ServiceWorld

    func run() throws {
        // A host that has never had a replica is empty, and rightly joins the restored ones.
        let lost = world.pick(world.hosts.filter { host in world.groups.contains { host.node(of: $0) != nil } })
        let supersedes = world.chance(30)
        // It learns where the leaders are.
        _ = payInEveryGroup(through: lost)
        try Restore(world: world).run(without: lost, supersedes: supersedes)
        world.load = .none
        // An empty host would join whichever generation it meets first.
        try world.wait("M8") {
            let empty = world.hosts.first { $0 !== lost && ($0.process?.host.generation.id ?? 0) == 0 }
            return empty.map { "host \($0.id) does not join the restored ones" }
        }
        lost.machine.isExcused = true
        lost.startsAt = nil
        world.healNetwork()
        var numbers: [Int] = []
        for _ in 0..<3 {
            numbers += payInEveryGroup(through: lost)
            try world.pass(milliseconds: 7000)
        }
        if let number = numbers.first(where: { world.ledger.transfers[$0].isAcknowledged }) {
            throw Violation(
                invariant: "M8", text: "host \(lost.id) of the old service has acknowledged transfer \(number)")
        }
        if supersedes {
            try world.wait("M8") { lost.machine.lifetime == nil ? nil : "the superseded host \(lost.id) keeps running" }
        }
        lost.replaceMachine()
        lost.start()
    }

    private func payInEveryGroup(through host: ServiceHost) -> [Int] {
        SimulatedBank.accounts.flatMap { world.pay(from: $0[0], [(.plain, $0[1])], through: host) }
    }
}
