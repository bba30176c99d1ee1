/// Sends messages to raffles, one at a time, and reads their states.
struct RaffleClient {
    let world: ServiceWorld

    /// Repeats a message with its key until it is applied.
    func send(_ message: some ActorMessage<Raffle>, to id: String) throws {
        let command = try BankGroup.Command(message, to: id, key: "\(world.random.next())")
        try world.wait("E1") {
            try world.commits(command, in: Raffle.group(of: id)) ? nil : "raffle \(id) takes no \(message)"
        }
    }

    /// The raffles of a group on each voter, in the order of ``Raffle/ids``. Nil if a voter serves no read.
    func replicas(of group: Int) throws -> [[Raffle?]]? {
        let voters = try world.voters(of: group)
        let states = try voters.compactMap { try Audit(world: world).state(of: group, on: $0) }
        guard states.count == voters.count else { return nil }
        return states.map { state in Raffle.ids[group].map { state[Raffle.self, $0] } }
    }
}
