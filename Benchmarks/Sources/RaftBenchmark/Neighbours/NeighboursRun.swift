internal import Benchmarking
internal import Raft
internal import RaftClient

/// Runs one row on a new cluster.
struct NeighboursRun {
    private let cluster: ServerCluster
    private let command: NeighboursCommand

    init(_ cluster: ServerCluster, _ command: NeighboursCommand) {
        self.cluster = cluster
        self.command = command
    }

    /// - Parameter nuisance: nil for the quiet client alone.
    func row(_ nuisance: Nuisance?, size: Int) async throws -> NeighboursReport.Row {
        try await cluster.bootstrap([1, 2, 3]) { _ in ["--max-memory", "\(command.maxMemory)MiB"] }
        let admin = try cluster.admin(cluster.running.map(\.address))
        guard let leader = cluster.node(try await cluster.waitForLeader(admin)) else {
            throw BenchmarkError("the leader has ended")
        }
        let (certificate, key) = try cluster.certify(client: "neighbour")
        let neighbour = Neighbour(
            port: leader.port, certificate: certificate, key: key,
            own: try cluster.client([leader.address], named: "neighbour", timeout: .seconds(300)))
        let quiet = try cluster.client([leader.address])
        _ = try await quiet.put("first", "")
        // A new cluster accepts all commands only once its members have told their versions.
        try await eventually("the cluster accepts all commands", within: .seconds(30), every: .milliseconds(50)) {
            (try? await Nuisance.onThread { try neighbour.call("Lease/LeaseGrant", .grant(lease: .max)) }) != nil
        }
        try await Nuisance.onThread { try nuisance?.prepare(neighbour, size) }

        let load = PutLoad(quiet, rate: 100, valueBytes: 256, timeout: .seconds(30))
        let memory = MemoryWatch(\.anonymousBytes, every: .milliseconds(20))
        let term = try await newestTerm(admin)
        var row = NeighboursReport.Row(name: nuisance?.name ?? "alone", size: size, unit: nuisance?.unit ?? "")
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { await load.run() }
            group.addTask { await memory.run(cluster) }
            let before = try cluster.usage().processorTime
            do { try await repeatRounds(nuisance, neighbour, &row) } catch let lost as Neighbour.LostCalls {
                row.lostCalls = lost.count
                row.lostExample = lost.example
            }
            load.stop()
            try await group.next()  // Waits until every put has its outcome.
            row.processorSeconds = try cluster.usage().processorTime - before
            row.seconds = Double(load.now) / 1e9
            group.cancelAll()
        }
        let ledger = load.ledger
        let verdict = ledger.verdict(found: try await load.readBack(quiet))
        row.lostCalls += verdict.made - verdict.acknowledged + verdict.lost
        row.lostExample = row.lostExample ?? ledger.errors().first?.text
        row.puts = ledger.latencies().summary
        row.elections = Int(try await newestTerm(admin) - term)
        row.anonymousMebibytes = mebibytes(memory.take())
        for client in [admin, quiet, neighbour.own] { await client.close() }
        return row
    }

    private func repeatRounds(_ nuisance: Nuisance?, _ neighbour: Neighbour, _ row: inout NeighboursReport.Row)
        async throws
    {
        let end = ContinuousClock.now + .seconds(1) * command.seconds
        guard let nuisance else { return try await Task.sleep(until: end + .seconds(1)) }
        repeat {
            row.rounds += 1
            try await nuisance.round(neighbour, row.size)
            // The node cleans up after the round's connections. The next round must not count them against its limits.
            try await Task.sleep(for: .milliseconds(300))
        } while ContinuousClock.now < end
    }

    private func newestTerm(_ admin: KeyValueClient) async throws -> UInt64 {
        guard cluster.running.count == 3 else {
            throw BenchmarkError("a node has ended; run with --keep to see its log")
        }
        var term: UInt64 = 0
        for node in cluster.running { term = max(term, try await admin.status(of: node.address).term.rawValue) }
        return term
    }
}
