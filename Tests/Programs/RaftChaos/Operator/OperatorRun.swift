internal import Raft
internal import RaftClient

/// An impatient operator: it does one thing to one member after another, and goes on at the first instant at which that
/// member's health check passes. It never looks at the status, and never repairs anything.
final class OperatorRun: Sendable {
    struct Subject: Sendable {
        /// What the members run.
        var program: String
        /// An earlier release of it, with which they begin.
        var earlierProgram: String?
        /// For a service of actors: a shell command that writes, and fails if it misses an earlier write.
        var check: String?
    }

    enum Step: String, CaseIterable {
        case restart, upgrade, wipe, replace, fill
        case lateVolume = "late volume"
        case lateVolumes = "late volumes everywhere"
    }

    private struct State {
        var steps: [Step: Int] = [:]
        var longestWait = Duration.zero
        var checkCount = 0
        var isStopped = false
    }

    private static let patience = Duration.seconds(180)

    private let plan: ChaosRun.Plan
    private let subject: Subject
    private let ownProgram: String
    private let layout: DevLayout
    private let machines: OperatedMachines
    private let state = Locked(State())
    private var hasActors: Bool { subject.check != nil }

    init(_ plan: ChaosRun.Plan, _ subject: Subject, directory: String, _ settings: ChaosCluster.Settings) throws {
        (self.plan, self.subject, ownProgram) = (plan, subject, settings.executable)
        layout = try DevLayout.make(
            directory, addresses: Ports.free(OperatedMachines.ids.count).map { "127.0.0.1:\($0)" })
        let healing = subject.check == nil ? ["--rejoin", "--max-rejoins", "10000", "--steady-after", "2s"] : []
        machines = OperatedMachines(
            layout, program: subject.earlierProgram ?? subject.program, flags: settings.timingArguments + healing)
    }

    /// Begins no further step.
    func stop() { state.withLock { $0.isStopped = true } }

    /// - Throws: an error that prevented the run. Wrong behaviour of the cluster is in the verdict instead.
    func run(keepsData: Bool) async throws -> (verdict: ChaosReport.Verdict, text: String) {
        let client = try KeyValueClient(try ClusterContext.load(layout.contextFile), .client, timeout: plan.timeout)
        let clients = LedgerClients(client, addresses: layout.addresses)
        var problem: (any Error)?
        do {
            try await machines.mountDisks()
            for id in OperatedMachines.ids { try await machines.start(id) }
            try await withThrowingTaskGroup { group in
                group.addTask {
                    while true {
                        try await self.machines.supervise()
                        try await Task.sleep(for: .milliseconds(300))
                    }
                }
                group.addTask { try await self.operate(beside: clients) }
                try await group.next()
                group.cancelAll()
            }
        } catch {
            problem = error
        }
        await client.close()
        await machines.close(keepingData: keepsData || problem is ChaosFailure)
        if let problem, !(problem is ChaosFailure) { throw problem }
        return await report(writeCount: clients.counts.withLock { $0.writes }, failure: problem as? ChaosFailure)
    }

    private func report(writeCount: Int, failure: ChaosFailure?) async -> (ChaosReport.Verdict, String) {
        let state = state.withLock { $0 }
        let steps = Step.allCases.compactMap { step in state.steps[step].map { "\(step.rawValue): \($0)" } }
        let text = """
            steps:    \(steps.joined(separator: ", "))
            waiting:  at most \(state.longestWait.formatted) for a health check; \(await machines.exitCount) starts were refused
            checked:  \(hasActors ? "\(state.checkCount) runs of the check" : "\(writeCount) writes")

            """
        if let failure { return (.failed("\(failure)"), text + "failed, seed \(plan.seed): \(failure)\n") }
        guard state.steps.count == Step.allCases.count - (subject.earlierProgram == nil ? 1 : 0) else {
            return (.void("a kind of step never happened"), text + "void: a kind of step never happened\n")
        }
        return (.held, text + "held: nothing is lost, and all members are ready\n")
    }

    // MARK: Load

    private func operate(beside clients: LedgerClients) async throws {
        try await awaitHealth(of: OperatedMachines.ids)
        if hasActors { try await check() } else { try await clients.fill() }
        try await withThrowingTaskGroup { [plan] group in
            if hasActors {
                group.addTask { while true { try await self.check() } }
            } else {
                let interval = Duration.seconds(1) * (Double(plan.clientCount) / (plan.rate ?? 400))
                for number in 0..<plan.clientCount {
                    group.addTask {
                        try await clients.write(
                            number, of: plan.clientCount, every: interval, seed: plan.seed &+ UInt64(number))
                    }
                }
                group.addTask { try await clients.watch() }
            }
            group.addTask {
                try await self.takeSteps()
                try await self.awaitHealth(of: OperatedMachines.ids)
                try await self.audit(clients)
            }
            // The load ends only with a failure.
            try await group.next()
            group.cancelAll()
        }
    }

