/// E2: messages that cannot be delivered, and that their sender does not handle, wait until the operator drops them.
struct UnhandledMessages: Episode {
    private static let count = 5

    let world: ServiceWorld

    func run() throws {
        let group = world.pick(world.groups)
        let faults = PassingFaults(world: world)
        for ticket in 0..<Self.count {
            let sale = Raffle.Sell(ticket: ticket, way: .unlistedMessage)
            try RaffleClient(world: world).send(sale, to: world.pick(Raffle.ids[group]))
            faults.strike()
        }
        try faults.awaitEnd()
        try world.wait("E2") { fault(in: group, expecting: Self.count) }
        try world.wait("E2") {
            world.leader(of: group)?.viewAgenda(timeout: .seconds(1)) { view in
                (try? view.get())?.carryOut(.dropMessages("undelivered")) { _ in }
            }
            try world.pass(milliseconds: 2000)
            return fault(in: group, expecting: 0)
        }
    }

    private func fault(in group: Int, expecting count: Int) -> String? {
        guard let status = world.leader(of: group)?.agendaStatus else { return "group \(group) has no leader" }
        return status.parkedMessageCount == count ? nil : "\(status.parkedMessageCount) messages wait, not \(count)"
    }
}
