internal import RaftStorage

/// An operator restores a backup, lets the service grow and serve, and then pastes the same lines again, host by host, while
/// the hosts of the first restore run.
///
/// Invariant M9: No group of a restore has a leader before all its hosts were restored. They never talk with the hosts of an earlier
/// restore, which stop from then on, also if that had the same backup and the same list.
struct RepeatedRestore: Episode {
    let world: ServiceWorld

    func run() throws { try run(asLastRelease: false) }

    /// - Parameter asLastRelease: whether the directories are those that 0.8.0 has written, with which M9 does not hold.
    func run(asLastRelease: Bool) throws {
        let disk = SimulatedFileSystem()
        defer { disk.erase() }
        try disk.makeDirectory("/backups")
        try world.pass(milliseconds: 1500)
        let earlier = world.ledger
        try Restore(world: world).backUp(to: disk)

        let first = drawList()
        for host in world.hosts { host.replaceMachine() }
        try restore(first, from: disk, to: earlier, asLastRelease: asLastRelease)
        for host in world.hosts { host.start() }
        world.load = .usual
        try world.placement.awaitOrder()
        try world.wait("M9") {
            let empty = world.hosts.first { ($0.process?.host.generation.id ?? 0) == 0 }
            return empty.map { "host \($0.id) does not join the restored ones" }
        }
        try world.pass(milliseconds: 3000)

        let second = asLastRelease || world.chance(70) ? first : drawList()
        try giveUpService()
        try restore(second, from: disk, to: earlier, asLastRelease: asLastRelease)
        let others = world.hosts.filter(\.isOfOldGeneration)
        try world.wait("M9") {
            try checkSeparation()
            return others.first { $0.machine.lifetime != nil }.map {
                "host \($0.id) of the first restore keeps running"
            }
        }
        world.healNetwork()
        for host in others {
            host.replaceMachine()
            host.start()
        }
        world.load = .usual
        try world.pass(milliseconds: 5000)
    }

    private func drawList() -> [ServiceHost] { Array(world.hosts.prefix(world.pick([1, 2, 3, 3, 4, 7]))) }

    /// Hosts of one generation talk.
    private func checkSeparation() throws {
        let earlier = world.hosts.filter(\.isOfOldGeneration).compactMap { $0.platform?.server?.host }
        for host in world.hosts.compactMap({ $0.process?.host }) {
            guard let old = earlier.first(where: { $0.generation.id == host.generation.id }) else { continue }
            throw Violation(
                invariant: "M9", text: "host \(host.id) has the generation of host \(old.id) of the first restore")
        }
    }

    /// The hosts run on and reach each other, but have no clients any more.
    private func giveUpService() throws {
        world.load = .none
        for host in world.hosts {
            world.wires.cuts.insert([CallNetwork.clientID, host.id])
            host.isOfOldGeneration = true
            host.machine.isExcused = true
            host.startsAt = nil
        }
        // Their answers so far would be taken for those of the restored service.
        try world.pass(milliseconds: 100)
    }

    /// Restores and starts the hosts in a random order, with pauses.
    private func restore(
        _ hosts: [ServiceHost], from disk: SimulatedFileSystem, to ledger: BankLedger, asLastRelease: Bool
    ) throws {
        world.say("the backup is restored on \(hosts.count) hosts")
        world.load = .none
        try world.beginGeneration()
        world.ledger.restore(ledger)
        var waiting = hosts.shuffled(using: &world.random)
        while let host = waiting.popLast() {
            host.replaceMachine()
            world.wires.cuts.remove([CallNetwork.clientID, host.id])
            try Restore(world: world).restore(
                host, among: hosts.map(\.id), from: disk, supersedes: true, asLastRelease: asLastRelease)
            host.start()
            guard let next = waiting.last else { return }
            for _ in 0..<world.pick([0, 1, 10, 60]) {
                try world.pass(milliseconds: 100)
                try checkSeparation()
                if let group = world.groups.first(where: { world.leader(of: $0) != nil }) {
                    throw Violation(
                        invariant: "M9", text: "group \(group) has a leader before host \(next.id) is restored")
                }
            }
            if world.chance(20) { host.crash(losingPower: world.chance(50)) }
        }
    }
}
