internal import Foundation
internal import RaftRuntime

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
    }

    private let nodes: [RaftNode<Counter>]
    private let leader: RaftNode<Counter>
    private let settings: VoteBenchmark
    private let note: String

    /// Waits for a leader.
    init(nodes: [RaftNode<Counter>], settings: VoteBenchmark) async throws {
        self.nodes = nodes
        self.settings = settings
        let elected = try await nodes[0].untilLeader(within: .seconds(60))
        leader = nodes[Int(elected.id.rawValue) - 1]
        try await leader.barrier()
        let letters = (0..<settings.valueSize).map { _ in UInt8.random(in: UInt8(ascii: "a")...UInt8(ascii: "z")) }
        note = String(decoding: letters, as: UTF8.self)
    }

    /// Warms up, measures, and prints the result. Benchmarks/measure counts system calls between the two lines.
    func measure() async throws {
        let duration = Duration.seconds(settings.seconds)
        let warmUpCount = try await runCallers(for: duration / 10)

        printAtOnce("measuring")
        let start = ContinuousClock.now
        let count = try await runCallers(for: duration)
        let seconds = (ContinuousClock.now - start) / .seconds(1)

        let counted = try await leader.read { $0.counts.values.reduce(0, +) }
        guard counted == warmUpCount + count else {
            throw WrongCount(acknowledged: warmUpCount + count, counted: counted)
        }
        let report = Report(commandsPerSecond: Double(count) / seconds, count: count)
        printAtOnce(String(decoding: try JSONEncoder().encode(report), as: UTF8.self))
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
        var options = ProposalOptions()
        if settings.tuning == 0 {
            options = ProposalOptions(timeout: .seconds(5), forwarding: .toLeader(), waitsForLeader: true)
        }
        var session: SessionNumbers?
        if settings.sessions {
            session = SessionNumbers(try await leader.sessions.register())
        }

        var count = 0
        while ContinuousClock.now < end {
            options.session = session?.next()
            _ = try await node.propose(vote, options: options)
            if let request = options.session { session?.answered(request.sequence) }
            count += 1
        }
        return count
    }

    private func printAtOnce(_ line: String) { FileHandle.standardOutput.write(Data("\(line)\n".utf8)) }
}
