/// M7: a client's batches are split by the leader's limits, repeated, and cut by elections. The episode fails unless it
/// reaches each of these cases.
struct BrokenBatches: Episode {
    private static let maximumRoundCount = 30

    let world: ServiceWorld

    func run() throws {
        let usual = world.template
        var narrow = usual
        // A batch is then too large for the leader, and is committed entry by entry.
        narrow.maximumUncommittedBytes = 8 << 10
        narrow.maximumAppendBytes = 200
        narrow.maximumInflightAppends = 1
        world.load = .none
        restartHosts(with: narrow)

        let group = world.pick(world.groups)
        let client = world.clients[group]
        client.batchCounts = BatchCounts()
        client.testsBatches = true
        for _ in 0..<Self.maximumRoundCount where !client.batchCounts.hasAllCases { try cutBatch(in: group) }
        world.say("\(client.batchCounts)")
        guard client.batchCounts.hasAllCases else {
            throw Violation(invariant: "M7", text: "the batches have not reached every case: \(client.batchCounts)")
        }
        client.testsBatches = false
        restartHosts(with: usual)
    }

    private func restartHosts(with template: Configuration) {
        world.template = template
        for host in world.hosts { host.crash(losingPower: false) }
    }

    private func cutBatch(in group: Int) throws {
        let leader = try world.awaitLeader(of: group)
        let accounts = SimulatedBank.accounts[group]
        for _ in 0..<70 { try world.pay(from: world.pick(accounts), [(.plain, world.pick(accounts))]) }
        world.run(for: .seconds(20)) { leader.raft.withStatus { $0.last.index > $0.commitIndex.advanced(by: 20) } }
        let middle = leader.status.commitIndex.advanced(by: world.pick([5, 6, 7, 15]))
        world.run(for: .seconds(2)) { leader.raft.withStatus { $0.commitIndex >= middle } }

        world.isolate(world.host(leader.status.id))
        try world.pass(milliseconds: 4000)
        world.healNetwork()
        try world.wait("M7", within: .seconds(300)) {
            world.clients[group].openCount == 0 ? nil : "the batches for group \(group) are not answered"
        }
    }
}
