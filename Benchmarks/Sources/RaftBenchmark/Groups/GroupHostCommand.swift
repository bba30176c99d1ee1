internal import ArgumentParser
internal import Benchmarking
internal import Foundation
internal import RaftActors

/// One host of ``HostProcesses``. It answers each line on its standard input with a number.
struct GroupHostCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(commandName: "group-host", shouldDisplay: false)

    @Argument var id: Int
    @Argument var certificates: String
    @Argument var data: String
    @Argument var ports: [UInt16]
    @Flag var firstLeads = false

    private struct Tally: BenchmarkedMachine, Codable {
        private var count = 0

        mutating func apply(_ command: Noted.Command, at id: LogID) -> Int {
            count += 1
            return count
        }
    }

    func run() async throws {
        let (lines, read) = AsyncStream.makeStream(of: String.self)
        Thread.detachNewThread {
            while let line = readLine() { read.yield(line) }
            read.finish()
        }
        let place = HostPlace(id: id, ports: ports, certificates: certificates, data: data)
        try await place.run(Tally.self, firstLeads: firstLeads) { host in
            for await line in lines {
                let words = line.split(separator: " ")
                Output.print(
                    "\(try await Self.perform(words.first ?? "", words.last.flatMap { Int($0) } ?? 0, at: host))\n")
            }
        }
    }

    private static func perform(_ order: Substring, _ number: Int, at host: RaftHost<Tally>) async throws -> Int {
        switch order {
        case "create": try await host.create(number)
        case "resting": return host.status.restingCount
        case "leading": return host.status.leaderCount
        case "write-all": return try await write(to: host.groupNames, at: host, until: .now)
        case "write-some":
            return try await write(to: (0..<5).map { "g\(number * $0 / 5)" }, at: host, until: .now)
        case "write-one":
            return try await write(to: Array(repeating: "g0", count: 256), at: host, until: .now + .seconds(number))
        default: break
        }
        return 0
    }

    /// Has one caller for each name, which writes at least once. Returns the number of writes.
    private static func write(to names: [String], at host: RaftHost<Tally>, until end: ContinuousClock.Instant)
        async throws -> Int
    {
        try await withThrowingTaskGroup { group in
            for node in try names.map(host.group) {
                group.addTask {
                    var count = 0
                    while count == 0 || ContinuousClock.now < end {
                        do throws(RaftError) {
                            _ = try await node.propose(
                                .init(size: 16), options: .init(timeout: .seconds(30), forwarding: .toLeader()))
                            count += 1
                        } catch {
                            try await Task.sleep(for: .milliseconds(50))
                        }
                    }
                    return count
                }
            }
            return try await group.reduce(0, +)
        }
    }
}
