/// Breaks links between hosts, in one or both directions, for as long as the episode takes.
struct BrokenLinks: Episode {
    let world: ServiceWorld

    func run() throws {
        // M4: with one broken link every group has a majority, and its messages take the detour.
        let leaders = try world.groups.map { try world.awaitLeader(of: $0).status.id }
        let first = world.pick(leaders)
        world.breakLink(from: first, to: leaders.first { $0 != first } ?? otherHost(than: first))
        // Other hosts then relay the client's calls.
        if world.hostsRelayCalls, world.chance(50) {
            world.breakLink(from: CallNetwork.clientID, to: world.pick(leaders))
        }
        try world.pass(milliseconds: 10_000)
        try Audit(world: world).drain()

        world.load = .low
        for _ in 0..<world.pick([0, 1, 2]) {
            let host = world.pick(world.hosts).id
            world.breakLink(from: host, to: otherHost(than: host))
        }
        // No check can know of a link that has only just broken.
        try world.pass(milliseconds: 8000)
        try Operator(world: world).restartAnyHost()
    }

    private func otherHost(than id: NodeID) -> NodeID { world.pick(world.hosts.filter { $0.id != id }).id }
}
