internal import Foundation
internal import RaftNodes

/// Callers that each vote for their own name, one vote at a time.
struct Load<Counter: VoteCounter> {
    struct WrongCount: Error, CustomStringConvertible {
        var acknowledged: Int
        var counted: Int
        var description: String { "\(acknowledged) votes were acknowledged, but \(counted) were counted" }
    }

    private struct Report: Encodable {
        var commandsPerSecond: Double
        var count: Int
        /// Of all three nodes and the callers, for one write.
        var cpuMicroseconds: Double
        var lightP99Milliseconds: Double?
    }

    private let nodes: [RaftNode<Counter>]
    private let leader: RaftNode<Counter>
    private let settings: VoteBenchmark
    private let note: String

    init(nodes: [RaftNode<Counter>], leader: RaftNode<Counter>, settings: VoteBenchmark) {
        self.nodes = nodes
        self.leader = leader
        self.settings = settings
        let letters = (0..<settings.valueSize).map { _ in UInt8.random(in: UInt8(ascii: "a")...UInt8(ascii: "z")) }
        note = String(decoding: letters, as: UTF8.self)
    }

    /// Warms up, measures, and prints the result. Benchmarks/measure counts system calls between the two lines.
    func measure() async throws {
        let duration = Duration.seconds(settings.seconds)
        let earlierCount = try await fillState() + runCallers(for: duration / 10)

        printAtOnce("measuring")
        let start = ContinuousClock.now
        let startTime = processorMicroseconds()
        async let lightTimes = settings.lightCaller ? voteLightly(until: start + duration) : []
        let count = try await runCallers(for: duration)
        let seconds = (ContinuousClock.now - start) / .seconds(1)
        let time = processorMicroseconds() - startTime
        let times = try await lightTimes.sorted()

        let counted = try await leader.read { $0.counts.values.reduce(0, +) }
        let acknowledged = earlierCount + count + times.count
        guard counted == acknowledged || settings.call == .query else {
            throw WrongCount(acknowledged: acknowledged, counted: counted)
        }
        let report = Report(
            commandsPerSecond: Double(count) / seconds, count: count, cpuMicroseconds: time / Double(count),
            lightP99Milliseconds: times.isEmpty ? nil : times[times.count * 99 / 100] / .milliseconds(1))
        try printAtOnce(json: report)
    }

    /// Votes once for each of many names, which take 100 bytes each in a snapshot. Returns their number.
    private func fillState() async throws -> Int {
        let count = settings.stateMegabytes * 10_000
        for first in stride(from: 0, to: count, by: 1000) {
            let votes = (first..<first + 1000).map {
                Counter.vote(name: "\($0)".padding(toLength: 97, withPad: "-", startingAt: 0), note: "")
            }
            for result in await leader.propose(all: votes) { _ = try result.get() }
        }
        return count
    }

    /// Returns the number of votes of all callers.
    private func runCallers(for duration: Duration) async throws -> Int {
        let end = ContinuousClock.now + duration
        return try await withThrowingTaskGroup(of: Int.self) { callers in
            for caller in 0..<settings.clients {
                callers.addTask { try await vote(as: caller, until: end) }
            }
            return try await callers.reduce(0, +)
        }
    }

    private func vote(as caller: Int, until end: ContinuousClock.Instant) async throws -> Int {
        let node = settings.spread ? nodes[caller % nodes.count] : leader
        let vote = Counter.vote(name: "name-\(caller)", note: note)
        var count = 0
        while ContinuousClock.now < end {
            try await cast(vote, at: node)
            count += 1
        }
        return count
    }

    /// Returns the time of each call.
    private func voteLightly(until end: ContinuousClock.Instant) async throws -> [Duration] {
        var times: [Duration] = []
        while ContinuousClock.now < end {
            let start = ContinuousClock.now
            try await cast(Counter.vote(name: "light", note: ""), at: leader)
            times.append(.now - start)
            try await Task.sleep(for: .milliseconds(5))
        }
        return times
    }

    @inline(__always)
    private func cast(_ vote: Counter.Command, at node: RaftNode<Counter>) async throws {
        switch settings.call {
        case .write: try await node.write(vote)
        case .propose:
            _ = try await node.propose(vote, options: ProposalOptions(timeout: .seconds(5), forwarding: .toLeader()))
        case .query: _ = try await node.query { $0.counts.count }
        }
    }

    private func processorMicroseconds() -> Double {
        var time = timespec()
        clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time)
        return Double(time.tv_sec) * 1e6 + Double(time.tv_nsec) / 1e3
    }
}
