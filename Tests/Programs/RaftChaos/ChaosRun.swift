internal import Raft
internal import RaftClient
internal import RaftHistory

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// One run: a new cluster, and rounds of load with faults. After each round, all faults are healed and the cluster is
/// checked.
final class ChaosRun: Sendable {
    struct Plan: Sendable {
        var mode = ChaosMode.kill
        /// The number of faults, and the time in which faults may begin. The first limit that is reached ends the run.
        var cycles: Int?
        var time: Duration?
        var seed: UInt64 = 0
        var clientCount = 8
        var keyCount = 10
        var rate: Double?
        var timeout = Duration.seconds(3)
        /// How far a call may exceed its deadline.
        var grace = Duration.milliseconds(100)
        /// The minimum rate before the first fault, in calls per second. Below it, the run is void.
        var leastRate = 100.0
        /// The number of faults in a round. Each round uses new keys, and ends with a check of its history.
        static let cyclesPerRound = 25
    }

    /// How the clients of a round make their calls.
    private enum Style: UInt64 {
        case plain
        /// Writes are made in sessions, so a write whose reply was lost is repeated and applied once.
        case sessions
        /// Reads use the leader's lease.
        case leases
        /// Followers forward writes to the leader.
        case forwards
    }

    private struct Shared {
        var report: ChaosReport
        /// The number of faults begun in this run, and below in this round.
        var begun = 0
        var begunInRound = 0
        var isStopped = false
    }

    private let plan: Plan
    private let cluster: ChaosCluster
    private let electionTimeout: Duration
    private let directory: String
    private let shared: Locked<Shared>
    private let clock = ContinuousClock()

    /// - Parameter number: the number of the run; the first is 1.
    init(_ plan: Plan, number: Int, directory: String, _ settings: ChaosCluster.Settings) async throws {
        self.plan = plan
        self.directory = directory
        electionTimeout = settings.electionTimeout
        cluster = try await ChaosCluster(directory, settings)
        shared = Locked(Shared(report: ChaosReport(number: number, seed: plan.seed)))
    }

    /// Stops the run: no new fault begins, and the current round is completed and checked.
    func stop() { shared.withLock { $0.isStopped = true } }

    var progress: ChaosReport { shared.withLock { $0.report } }

    /// - Throws: an error that prevented the run. Wrong behaviour of the cluster is in the report instead.
    func run() async throws -> ChaosReport {
        let begin = clock.now
        do {
            try await rounds()
            note { report in
                let missing = plan.mode.kinds.filter { report.faults[$0] == nil }.map(\.rawValue).sorted()
                guard missing.isEmpty else {
                    report.verdict = .void("no fault of kind \(missing.joined(separator: " or ")) happened")
                    return
                }
            }
        } catch let failure as ChaosFailure {
            note { $0.verdict = .failed(failure.description) }
        } catch let reason as VoidRun {
            note { $0.verdict = .void(reason.description) }
        } catch {
            await cluster.close()
            throw error
        }
        await cluster.close()
        note { $0.elapsed = clock.now - begin }
        return progress
    }

    private func note(_ change: (inout ChaosReport) -> Void) { shared.withLock { change(&$0.report) } }

    // MARK: Rounds

    private func rounds() async throws {
        try await withThrowingTaskGroup { group in
            for id in cluster.layout.addresses.indices { group.addTask { try await self.cluster.start(id + 1) } }
            try await group.waitForAll()
        }
        let first = try await waitForLeader(within: .seconds(30))
        var hasLeases = false
        var schedules = plan.mode.streams.enumerated().map { number, kinds in
            FaultSchedule(
                kinds, nodeCount: cluster.layout.addresses.count, electionTimeout: electionTimeout,
                seed: plan.seed &* 16 &+ UInt64(number))
        }
        let deadline = plan.time.map { clock.now + $0 }
        var number = 0
        repeat {
            number += 1
            let style = Style(rawValue: (plan.seed &+ UInt64(number)) % 4) ?? .plain
            if hasLeases != (style == .leases) {
                hasLeases.toggle()
                do throws(RaftClientError) {
                    try await cluster.allowLeases(hasLeases ? electionTimeout * 3 / 4 : nil)
                } catch {
                    throw ChaosFailure(
                        "cannot \(hasLeases ? "allow" : "forbid") leases while there is no fault: \(error)")
                }
            }
            try await round(number, style, &schedules, until: deadline)
            let term = await cluster.status()?.term ?? first.term
            note { $0.terms = max($0.terms, term - first.term) }
        } while isOpen(deadline)
    }

    private func isOpen(_ deadline: ContinuousClock.Instant?) -> Bool {
        let now = clock.now
        return shared.withLock { shared in
            !shared.isStopped && plan.cycles.map { shared.begun < $0 } ?? true && deadline.map { now < $0 } ?? true
        }
    }

