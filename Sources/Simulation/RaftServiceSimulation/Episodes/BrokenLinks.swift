/// Breaks links between hosts, in one or both directions, for as long as the episode takes.
struct BrokenLinks: Episode {
    let world: ServiceWorld

    func run() throws {
        // M4: with one broken link every group has a majority, and its messages take the detour.
        let leaders = try world.groups.map { try world.awaitLeader(of: $0).status.id }
        let first = world.pick(leaders)
        breakLink(from: first, to: leaders.first { $0 != first } ?? otherHost(than: first))
        try world.pass(milliseconds: 10_000)
        try Audit(world: world).drain()

        world.load = .low
        for _ in 0..<world.pick([0, 1, 2]) {
            let host = world.pick(world.hosts).id
            breakLink(from: host, to: otherHost(than: host))
        }
        // No check can know of a link that has only just broken.
        try world.pass(milliseconds: 8000)
        let person = Operator(world: world)
        let allowed = world.hosts.filter { person.refusal(ofStopping: $0) == nil }
        guard !allowed.isEmpty else { return }
        let host = world.pick(allowed)
        try person.stop(host, isOrderly: world.chance(70))
        host.start()
    }

    private func otherHost(than id: NodeID) -> NodeID { world.pick(world.hosts.filter { $0.id != id }).id }

    private func breakLink(from caller: NodeID, to host: NodeID) {
        let isOneWay = world.chance(40)
        world.noteFault("host \(caller) cannot call host \(host)\(isOneWay ? "" : ", nor the other way")")
        if isOneWay { world.wires.block(from: caller, to: host) } else { world.wires.cuts.insert([caller, host]) }
    }
}
