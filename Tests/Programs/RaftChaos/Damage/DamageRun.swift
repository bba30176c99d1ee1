internal import Raft
internal import RaftClient

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// Three voters and a standby, on unequal disks and with permissions, that must get over damage by themselves. After the
/// set-up it only starts processes that have ended, as a service manager would.
final class DamageRun: Sendable {
    private struct State {
        var faults: [String: Int] = [:]
        var lost: Int?
        var exitCount = 0
        var longestHealing = Duration.zero
        var incarnations: Set<Incarnation> = []
        var isStopped = false
    }

    /// In MiB.
    private static let diskSizes = [2048, 512, 768, 640]
    private static let patience = Duration.seconds(120)

    private let plan: ChaosRun.Plan
    private let executable: String
    private let cluster: ChaosCluster
    private let state = Locked(State())

    init(_ plan: ChaosRun.Plan, directory: String, _ settings: ChaosCluster.Settings) async throws {
        var settings = settings
        settings.nodeCount = Self.diskSizes.count
        settings.arguments = [
            "--rejoin", "--max-rejoins", "10000", "--scrub-interval", "2s", "--steady-after", "1s",
        ]
        (self.plan, executable) = (plan, settings.executable)
        cluster = try await ChaosCluster(directory, settings)
    }

    /// Begins no further fault.
    func stop() { state.withLock { $0.isStopped = true } }

    private var living: [Int] { (1...Self.diskSizes.count).filter { id in state.withLock { $0.lost != id } } }

    /// - Throws: an error that prevented the run. Wrong behaviour of the cluster is in the verdict instead.
    func run(keepsData: Bool) async throws -> (verdict: ChaosReport.Verdict, text: String) {
        let client = try cluster.client(timeout: plan.timeout, usesSessions: false, forwardsWrites: false)
        let clients = LedgerClients(client, addresses: cluster.layout.addresses)
        var problem: (any Error)?
        do {
            try await mountDisks()
            try await setUp(clients)
            try await injectFaults(beside: clients)
            for id in living { try await clients.audit(id) }
        } catch {
            problem = error
        }
        await client.close()
        await cluster.close()
        await unmountDisks(keepingData: keepsData || problem is ChaosFailure)
        if let problem, !(problem is ChaosFailure) { throw problem }
        return report(clients.counts.withLock { $0 }, failure: problem as? ChaosFailure)
    }

    private func report(_ counts: LedgerClients.Counts, failure: ChaosFailure?) -> (ChaosReport.Verdict, String) {
        let state = state.withLock { $0 }
        let faults = state.faults.sorted { $0.key < $1.key }.map { "\($0.key): \($0.value)" }
        let text = """
            faults:   \(faults.joined(separator: ", "))
            healing:  \(max(state.incarnations.count - Self.diskSizes.count, 0)) rejoins, \(state.exitCount) processes ended, \
            at most \(state.longestHealing.formatted)
            checked:  \(counts.writes) writes, \(counts.reads) reads, \(counts.events) events, \(counts.refusals) forbidden reads

            """
        if let failure { return (.failed("\(failure)"), text + "failed, seed \(plan.seed): \(failure)\n") }
        guard state.faults.count == FileDamage.allCases.count + 2, counts.events > 0, counts.refusals > 0 else {
            let reason = "a kind of fault or call never happened"
            return (.void(reason), text + "void: \(reason)\n")
        }
        return (.held, text + "held: three healthy voters have every key\n")
    }

    // MARK: Set-up

    private func execute(_ program: String, _ arguments: [String]) async throws(Failure) {
        try await ChildProcess.run(program, arguments, log: "\(cluster.layout.directory)/command.log")
    }

    private func disk(_ id: Int) -> MemoryDisk {
        MemoryDisk(path: cluster.layout.data(id), log: "\(cluster.layout.directory)/command.log")
    }

    private func mountDisks() async throws {
        for (id, size) in zip(1..., Self.diskSizes) { try await disk(id).mount(mebibytes: size) }
    }

    private func unmountDisks(keepingData: Bool) async {
        for id in 1...Self.diskSizes.count { await disk(id).unmount(keepingData: keepingData) }
    }

    private func setUp(_ clients: LedgerClients) async throws {
        for id in living { try await cluster.start(id) }
        try await clients.fill()
        for command in [
            "member demote 4", "standby mark 4", "standby after 10s", "auth grant dev \(KeyLedger.prefix) write",
            "auth enable",
        ] {
            let options = ["--context", cluster.layout.contextFile, "--timeout", "30s"]
            let arguments = command.split(separator: " ").map(String.init) + options
            // A new cluster refuses changes until its members are steady.
            for attempt in 1... {
                do {
                    try await execute(executable, arguments)
                    break
                } catch {
                    guard attempt < 10 else { throw error }
                    try await Task.sleep(for: .seconds(1))
                }
            }
        }
        try await awaitHealth(scrubbing: 1)
        for id in living { try await clients.audit(id) }
    }

    // MARK: Faults

