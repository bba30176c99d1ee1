internal import Benchmarking
internal import Foundation
internal import RaftActors

/// Writes to the groups of three hosts in this process.
struct BusyGroups {
    let directory: String
    let clients: Int
    let seconds: Double
    let peers: [Peer]

    private typealias Rate = (perSecond: Double, cpu: Double)

    func series(groups: Int, rounds: Int) async throws -> GroupsReport.Busy {
        var (ours, single): ([Rate], [Double]) = ([], [])
        var theirs = peers.map { _ in [Double]() }
        for round in 1...rounds {
            Output.note("\(groups) busy groups, round \(round) of \(rounds)")
            ours.append(try await withData { try await onHosts(groups, $0) })
            if groups == 1 { single.append(try await withData(onNodes).perSecond) }
            for (place, peer) in peers.enumerated() {
                var best = 0.0
                for log in [[], ["--tan"]] {
                    let rate = try await withData { data in
                        var load = Peer.Load(clients: clients, seconds: seconds, valueSize: 16, directory: data)
                        load.more = ["--groups", "\(groups)"] + log
                        return try peer.commandsPerSecond(load)
                    }
                    best = max(best, rate)
                }
                theirs[place].append(best)
            }
        }
        let rate = median(ours.map(\.perSecond))
        return GroupsReport.Busy(
            groups: groups, writesPerSecond: rate, rateRange: extremes(ours.map(\.perSecond)),
            cpuMicrosecondsPerWrite: median(ours.map(\.cpu)), cpuRange: extremes(ours.map(\.cpu)),
            peers: zip(peers, theirs).map { PeerFigures($0, rates: $1, ours: rate) },
            singleNodes: single.isEmpty ? nil : median(single))
    }

    private func withData<Value>(_ body: (String) async throws -> Value) async throws -> Value {
        let data = directory + "/busy"
        defer {
            try? FileManager.default.removeItem(atPath: data)
            // So that no one waits for another's data.
            sync()
        }
        try FileManager.default.createDirectory(atPath: data, withIntermediateDirectories: true)
        return try await body(data)
    }

    /// Runs `body` once each of three members has handed over what it has.
    private func withThree<Member: Sendable>(
        _ run:
            @escaping @Sendable (HostPlace, _ serve: @escaping @Sendable (Member) async throws -> Void) async throws ->
            Void,
        in data: String, then body: ([Member]) async throws -> Rate
    ) async throws -> Rate {
        let ports = try Loopback.freePorts(3)
        let (members, started) = AsyncThrowingStream.makeStream(of: Member.self)
        return try await withThrowingTaskGroup { group in
            defer { group.cancelAll() }
            for id in 1...3 {
                let place = HostPlace(id: id, ports: ports, certificates: directory, data: data)
                group.addTask {
                    do {
                        try await run(place) {
                            started.yield($0)
                            try await Task.sleep(for: .seconds(100_000))
                        }
                    } catch { started.finish(throwing: error) }
                }
            }
            return try await body(try await members.prefix(3).reduce(into: []) { $0.append($1) })
        }
    }

    private func onHosts(_ count: Int, _ data: String) async throws -> Rate {
        try await withThree(
            { place, serve in try await place.run(Noted.self, serve) }, in: data,
            then: { hosts in
                try await hosts[0].create(count)
                // Until the leaders are spread, and stay.
                var before: [Int] = []
                while before != hosts.map(\.status.leaderCount) || before.reduce(0, +) != count {
                    before = hosts.map(\.status.leaderCount)
                    try await Task.sleep(for: .seconds(count == 1 ? 1 : 4))
                }
                let leaders = try (0..<count).compactMap { number in
                    try hosts.map { try $0.group("g\(number)") }.first { $0.status.role == .leader }
                }
                guard leaders.count == count else { throw BenchmarkError("only \(leaders.count) groups have a leader") }
                return try await write(to: leaders)
            })
    }

    private func onNodes(_ data: String) async throws -> Rate {
        try await withThree(
            { place, serve in
                let members = try ClusterConfiguration(voters: place.addresses.map { .init(id: $0, address: $1) })
                try await withRaftNode(
                    id: place.node, directory: place.directory, machine: Noted(), listen: place.listen, tls: place.tls,
                    members: InitialMembers(members), logger: .errorsOnly, serve)
            }, in: data, then: { nodes in try await write(to: [nodes[try await placeOfLeader(among: nodes)]]) })
    }

    private func write(to leaders: [RaftNode<Noted>]) async throws -> Rate {
        func count(for seconds: Double) async throws -> Rate {
            let (start, before, isOver) = (ContinuousClock.now, Program.processorTime(), Locked(false))
            let total = try await withThrowingTaskGroup(of: Int.self) { group in
                for caller in 0..<clients {
                    group.addTask { [leader = leaders[caller % leaders.count], command = Noted.Command(size: 16)] in
                        var calls = 0
                        while !isOver.withLock({ $0 }) {
                            try await leader.propose(command)
                            calls += 1
                        }
                        return calls
                    }
                }
                try await Task.sleep(for: .seconds(seconds))
                isOver.withLock { $0 = true }
                return Double(try await group.reduce(0, +))
            }
            return (total / (ContinuousClock.now - start).inSeconds, (Program.processorTime() - before) * 1e6 / total)
        }
        _ = try await count(for: seconds / 10)
        return try await count(for: seconds)
    }
}
