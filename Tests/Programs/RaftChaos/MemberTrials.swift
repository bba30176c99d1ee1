internal import Raft
internal import RaftClient

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// Runs `raft member` commands against a real cluster while one node is down, and checks that the cluster still accepts
/// writes: a membership change must never cost the quorum.
final class MemberTrials: Sendable {
    private let cluster: ChaosCluster
    private let settings: ChaosCluster.Settings
    private let trials: [MemberTrial]
    private let possibleCount: Int
    private let time: Duration?
    private let seed: UInt64
    private let isStopped = Locked(false)
    private let clock = ContinuousClock()

    /// The time in which a write must succeed: enough for two elections on a busy machine.
    private static let patience = Duration.seconds(60)

    /// - Parameters:
    ///   - maximumCount: the number of trials; nil means all.
    ///   - time: the time after which no new trial begins.
    init(
        _ directory: String, _ settings: ChaosCluster.Settings, seed: UInt64, maximumCount: Int?, time: Duration?
    ) async throws {
        self.settings = settings
        self.seed = seed
        self.time = time
        cluster = try await ChaosCluster(directory, settings)
        let addresses = cluster.layout.addresses
        // Two unused addresses in this run's own network.
        let subnet = addresses[0].prefix { $0 != ":" }.split(separator: ".").dropLast().joined(separator: ".")
        var all = MemberTrial.all(
            addresses: addresses, closed: "\(subnet).1:7999", silent: "\(subnet).200:7001",
            leases: (settings.electionTimeout * 3 / 4).formatted.filter { $0 != " " })
        possibleCount = all.count
        var random = RandomSource(seed: seed)
        for last in all.indices.reversed() { all.swapAt(last, Int(random.next() % UInt64(last + 1))) }
        trials = Array(all.prefix(maximumCount ?? all.count))
    }

    /// Stops the run: no new trial begins.
    func stop() { isStopped.withLock { $0 = true } }

    /// - Throws: an error that prevented the trials. Wrong behaviour of the cluster is in the report instead.
    func run() async throws -> MemberTrialReport {
        let begin = clock.now
        var report = MemberTrialReport()
        report.possibleCount = possibleCount
        let client = try cluster.client(timeout: .seconds(10), usesSessions: false, forwardsWrites: false)
        do {
            var random = RandomSource(seed: seed &+ 1)
            var isFresh = false
            for trial in trials where !isStopped.withLock({ $0 }) {
                if let time, clock.now - begin > time { break }
                if !isFresh { try await cluster.beginAnew() }
                do {
                    let answer = try await make(trial, client, waits: random.next() % 2 == 0)
                    report.count += 1
                    if answer.isDone { report.doneCount += 1 }
                    Console.error("\(report.count): \(trial): \(answer.text)", prefix: "")
                    isFresh = await isAsAtFirst()
                } catch let failure as ChaosFailure {
                    report.count += 1
                    report.failures.append("\(trial): \(failure)")
                    Console.error("FAILED: \(trial): \(failure)", prefix: "")
                    isFresh = false
                }
            }
        } catch {
            await client.close()
            await cluster.close()
            throw error
        }
        await client.close()
        await cluster.close()
        report.elapsed = clock.now - begin
        return report
    }

    /// Runs one trial.
    ///
    /// - Parameter waits: whether to wait, before the command, until the other nodes accept writes without the missing
    ///   one.
    private func make(
        _ trial: MemberTrial, _ client: KeyValueClient, waits: Bool
    ) async throws -> (isDone: Bool, text: String) {
        try await write("before", client)
        if trial.isLearner {
            let answer = try await order(["demote", "\(trial.victim)"])
            guard answer.isDone else { throw ChaosFailure("cannot demote node \(trial.victim): \(answer.text)") }
        }
        let others = (1...settings.nodeCount).filter { $0 != trial.victim }
        let directions = others.flatMap {
            [ChaosFault.Direction(from: $0, to: trial.victim), .init(from: trial.victim, to: $0)]
        }
        if trial.isCutOff { try await cluster.cut(directions) } else { await cluster.kill(trial.victim) }
        if waits {
            try await Task.sleep(for: settings.electionTimeout * 2)
            try await write("while the node was down", client)
        }
        let answer = try await order(trial.order)
        do { try await write("after the command, which answered: \(answer.text)", client) } catch {
            if trial.isCutOff { try await cluster.heal(directions) }
            throw error
        }
        if trial.isCutOff { try await cluster.heal(directions) } else { try await cluster.start(trial.victim) }
        try await write("after the node was back", client)
        return answer
    }

    private func write(_ moment: String, _ client: KeyValueClient) async throws(ChaosFailure) {
        let deadline = clock.now + Self.patience
        while true {
            do throws(RaftClientError) {
                _ = try await client.put(Array("key".utf8), Array(moment.utf8))
                break
            } catch {
                try cluster.check()
                // The outcome of this write does not matter: any write that succeeds will do.
                guard clock.now < deadline else { throw ChaosFailure("no write succeeded \(moment): \(error)") }
            }
        }
    }

    /// Runs `raft member` as a separate process, as an operator would.
    private func order(_ order: [String]) async throws -> (isDone: Bool, text: String) {
        let log = cluster.layout.directory + "/order.log"
        try? FileManager.default.removeItem(atPath: log)
        let process = try ChildProcess.spawn(
            settings.executable,
            ["member"] + order + ["--context", cluster.layout.contextFile, "--timeout", "10s"], log: log,
            hiding: ["RAFT_CONTEXT"])
        var ending = process.reap()
        while ending == nil {
            try await Task.sleep(for: .milliseconds(5))
            ending = process.reap()
        }
        guard ending != .exit(0) else { return (true, "done") }
        let text = FileManager.default.contents(atPath: log).map { String(decoding: $0, as: UTF8.self) } ?? ""
        return (false, text.split(separator: "\n").last.map(String.init) ?? "\(ending!)")
    }

    /// Waits briefly for the cluster to return to its initial members and state. Returns true if it does, so that the
    /// next trial can use it.
    private func isAsAtFirst() async -> Bool {
        let deadline = clock.now + settings.electionTimeout * 10
        while clock.now < deadline {
            let nodes = await cluster.status()?.nodes.compactMap(\.status) ?? []
            let isSettled =
                nodes.count == settings.nodeCount && nodes.contains { $0.role == "leader" }
                && nodes.allSatisfy { node in
                    !node.isJoint && node.members.map(\.address) == cluster.layout.addresses
                        && node.members.allSatisfy(\.isVoter) && node.applied == nodes[0].applied
                }
            if isSettled { return true }
            try? await Task.sleep(for: .milliseconds(20))
        }
        return false
    }
}
