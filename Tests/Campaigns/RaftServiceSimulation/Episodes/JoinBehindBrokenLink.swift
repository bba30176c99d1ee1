/// A new machine takes the place of a lost host, but lacks the link to one of the others.
struct JoinBehindBrokenLink: Episode {
    let world: ServiceWorld

    func run() throws {
        guard world.hosts.count > SimulatedBank.replicaCount else { return }
        world.load = .low
        var others = world.hosts.shuffled(using: &world.random)
        let new = others.removeFirst()
        new.halt()
        new.defect = .lost
        try world.placement.awaitOrder()

        new.replaceMachine()
        world.breakLink(from: new.id, to: world.pick(others).id)
        new.start()
        try world.pass(milliseconds: 60_000)
        try Audit(world: world).drain()
        if world.chance(30) { return try Operator(world: world).restartAnyHost() }
        let lost = world.pick(others)
        lost.halt()
        for group in world.groups {
            try world.wait("H13", within: .seconds(40)) {
                try Operator(world: world).commits(group)
                    ? nil : "since host \(new.id) has joined, group \(group) cannot lose host \(lost.id)"
            }
        }
        lost.start()
    }
}
