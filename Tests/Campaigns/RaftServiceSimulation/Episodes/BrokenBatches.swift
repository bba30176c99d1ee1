/// A client's batches are split by the leader's limits, repeated, and cut by elections.
///
/// Invariant M7: M6 holds for batches that a leader accepts only in part, whose answer is lost, or that an election
/// cuts after their first commands. Each message gets its own reply. The episode counts these three cases, and fails if
/// it misses one.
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
        world.calls.batchCounts = BatchCounts()
        for _ in 0..<Self.maximumRoundCount where world.calls.batchCounts?.hasAllCases == false {
            try cutBatch(in: group)
        }
        if let counts = world.calls.batchCounts.take(), !counts.hasAllCases {
            throw Violation(invariant: "M7", text: "the batches have not reached every case: \(counts)")
        }
        restartHosts(with: usual)
    }

    private func restartHosts(with template: Configuration) {
        world.template = template
        for host in world.hosts { host.crash(losingPower: false) }
    }

    private func cutBatch(in group: Int) throws {
        let accounts = SimulatedBank.accounts[group]
        // The client sends batches only once it has a session, and knows the leader.
        world.pay(from: accounts[0], [(.plain, accounts[0])])
        try awaitAnswers(in: group)
        let leader = try world.awaitLeader(of: group)
        for _ in 0..<70 { world.pay(from: world.pick(accounts), [(.plain, world.pick(accounts))]) }
        world.run(for: .seconds(20)) { leader.raft.withStatus { $0.last.index > $0.commitIndex.advanced(by: 20) } }
        let middle = leader.status.commitIndex.advanced(by: world.pick([5, 6, 7, 15]))
        world.run(for: .seconds(2)) { leader.raft.withStatus { $0.commitIndex >= middle } }

        world.isolate(world.host(leader.status.id))
        try world.pass(milliseconds: 4000)
        world.healNetwork()
        try awaitAnswers(in: group)
    }

    private func awaitAnswers(in group: Int) throws {
        try world.wait("M7", within: .seconds(300)) {
            world.client.openCount(in: group) == 0 ? nil : "the batches for group \(group) are not answered"
        }
    }
}
