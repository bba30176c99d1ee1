/// Sends messages to the kiosks, one at a time, and reads their states.
struct KioskClient {
    let world: ServiceWorld

    /// Repeats a message, with its number as the key, until it is applied.
    func send(_ message: some ActorMessage<Kiosk>, number: Int, in group: Int) throws {
        try insist(in: group) { try await $0.actor(Kiosk.self, Kiosk.ids[group]).send(message, key: "\(number)") }
    }

    /// Repeats `body` until it throws nothing.
    func insist(in group: Int, _ body: @escaping @Sendable (BankClient.Client) async throws -> Void) throws {
        let number = world.client.insist(in: group, body)
        try world.wait("R1") { world.client.request(number).map { "a kiosk does not take a message: \($0)" } }
    }

    /// The kiosk of a group. Nil if it does not exist, or the leader serves no read.
    func state(in group: Int) throws -> Kiosk? {
        let leader = world.host(try world.awaitLeader(of: group).status.id)
        return try Audit(world: world).state(of: group, on: leader)?[Kiosk.self, Kiosk.ids[group]]
    }
}