    private func takeCycle(_ deadline: ContinuousClock.Instant?) -> Bool {
        guard isOpen(deadline) else { return false }
        return shared.withLock { shared in
            guard shared.begunInRound < Plan.cyclesPerRound else { return false }
            shared.begun += 1
            shared.begunInRound += 1
            return true
        }
    }

    private func round(
        _ number: Int, _ style: Style, _ schedules: inout [FaultSchedule], until deadline: ContinuousClock.Instant?
    ) async throws {
        var load = BenchPlan()
        load.clientCount = plan.clientCount
        load.keyCount = plan.keyCount
        load.limit = .time(.seconds(86_400))
        load.casRatio = 0.3
        // Large values in every other round fill log segments, which triggers snapshots.
        load.valueSize = number.isMultiple(of: 2) ? 8192 : 128
        load.rate = plan.rate
        load.tag = "round\(number)-"
        if style == .leases { load.reads = .lease }
        let client = try cluster.client(
            timeout: plan.timeout, usesSessions: style == .sessions, forwardsWrites: style == .forwards)
        let bench = BenchRun(load, [.init(client: client)], keepsHistory: true)
        shared.withLock { $0.begunInRound = 0 }
        do throws(Failure) { try await bench.fill() } catch {
            await client.close()
            throw VoidRun(error.message)
        }
        let hasEnded = Locked(false)
        let running = Task {
            defer { hasEnded.withLock { $0 = true } }
            _ = try await bench.run()
        }
        do {
            try await measureHealthy(bench)
            let periodicTasks = Task { try await self.periodicTasks(number) }
            defer { periodicTasks.cancel() }
            schedules = try await faults(schedules, bench, deadline)
            periodicTasks.cancel()
            _ = await periodicTasks.result
            try await settle(bench, hasEnded)
        } catch {
            bench.stop()
            keep(bench.history, number)
            note { $0.add(bench.tally, timeout: plan.timeout) }
            // Otherwise the client would go on and call the nodes of the next run.
            await client.close()
            throw error
        }
        try await running.value
        await client.close()
        note { $0.add(bench.tally, timeout: plan.timeout) }
        do throws(ChaosFailure) { try judge(bench.history) } catch {
            keep(bench.history, number)
            throw error
        }
    }

    private func keep(_ history: [HistoryOperation], _ number: Int) {
        try? HistoryFormat.text(history).write(
            toFile: "\(directory)/history-\(number).jsonl", atomically: false, encoding: .utf8)
    }

    private func measureHealthy(_ bench: BenchRun) async throws {
        let (begin, before) = (clock.now, bench.progress.done)
        try await Task.sleep(for: .seconds(1))
        let rate = Double(bench.progress.done - before) / ((clock.now - begin) / .seconds(1))
        note { $0.healthyRate = min($0.healthyRate ?? rate, rate) }
        guard rate >= plan.leastRate else {
            throw VoidRun(
                "only \(Int(rate)) calls a second before the first fault; at least \(Int(plan.leastRate)) are needed")
        }
    }

    // MARK: Faults

    private func faults(
        _ schedules: [FaultSchedule], _ bench: BenchRun, _ deadline: ContinuousClock.Instant?
    ) async throws -> [FaultSchedule] {
        try await withThrowingTaskGroup(of: (Int, FaultSchedule).self) { group in
            for (number, schedule) in schedules.enumerated() {
                group.addTask {
                    var schedule = schedule
                    while self.takeCycle(deadline) {
                        let leader = await self.cluster.status()?.leader.map(Int.init)
                        try await self.perform(schedule.next(leader: leader))
                        try await self.waitForProgress(bench)
                    }
                    return (number, schedule)
                }
            }
            var result = schedules
            for try await (number, schedule) in group { result[number] = schedule }
            return result
        }
    }

    /// Performs administrative tasks during the faults. Some of them fail because nodes are down.
    private func periodicTasks(_ number: Int) async throws {
        var random = RandomSource(seed: plan.seed &* 1000 &+ UInt64(number))
        while true {
            try await Task.sleep(for: random.duration(in: electionTimeout...(electionTimeout * 8)))
            let task = ChaosCluster.PeriodicTask.allCases[Int(random.next() % 3)]
            let id = 1 + Int(random.next() % UInt64(cluster.layout.addresses.count))
            if await cluster.perform(task, on: id) { note { $0.periodicTasks += 1 } }
        }
    }

    private func perform(_ fault: ChaosFault) async throws {
        try await Task.sleep(for: fault.wait)
        switch fault.kind {
        case .kill, .power:
            try await end(fault)
            try await Task.sleep(for: fault.length)
            if let again = fault.again {
                for id in fault.nodes { try cluster.launch(id) }
                try await Task.sleep(for: again)
                try cluster.check()
                try await end(fault)
            }
            try await withThrowingTaskGroup { group in
                for id in fault.nodes { group.addTask { try await self.cluster.start(id) } }
                try await group.waitForAll()
            }
        case .pause:
            // A node that another fault has killed meanwhile cannot be paused.
            var isThere = false
            for id in fault.nodes where await cluster.pause(id) { isThere = true }
            try await Task.sleep(for: fault.length)
            for id in fault.nodes { cluster.resume(id) }
            guard isThere else { return }
        case .partition:
            try await cluster.cut(fault.directions)
            try await Task.sleep(for: fault.length)
            try await cluster.heal(fault.directions)
        }
        note {
            $0.cycles += 1
            $0.faults[fault.kind, default: 0] += 1
        }
    }