    private func check() async throws {
        let log = layout.directory + "/check.log"
        let process = try ChildProcess.spawn(
            "/bin/sh", ["-c", #"cd "$0" && exec \#(subject.check ?? "")"#, layout.directory], log: log,
            adding: ["RAFT_CONTEXT": layout.contextFile])
        while true {
            if let ending = process.reap() {
                guard ending == .exit(0) else { throw ChaosFailure("the check has ended with \(ending); see \(log)") }
                return state.withLock { $0.checkCount += 1 }
            }
            do { try await Task.sleep(for: .milliseconds(20)) } catch {
                process.kill()
                await process.wait()
                throw error
            }
        }
    }

    private func audit(_ clients: LedgerClients) async throws {
        guard hasActors else {
            for id in OperatedMachines.ids { try await clients.audit(id) }
            return
        }
        // The first may have begun before the last step.
        let (count, deadline) = (state.withLock { $0.checkCount } + 2, ContinuousClock.now + Self.patience)
        while state.withLock({ $0.checkCount }) < count {
            guard .now < deadline else { throw ChaosFailure("all hosts are ready, but the check does not end") }
            try await Task.sleep(for: .milliseconds(100))
        }
    }

    // MARK: Steps

    private func takeSteps() async throws {
        var random = RandomSource(seed: plan.seed)
        let begin = ContinuousClock.now
        // A release that is being replaced may lack what the other steps need.
        var steps = subject.earlierProgram == nil ? [] : OperatedMachines.ids.map { _ in Step.upgrade }
        try await withThrowingTaskGroup { later in
            for number in 0... {
                let isOver = plan.cycles.map { number >= $0 } == true || plan.time.map { .now - begin >= $0 } == true
                if isOver || state.withLock({ $0.isStopped }) { break }
                if steps.isEmpty {
                    // As in the upgrade of a node pool, all disks are also replaced in a row.
                    let runs: [[Step]] = [
                        [.wipe, .replace, .wipe], [.restart], [.fill], [.lateVolume], [.lateVolumes],
                    ]
                    steps = runs.shuffled(using: &random).flatMap(\.self)
                }
                let (step, id) = (steps.removeFirst(), OperatedMachines.ids[number % OperatedMachines.ids.count])
                let ids = step == .lateVolumes ? OperatedMachines.ids : [id]
                Console.error(
                    "\((.now - begin).components.seconds) s, \(ids.map(String.init).joined(separator: ", ")): \(step.rawValue)",
                    prefix: "")
                try await take(step, on: ids, &random)
                state.withLock { $0.steps[step, default: 0] += 1 }
                let delay = Duration.milliseconds(500 + random.next() % 6000)
                later.addTask { [machines] in
                    guard [.fill, .lateVolume, .lateVolumes].contains(step) else { return }
                    for id in ids {
                        try await Task.sleep(for: delay / ids.count)
                        if step == .fill { await machines.freeDisk(id) } else { try await machines.mountVolume(id) }
                    }
                }
                try await awaitHealth(of: ids)
                // A member that has rejoined no longer needs its volume, but the next step may use the mount point.
                if step != .fill { try await later.waitForAll() }
            }
            try await later.waitForAll()
        }
    }

    private func take(_ step: Step, on ids: [Int], _ random: inout RandomSource) async throws {
        let id = ids[0]
        for id in ids { await machines.freeDisk(id) }
        if step == .fill {
            await machines.fillDisk(id)
            try await Task.sleep(for: .milliseconds(random.next() % 1500))
        }
        for id in ids { await machines.stop(id, kills: step != .upgrade && random.next() % 2 == 0) }
        switch step {
        case .restart: try await machines.start(id)
        case .upgrade: try await machines.start(id, program: subject.program)
        case .fill:
            await machines.fillDisk(id)
            try await machines.start(id)
        case .wipe:
            try await machines.wipe(id, leaving: hasActors ? nil : "new-disk")
            try await machines.start(id, firstFlags: hasActors ? ["--join"] : [])
        case .replace:
            if !hasActors { try await command("member remove \(id)") }
            try await machines.wipe(id, leaving: nil)
            try await machines.start(id, firstFlags: ["--join"])
            try await command(
                hasActors ? "group replace-host \(id) \(id)" : "member add \(id) \(layout.addresses[id - 1]) --promote")
        case .lateVolume, .lateVolumes:
            let volume = OperatedMachines.Volume.allCases[Int(random.next() % 2)]
            for id in ids {
                try await machines.unmountVolume(id, volume)
                try await machines.start(id)
            }
        }
    }

    /// Repeats a command that the cluster refuses for the moment.
    private func command(_ text: String) async throws {
        let arguments =
            text.split(separator: " ").map(String.init) + ["--context", layout.contextFile, "--timeout", "60s"]
        let deadline = ContinuousClock.now + Self.patience
        while true {
            do {
                return try await ChildProcess.run(ownProgram, arguments, log: layout.directory + "/command.log")
            } catch {
                guard .now < deadline else { throw ChaosFailure(error.message) }
                try await Task.sleep(for: .milliseconds(200))
            }
        }
    }

    private func awaitHealth(of ids: [Int]) async throws {
        let begin = ContinuousClock.now
        for id in ids {
            while case let answer = await health(of: id), answer != "ready" {
                guard .now - begin < Self.patience else {
                    throw ChaosFailure("after \(Self.patience.formatted), member \(id) says: \(answer)")
                }
                try await Task.sleep(for: .milliseconds(10))
            }
        }
        state.withLock { $0.longestWait = max($0.longestWait, .now - begin) }
    }

    private func health(of id: Int) async -> String {
        await withCheckedContinuation { [path = machines.healthSocket(id)] asking in
            healthThread.post(
                Block {
                    do throws(Failure) {
                        asking.resume(returning: try LocalSocket.read(path, within: .seconds(5))[0])
                    } catch {
                        asking.resume(returning: error.message)
                    }
                })
        }
    }
}

/// A health check blocks, and the load must go on.
private let healthThread = ThreadLoop(name: "raft-health")
