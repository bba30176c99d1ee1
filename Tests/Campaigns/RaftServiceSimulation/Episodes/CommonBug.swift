/// A message or a timer traps for every raffle, until a rolling release corrects it. Nobody ends a hold by hand.
struct CommonBug: Episode {
    /// Three actors make a hold of the name, and each other group may meet the bug before it has heard of that.
    private static let maximumTrapCount = 3 + SimulatedBank.groupCount

    let world: ServiceWorld
    private let isInTimer: Bool
    /// One for each raffle.
    private let tickets: Range<Int>

    init(world: ServiceWorld) {
        self.world = world
        isInTimer = world.chance(40)
        let first = Int(world.random.next() % 1_000_000_000)
        tickets = first..<(first + Raffle.allIDs.count)
    }

    func run() throws {
        let version = world.hosts[0].version + 1
        world.say("a bug in a \(isInTimer ? "timer" : "message") of all raffles")
        world.load = .low
        world.program.commonBug = ProgramFaults.CommonBug(
            tickets: tickets, correctedBuild: world.hosts[0].build + 1, correctedVersion: world.pick([0, version]))
        for host in world.hosts { host.trapCount = 0 }
        for ticket in tickets.shuffled(using: &world.random) { try sell(ticket) }
        try world.pass(milliseconds: 15_000)
        try checkTraps(atMost: Self.maximumTrapCount, "for one bug")
        if world.chance(50) { try PassingFaults(world: world).run() }
        try world.placement.awaitOrder()
        try RollingRelease(world: world).run(to: version)
        try Audit(world: world).drain()
        try checkTraps(atMost: 0, "since the name was held")
        for group in world.groups { try checkTickets(in: group) }
    }

    private func raffle(of ticket: Int) -> String { Raffle.allIDs[ticket - tickets.lowerBound] }

    private func sell(_ ticket: Int) throws {
        let id = raffle(of: ticket)
        let sale = Raffle.Sell(ticket: ticket, way: isInTimer ? .timer : .message(to: id))
        try RaffleClient(world: world).send(sale, to: isInTimer ? id : world.pick(Raffle.allIDs))
        try world.pass(milliseconds: world.pick([0, 500, 2000]))
    }

    /// Counts from the last check on.
    ///
    /// Invariant E1: A bug that traps in every actor crashes each host at most seven times. It crashes none after that,
    /// not even during the release that corrects it.
    private func checkTraps(atMost limit: Int, _ when: String) throws {
        let counts = world.hosts.map { exchange(&$0.trapCount, with: 0) }
        guard counts.allSatisfy({ $0 <= limit }) else {
            throw Violation(invariant: "E1", text: "the hosts have trapped \(counts) times \(when)")
        }
    }

    /// Invariant E2: Held messages and timers run once after the release that corrects their bug, without an operator.
    /// Undeliverable messages that no actor handles wait until they are dropped.
    private func checkTickets(in group: Int) throws {
        let expected = Raffle.ids[group].map { id in tickets.filter { raffle(of: $0) == id } }
        try world.wait("E2") {
            guard let replicas = try RaffleClient(world: world).replicas(of: group) else {
                return "a voter of group \(group) serves no read"
            }
            let found = replicas.map { $0.map { $0?.tickets.filter(tickets.contains) ?? [] } }
            return found.first { $0 != expected }.map { "the raffles have the tickets \($0), not \(expected)" }
        }
    }
}