    /// Kills the nodes of a fault and, for a power cut, reverts their unsynced writes.
    private func end(_ fault: ChaosFault) async throws {
        await withTaskGroup { group in
            for id in fault.nodes { group.addTask { await self.cluster.kill(id) } }
        }
        guard fault.kind == .power else { return }
        var random = RandomSource(seed: plan.seed &+ UInt64(progress.cycles))
        for id in fault.nodes {
            let loss = try cluster.cutPower(id, keptShare: fault.keptShare, random: &random)
            note {
                $0.loss.writes += loss.writes
                $0.loss.names += loss.names
            }
        }
    }

    /// Waits until a few more calls succeed, so that the next fault cannot hide that the cluster did not recover.
    private func waitForProgress(_ bench: BenchRun) async throws {
        let (begin, before) = (clock.now, bench.progress.done)
        while bench.progress.done < before + 10 {
            try cluster.check()
            guard clock.now - begin < .seconds(60) else {
                throw ChaosFailure("fewer than 10 calls succeeded within 60 s after the end of a fault")
            }
            try await Task.sleep(for: .milliseconds(5))
        }
    }

    // MARK: After the faults

    private func settle(_ bench: BenchRun, _ hasEnded: Locked<Bool>) async throws {
        let healed = clock.now
        _ = try await waitForLeader(within: electionTimeout * 20)
        let leaderless = clock.now - healed
        note { $0.leaderless = max($0.leaderless, leaderless) }
        bench.stop()
        let limit = clock.now + plan.timeout + plan.grace + .seconds(5)
        while !hasEnded.withLock({ $0 }) {
            guard clock.now < limit else {
                throw ChaosFailure("a call had not ended 5 s after its deadline")
            }
            try await Task.sleep(for: .milliseconds(10))
        }
        if let error = await bench.callEachKey(.get) {
            throw ChaosFailure("cannot read a key after all faults were healed: \(error)")
        }
        let lost = LostWrites.count(in: bench.history)
        note { $0.lostWrites += lost }
        if let error = await bench.callEachKey(.put) {
            throw ChaosFailure("cannot set a key after all faults were healed: \(error)")
        }
        if let error = await bench.callEachKey(.get) {
            throw ChaosFailure("cannot read a key after all faults were healed: \(error)")
        }
        try await waitUntilEqual(within: electionTimeout * 100)
    }

    private func waitForLeader(within limit: Duration) async throws -> (leader: UInt64, term: UInt64) {
        let begin = clock.now
        while true {
            try cluster.check()
            if let status = await cluster.status(), let leader = status.leading?.id.rawValue {
                return (leader, status.term)
            }
            guard clock.now - begin < limit else {
                throw ChaosFailure("there was no leader \(limit.formatted) after all faults were healed")
            }
            try await Task.sleep(for: .milliseconds(10))
        }
    }

    /// Waits until every node has applied the same entries.
    private func waitUntilEqual(within limit: Duration) async throws {
        let begin = clock.now
        while true {
            try cluster.check()
            let nodes = await cluster.status()?.nodes ?? []
            let applied = nodes.map { $0.status?.applied }
            if let first = applied.first, first != nil, applied.allSatisfy({ $0 == first }) { return }
            guard clock.now - begin < limit else {
                let shown = applied.map { $0.map { "\($0)" } ?? "no answer" }.joined(separator: ", ")
                throw ChaosFailure(
                    "the nodes had applied different entries \(limit.formatted) after all faults were healed: \(shown)")
            }
            try await Task.sleep(for: .milliseconds(20))
        }
    }

    private func judge(_ history: [HistoryOperation]) throws(ChaosFailure) {
        let report = progress
        guard report.lostWrites == 0 else {
            throw ChaosFailure("\(report.lostWrites) acknowledged writes were lost")
        }
        switch LinearizabilityChecker().check(history) {
        case .linearizable: break
        case .notLinearizable(let key, let explanation):
            throw ChaosFailure("not linearizable: key \(key)\n\(explanation)")
        case .undecided(let key): throw ChaosFailure("undecided: key \(key) has too many possible orders to check")
        }
        if let overrun = report.overrun, overrun > plan.grace {
            throw ChaosFailure(
                "a call ended \(overrun.formatted) after its deadline; at most \(plan.grace.formatted) is allowed")
        }
    }
}

/// The reason why a run proves nothing.
struct VoidRun: Error, CustomStringConvertible {
    let description: String
    init(_ description: String) { self.description = description }
}
