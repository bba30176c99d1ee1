/// Sends messages to raffles, one at a time, and reads their states.
struct RaffleClient {
    let world: ServiceWorld

    /// Repeats a message with its key until it is applied.
    func send(_ message: some ActorMessage<Raffle>, to id: String) throws {
        let key = "\(world.random.next())"
        let number = world.client.insist(in: Raffle.group(of: id)) {
            try await $0.actor(Raffle.self, id).send(message, key: key)
        }
        world.run(for: .seconds(120)) { world.client.request(number) == nil }
        try world.wait("E1", within: .zero) {
            world.client.request(number).map { "raffle \(id) takes no \(message): \($0)" }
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
