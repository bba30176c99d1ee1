internal import ArgumentParser
internal import Benchmarking
internal import Raft
internal import RaftApplication

struct WaitersCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "waiters",
        abstract: "Write to an embedded node while tasks wait for other parts of its state.",
        discussion: """
            The nodes are those of `durable`. Each task calls `state.until` on the leader, for a key of its own that \
            nobody writes. RATIO is the rate of the writers divided by their rate without waiters, in the same pass. \
            HEARD is the time from the answer to a write until the one waiter for it continues.
            """)

    @Option(help: ArgumentHelp("The number of waiting tasks.", valueName: "n")) var waiters = 10_000
    @Option(help: ArgumentHelp("The numbers of concurrent writers, one series each.", valueName: "list"))
    var clients = "1,64"
    @Option(help: ArgumentHelp("The duration of each series.", valueName: "s")) var seconds = 2.0
    @OptionGroup var directory: DirectoryOptions
    @OptionGroup var options: PassOptions

    private struct Series: Encodable {
        var clients: Int
        var alone: Double
        var besideWaiters: Double
        var ratio: Double
        var ratioRange: ClosedRange<Double>
        var heardMilliseconds: Double
    }

    func validate() throws {
        guard (1...1_000_000).contains(waiters) else { throw ValidationError("--waiters \(waiters): 1 to 1000000") }
        guard (0.1...600).contains(seconds) else { throw ValidationError("--seconds \(seconds): 0.1 to 600") }
    }

    func run() async throws {
        let counts = try numbers(clients, of: "--clients", through: 65_536)
        let all = try await directory.withDirectory { directory in
            let cluster = try await DurableNodes<Counts>(
                DurableCluster.certificates(in: directory), in: directory + "/nodes")
            var all: [Series] = []
            for count in counts { all.append(try await series(of: count, cluster.leader)) }
            await cluster.stop()
            return all
        }
        var table = TextTable(["WRITERS", "WRITES/S", "WITH \(waiters) WAITERS", "RATIO", "HEARD ms"])
        for one in all {
            table.add([
                "\(one.clients)", shown(one.alone), shown(one.besideWaiters), shown(one.ratio, in: one.ratioRange),
                shown(one.heardMilliseconds),
            ])
        }
        try options.print(all, table.text)
    }

    private func series(of count: Int, _ node: RaftNode<Counts>) async throws -> Series {
        var (alone, beside, heard) = ([Double](), [Double](), [Double]())
        for _ in 0..<options.passes {
            alone.append(try await rate(of: count, node))
            try await withThrowingTaskGroup { group in
                for key in 1...waiters {
                    group.addTask { _ = try? await node.state.until(.local) { $0.values[-key] != nil } }
                }
                try await Task.sleep(for: .milliseconds(500))
                beside.append(try await rate(of: count, node))
                heard.append(try await delay(node))
                group.cancelAll()
            }
        }
        return Series(
            clients: count, alone: median(alone), besideWaiters: median(beside),
            ratio: median(zip(beside, alone).map(/)), ratioRange: extremes(zip(beside, alone).map(/)),
            heardMilliseconds: median(heard))
    }

    private func rate(of count: Int, _ node: RaftNode<Counts>) async throws -> Double {
        let began = ContinuousClock.now
        let end = began + .seconds(seconds)
        let total = try await withThrowingTaskGroup { group in
            for key in 0..<count {
                group.addTask {
                    var done = 0
                    repeat {
                        _ = try await node.propose(.init(key: key))
                        done += 1
                    } while ContinuousClock.now < end
                    return done
                }
            }
            return try await group.reduce(0, +)
        }
        return Double(total) / (ContinuousClock.now - began).inSeconds
    }

    private func delay(_ node: RaftNode<Counts>) async throws -> Double {
        let before = try await node.read { $0.values[0] }
        async let waited = node.state.until(.local) { $0.values[0] != before }
        _ = try await node.propose(.init(key: 0))
        let answered = ContinuousClock.now
        _ = try await waited
        return milliseconds((ContinuousClock.now - answered).nanoseconds)
    }
}

/// Counts the writes of each key.
private struct Counts: BenchmarkedMachine {
    struct Command: ReplicatedCommand, Codable { var key: Int }
    private(set) var values: [Int: Int] = [:]

    mutating func apply(_ command: Command, at id: LogID) { values[command.key, default: 0] += 1 }
}
