internal import Benchmarking
internal import Foundation
internal import Glibc
internal import Raft
internal import RaftClient

/// Runs puts on one cluster, alternately in quiet periods and during disturbances.
struct StallsRun: Sendable {
    private let cluster: ServerCluster
    private let command: StallsCommand
    private let client: KeyValueClient
    private let admin: KeyValueClient
    private let clock = ContinuousClock()

    static func report(_ cluster: ServerCluster, _ command: StallsCommand) async throws -> StallsReport {
        Output.note("measuring baselines")
        let floors = try cluster.floors()
        try await cluster.bootstrap([1, 2, 3])
        let endpoints = cluster.running.map(\.address)
        let run = StallsRun(
            cluster: cluster, command: command, client: try cluster.client(endpoints),
            admin: try cluster.admin(endpoints))
        let turns = try await run.turns()
        await run.client.close()
        await run.admin.close()
        return StallsReport(
            floors: floors, clients: command.clients, valueSize: command.valueSize, seconds: command.seconds,
            passes: command.passes,
            phases: StallsReport.Kind.allCases.map { kind in Turn.together(turns.filter { $0.kind == kind }, kind) })
    }

    private func turns() async throws -> [Turn] {
        Output.note("warming up")
        _ = try await turn(.quiet)
        var turns = [try await turn(.quiet)]
        for pass in 1...command.passes {
            for kind in StallsReport.Kind.allCases where kind != .quiet {
                Output.note("pass \(pass) of \(command.passes): \(kind.rawValue)")
                var beside = try await turn(kind)
                let (before, behind) = (turns.last!, try await turn(.quiet))
                beside.ofQuiet = beside.putsPerSecond * 2 / (before.putsPerSecond + behind.putsPerSecond)
                turns += [beside, behind]
            }
        }
        return turns
    }

    // MARK: One period

    private struct Turn {
        var kind: StallsReport.Kind
        var puts: Puts
        var putsPerSecond: Double
        var ofQuiet: Double?
        var snapshots: Snapshots
        var segmentsMade: Int
        var segmentsRemoved: Int
        var elections: Int

        static func together(_ turns: [Turn], _ kind: StallsReport.Kind) -> StallsReport.Phase {
            let ratios = turns.compactMap(\.ofQuiet)
            func middle(_ share: Double) -> Double {
                median(turns.map { milliseconds($0.puts.times.percentile(share) ?? 0) })
            }
            func sum(_ count: (Turn) -> Int) -> Int { turns.map(count).reduce(0, +) }
            return StallsReport.Phase(
                kind: kind, putsPerSecond: median(turns.map(\.putsPerSecond)),
                rateRange: extremes(turns.map(\.putsPerSecond)), p50Milliseconds: middle(0.5),
                p99Milliseconds: middle(0.99), p999Milliseconds: middle(0.999),
                p999Range: extremes(turns.map { milliseconds($0.puts.times.percentile(0.999) ?? 0) }),
                maximumMilliseconds: milliseconds(turns.compactMap(\.puts.times.maximum).max() ?? 0),
                ofQuiet: ratios.isEmpty ? nil : median(ratios), snapshots: sum(\.snapshots.made),
                snapshotsFailed: sum(\.snapshots.failed), segmentsMade: sum(\.segmentsMade),
                segmentsRemoved: sum(\.segmentsRemoved), failed: sum(\.puts.failed), elections: sum(\.elections))
        }
    }

    private func turn(_ kind: StallsReport.Kind) async throws -> Turn {
        let before = try await settled()
        guard let leader = cluster.node(before.id), let follower = cluster.running.first(where: { $0.id != before.id })
        else { throw BenchmarkError("node \(before.id) or its followers are not running") }
        let segments = try Self.segments(of: leader)
        let start = clock.now
        let end = start + .seconds(1) * command.seconds
        async let snapshots = disturb(kind, follower, until: end)
        let puts = await put(command.clients, valueBytes: command.valueSize, keys: 100_000, until: end)
        let length = (clock.now - start).inSeconds
        let (made, segmentsNow) = (try await snapshots, try Self.segments(of: leader))
        return Turn(
            kind: kind, puts: puts, putsPerSecond: Double(puts.times.count) / length, snapshots: made,
            segmentsMade: segmentsNow.upperBound - segments.upperBound,
            segmentsRemoved: segmentsNow.lowerBound - segments.lowerBound,
            elections: Int(try await admin.status(of: leader.address).term.rawValue - before.term.rawValue))
    }

