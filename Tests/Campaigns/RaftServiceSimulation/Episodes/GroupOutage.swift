/// M4: a group without a majority delays only the messages for itself.
struct GroupOutage: Episode {
    let world: ServiceWorld

    func run() throws {
        let dead = world.pick(world.groups)
        let halted = try world.voters(of: dead).suffix(2)
        let members = try world.groups.map { try world.awaitLeader(of: $0).status.configuration }
        // A group that is being moved may have other voters by the time that the hosts are missed.
        let alive = world.groups.filter { group in halted.count { members[group]?.contains($0.id) != false } < 2 }
        for host in halted { host.halt() }
        defer { for host in halted { host.start() } }
        try world.pass(milliseconds: 3000)
        guard let source = alive.first, let destination = alive.last else { return }
        let sender = SimulatedBank.accounts[source][0]
        let numbers = world.pay(
            from: sender,
            [(.plain, SimulatedBank.accounts[dead][0]), (.unlisted, SimulatedBank.accounts[destination][0])])
        world.load = .low
        try world.wait("M4") {
            let leader = world.host(try world.awaitLeader(of: source).status.id)
            let account = try Audit(world: world).state(of: source, on: leader)?[BankAccount.self, sender]
            if account?.returned.contains(numbers[1]) == true || world.client.refused.contains(numbers[1]) {
                return nil
            }
            return "the groups \(source) and \(destination) exchange no messages while group \(dead) is down"
        }
    }
}
