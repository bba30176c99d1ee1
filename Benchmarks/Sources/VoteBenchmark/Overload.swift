internal import RaftNodes
internal import Synchronization

/// Votes that arrive at a fixed rate, however slow the answers are. Peers/overload.go is the same program in Go.
final class Overload: Sendable {
    private struct Report: Encodable {
        /// Calls that began. It is below the rate if the machine cannot start them fast enough.
        var offeredPerSecond: Double
        /// Writes that were answered within their timeout, and before the load ended.
        var usefulPerSecond: Double
        /// The median latency of single writes before the load.
        var usualMilliseconds: Double
        /// From the end of the load to the answer of a write that took at most twice as long. At most 30.
        var recoverySeconds: Double
    }

    private static let maximumRecovery = Duration.seconds(30)

    private let nodes: [RaftNode<SlowVotes>]
    private let leader: RaftNode<SlowVotes>
    private let settings: VoteBenchmark
    private let offeredCount = Atomic(0)
    private let usefulCount = Atomic(0)

    init(nodes: [RaftNode<SlowVotes>], leader: RaftNode<SlowVotes>, settings: VoteBenchmark) {
        self.nodes = nodes
        self.leader = leader
        self.settings = settings
    }

    func measure(rate: Int) async throws {
        let usual = try await usualLatency()
        let end = ContinuousClock.now + .seconds(settings.seconds)
        try await offer(rate: rate, until: end)
        let recovery = try await recoveryTime(since: end, usual: usual)
        let report = Report(
            offeredPerSecond: Double(offeredCount.load(ordering: .relaxed)) / settings.seconds,
            usefulPerSecond: Double(usefulCount.load(ordering: .relaxed)) / settings.seconds,
            usualMilliseconds: usual / .milliseconds(1), recoverySeconds: recovery / .seconds(1))
        try printAtOnce(json: report)
    }

    private func usualLatency() async throws -> Duration {
        var times: [Duration] = []
        for _ in 0..<101 {
            let start = ContinuousClock.now
            try await vote(at: leader, timeout: Self.maximumRecovery)
            times.append(.now - start)
        }
        return times.sorted()[times.count / 2]
    }

    /// Starts callers until the end, and does not wait for them.
    private func offer(rate: Int, until end: ContinuousClock.Instant) async throws {
        let start = ContinuousClock.now
        var startedCount = 0
        var now = start
        while now < end {
            let deadline = now + .seconds(settings.timeout)
            let dueCount = Int((now - start) / .seconds(1) * Double(rate))
            for caller in startedCount..<dueCount {
                let node = settings.spread ? nodes[caller % nodes.count] : leader
                // A task group would dominate the run: its cost grows with the square of its children.
                Task { await call(node, deadline: deadline, end: end) }
            }
            startedCount = dueCount
            try await Task.sleep(for: .milliseconds(1))
            now = .now
        }
    }

    private func call(
        _ node: RaftNode<SlowVotes>, deadline: ContinuousClock.Instant, end: ContinuousClock.Instant
    ) async {
        guard ContinuousClock.now < end else { return }
        offeredCount.add(1, ordering: .relaxed)
        do { try await vote(at: node, timeout: .seconds(settings.timeout)) } catch { return }
        if ContinuousClock.now < min(deadline, end) { usefulCount.add(1, ordering: .relaxed) }
    }

    /// Writes, one at a time, until that takes at most twice the usual latency.
    private func recoveryTime(since end: ContinuousClock.Instant, usual: Duration) async throws -> Duration {
        let limit = end + Self.maximumRecovery
        var start = ContinuousClock.now
        while start < limit {
            do {
                try await vote(at: leader, timeout: limit - start)
                if ContinuousClock.now - start <= usual * 2 { return .now - end }
            } catch {
                try await Task.sleep(for: .milliseconds(10))
            }
            start = .now
        }
        return Self.maximumRecovery
    }

    private func vote(at node: RaftNode<SlowVotes>, timeout: Duration) async throws {
        let vote = SlowVotes.vote(name: "ann", note: "")
        switch settings.call {
        case .write: try await node.write(vote, timeout: timeout)
        case .propose: _ = try await node.propose(vote, options: .init(timeout: timeout, forwarding: .toLeader()))
        case .query: _ = try await node.query(timeout: timeout) { $0.counts.count }
        }
    }
}
