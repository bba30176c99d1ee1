/// M3: loses two voters of a group, and recovers it from the third, which has been cut off and may have led. Sometimes
/// that host is lost as well, and the group is recovered again from another old replica.
struct Recovery: Episode {
    let world: ServiceWorld

    func run() throws {
        // The planner would copy the first result to other hosts at once.
        world.setPlanning(false)
        try Audit(world: world).drain()
        let members = try world.groups.compactMap { try world.awaitLeader(of: $0).status.configuration }
        var lost = try world.voters(of: world.pick(world.groups)).shuffled(using: &world.random)
        // The restart may have interrupted a move.
        guard members.allSatisfy({ $0.members.count == 3 }) else { return world.setPlanning(true) }
        let survivor = lost.removeFirst()
        world.load = .usual
        try world.pass(milliseconds: 1000)
        world.isolate(survivor)
        try world.pass(milliseconds: world.pick([300, 8000, 8000]))
        try recoverGroups(losing: lost)

        let isRepeated = world.chance(50)
        if isRepeated {
            try recoverGroups(losing: [survivor], finding: lost.removeFirst())
            lost.append(survivor)
        }
        try Audit(world: world).run()
        // With their disks, the old voters are a majority that sends its messages until it hears of the recovery.
        if isRepeated || world.chance(50) { for host in lost { host.replaceMachine() } }
        world.setPlanning(true)
        for host in lost { host.start() }
        try world.pass(milliseconds: 10_000)
        try world.placement.awaitOrder()
        if world.chance(30) { try Restore(world: world).run() }
    }

    /// Recovers each group that has no majority left, at the host that agrees to it.
    private func recoverGroups(losing lost: [ServiceHost], finding found: ServiceHost? = nil) throws {
        world.load = .none
        for host in lost { host.halt() }
        try world.beginGeneration()
        found?.start()
        world.healNetwork()
        // No call outlasts the time that an operator needs.
        try world.pass(milliseconds: 15_000)
        for group in world.groups {
            try world.wait("H8") {
                for host in world.hosts where world.leader(of: group) == nil && host.node(of: group) != nil {
                    world.ledger.recover(group: group)
                    let _: Result<Void, RaftError>? = try world.result {
                        host.process?.host.recover(world.layout.names[group], within: .seconds(10), HostCall($0))
                    }
                }
                return world.leader(of: group) == nil ? "no host recovers group \(group)" : nil
            }
        }
        world.load = .usual
        try world.pass(milliseconds: 4000)
    }
}