    /// Waits until every member has applied all of the leader's entries, and flushes all written data to the disk.
    ///
    /// - Returns: The leader's status.
    private func settled() async throws -> MemberStatus {
        let leader = try await cluster.waitForLeader(admin)
        guard let node = cluster.node(leader) else { throw BenchmarkError("node \(leader) leads but is unknown") }
        let status = try await admin.status(of: node.address)
        for node in cluster.running {
            try await eventually("node \(node.id) has caught up", within: .seconds(120)) {
                try await admin.status(of: node.address).applied >= status.last.index
            }
        }
        sync()
        return status
    }

    /// The numbers of the first and last segments of a node's log. The last one is created before it is needed.
    private static func segments(of node: ServerCluster.Node) throws -> ClosedRange<Int> {
        let numbers = try FileManager.default.contentsOfDirectory(atPath: node.data + "/log")
            .filter { $0.hasSuffix(".segment") }.compactMap { Int($0.prefix(16), radix: 16) }
        guard let first = numbers.min(), let last = numbers.max() else {
            throw BenchmarkError("node \(node.id) has no log")
        }
        return first...last
    }

    // MARK: Puts

    private struct Puts {
        var times: Times
        var failed: Int
    }

    /// Runs clients that each put again when they get their answer.
    private func put(
        _ clients: Int, valueBytes: Int, keys: Int, until end: ContinuousClock.Instant
    ) async -> Puts {
        await withTaskGroup(of: (times: [Int64], failed: Int).self) { group in
            for number in 0..<clients {
                group.addTask {
                    var keys = FixedKeys(count: keys, seed: UInt64(number))
                    let value = [UInt8](repeating: UInt8(truncatingIfNeeded: number), count: valueBytes)
                    var (times, failed): ([Int64], Int) = ([], 0)
                    while clock.now < end {
                        let start = clock.now
                        do {
                            _ = try await client.put(keys.draw(), value, timeout: .seconds(30))
                            times.append((clock.now - start).nanoseconds)
                        } catch {
                            failed += 1
                        }
                    }
                    return (times, failed)
                }
            }
            var (times, failed): ([Int64], Int) = ([], 0)
            for await done in group {
                times += done.times
                failed += done.failed
            }
            return Puts(times: Times(times), failed: failed)
        }
    }

    // MARK: Disturbances

    private struct Snapshots {
        var made = 0
        var failed = 0
    }

    private func disturb(
        _ kind: StallsReport.Kind, _ follower: ServerCluster.Node, until end: ContinuousClock.Instant
    ) async throws -> Snapshots {
        switch kind {
        case .quiet: break
        case .rolls: try await putLargeValues(until: end)
        case .snapshots: return await snapshots(until: end)
        case .slow:
            while clock.now < end {
                kill(follower.pid, SIGSTOP)
                try await clock.sleep(for: .milliseconds(50), tolerance: .zero)
                kill(follower.pid, SIGCONT)
                try await clock.sleep(for: .milliseconds(50), tolerance: .zero)
            }
        case .dead:
            try await cluster.kill(follower.id)
            try await clock.sleep(until: end)
            try await cluster.restart(follower.id)
        }
        return Snapshots()
    }

    /// Puts as much data as a few thousand clients would. The rate is fixed, because otherwise this would only measure
    /// how much the disk can write.
    private func putLargeValues(until end: ContinuousClock.Instant) async throws {
        let value = [UInt8](repeating: 1, count: 256 << 10)
        var keys = FixedKeys(count: 64, seed: 0)
        var due = clock.now
        while due < end {
            try await clock.sleep(until: due, tolerance: .zero)
            _ = try? await client.put(keys.draw(), value, timeout: .seconds(30))
            due += .microseconds(15_625)
        }
    }

    private func snapshots(until end: ContinuousClock.Instant) async -> Snapshots {
        var count = Snapshots()
        while true {
            for node in cluster.running {
                guard clock.now < end else { return count }
                do {
                    _ = try await admin.triggerSnapshot(of: node.address, timeout: .seconds(60))
                    count.made += 1
                } catch {
                    Output.note("  \(error)")
                    count.failed += 1
                }
            }
        }
    }
}