    private func injectFaults(beside clients: LedgerClients) async throws {
        try await withThrowingTaskGroup { [plan] group in
            let interval = Duration.seconds(1) * (Double(plan.clientCount) / (plan.rate ?? 400))
            for number in 0..<plan.clientCount {
                group.addTask {
                    try await clients.write(
                        number, of: plan.clientCount, every: interval, seed: plan.seed &+ UInt64(number))
                }
            }
            for id in living { group.addTask { try await clients.read(at: id, seed: ~plan.seed &+ UInt64(id)) } }
            group.addTask { try await clients.watch() }
            group.addTask { try await self.injectFaults { clients.counts.withLock { $0.writes } } }
            // The clients end only with a failure.
            try await group.next()
            group.cancelAll()
        }
    }

    private func injectFaults(writeCount: () -> Int) async throws {
        var random = RandomSource(seed: plan.seed)
        let begin = ContinuousClock.now
        for number in 0... {
            let progress = max(
                plan.cycles.map { Double(number) / Double($0) } ?? 0, plan.time.map { (.now - begin) / $0 } ?? 0)
            if progress >= 1 || state.withLock({ $0.isStopped }) { return }
            let leader = await cluster.status()?.leader.map(Int.init)
            var id = living[Int(random.next() % UInt64(living.count))]
            let fault: (kind: String, detail: String)
            if progress >= 0.5, living.count == Self.diskSizes.count, let leader {
                (id, fault) = (leader, ("a machine is lost", ""))
                state.withLock { $0.lost = leader }
                await cluster.kill(id)
            } else {
                fault = try await strike(id, with: [.flip, .loss, nil, .flip, .flip][number % 5], using: &random)
            }
            state.withLock { $0.faults[fault.kind, default: 0] += 1 }
            let (seconds, before) = ((.now - begin).components.seconds, writeCount())
            Console.error(
                "\(seconds) s, node \(id)\(id == leader ? ", the leader" : ""): \(fault.kind)\(fault.detail)",
                prefix: "")
            try await awaitHealth(scrubbing: living.contains(id) ? id : living[0])
            guard writeCount() > before else { throw ChaosFailure("the members look healthy, but take no write") }
        }
    }

    private func strike(_ id: Int, with damage: FileDamage?, using random: inout RandomSource) async throws -> (
        String, String
    ) {
        let dies = damage == nil || random.next() % 2 == 0
        if dies { await cluster.kill(id) }
        var hit: String?
        for _ in 1...100 where hit == nil { hit = damage?.strike(cluster.layout.data(id), using: &random) }
        if dies { try cluster.launch(id) }
        guard let damage else { return ("a process dies", "") }
        guard let hit else { throw ChaosFailure("node \(id) has no files") }
        return (damage.rawValue, ": \(hit)\(dies ? ", after a kill" : "")")
    }

    // MARK: Health

    /// Waits until the cluster stays healthy while a node rereads all its files. So one member is damaged at a time.
    private func awaitHealth(scrubbing id: Int) async throws {
        let begin = ContinuousClock.now
        var healthy: (since: ContinuousClock.Instant, scrubCount: UInt64)?
        var reason = ""
        while .now - begin < Self.patience {
            try await Task.sleep(for: .milliseconds(250))
            let status = await cluster.status()
            if let trouble = try trouble(in: status) {
                (healthy, reason) = (nil, trouble)
                continue
            }
            reason = "node \(id) has not reread its files"
            let count = status?.nodes.first { $0.id == UInt64(id) }?.status?.activity?.scrubCount ?? 0
            if count < healthy?.scrubCount ?? .max { healthy = (.now, count) }
            // The first pass was under way, and the last one begins after the findings of the second are confirmed.
            guard let healthy, count >= healthy.scrubCount + 3 else { continue }
            return state.withLock { $0.longestHealing = max($0.longestHealing, healthy.since - begin) }
        }
        throw ChaosFailure("after \(Self.patience.formatted), \(reason)")
    }

    /// Why the cluster is not healthy. Starts a process that has ended.
    private func trouble(in status: ClusterStatus?) throws -> String? {
        do { try cluster.check() } catch {
            Console.error("\(error)", prefix: "")
            state.withLock { $0.exitCount += 1 }
            for id in living where !cluster.runningNodes.contains(id) { try cluster.launch(id) }
            return "\(error)"
        }
        guard let status, let leader = status.leading else { return "there is no leader" }
        state.withLock { $0.incarnations.formUnion(leader.members.compactMap(\.incarnation)) }
        for id in living {
            guard let own = status.nodes.first(where: { $0.id == UInt64(id) })?.status else {
                return "node \(id) does not answer"
            }
            if let reason = own.stopReason ?? own.unavailableReason ?? own.logShortage {
                return "node \(id): \(reason)"
            }
            guard own.activity?.damageCount == 0 else { return "node \(id) has damaged files" }
            guard !own.isRemoved, own.configuration == leader.configuration,
                own.applied.rawValue + 1000 > leader.commit.rawValue
            else { return "node \(id) is behind" }
        }
        let voters = leader.members.filter(\.isVoter).map { Int($0.id.rawValue) }
        guard !leader.isJoint, voters.count == 3, voters.allSatisfy(living.contains) else {
            return "the voters are \(voters)"
        }
        return leader.differingMembers.first.map { "the state of node \($0) differs" }
    }
}
