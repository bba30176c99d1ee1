internal import Foundation
internal import RaftActors

/// Calls the counter example from a client, with each of three hosts in a process of its own, mutual TLS and synced writes.
struct Remote {
    private struct Counter: ReplicatedActor {
        static let kind = "counter"
        static let messages: [any ActorMessage<Self>.Type] = [Increment.self]
        var total = 0
    }

    private struct Increment: ActorMessage {
        static let name = "increment"

        func apply(to counter: inout Counter) -> Int {
            counter.total += 1
            return counter.total
        }
    }

    private enum Service: ActorService {
        static let actors: [any ReplicatedActor.Type] = [Counter.self]
        static let groupCount = ProcessInfo.processInfo.environment["GROUP_COUNT"].flatMap { Int($0) } ?? 32
        static func allows(_ call: ActorCall) -> Bool { true }
    }

    let site: Site

    /// Prints a line when the groups have leaders, and runs until its standard input ends.
    func serve(_ id: NodeID) async throws {
        Thread.detachNewThread {
            _ = readLine()
            _exit(0)
        }
        try await withActorHost(
            Service.self, id: id, directory: site.newDirectory(), listen: site.address(id), tls: site.tls(id),
            hosts: site.hosts(3), bootstrap: true, logger: site.logger
        ) { host in
            try await host.untilReady()
            printAtOnce("ready")
            try await Task.sleep(for: .seconds(1_000_000))
        }
    }

    /// Prints `measuring` after each warm-up, and then the cost as JSON. Benchmarks/measure counts allocations and system
    /// calls between the two lines.
    func measure(callerCounts: [Int], for duration: Duration) async throws {
        let input = Pipe()
        var hosts: [Process] = []
        defer {
            try? input.fileHandleForWriting.close()
            for host in hosts { host.waitUntilExit() }
        }
        let outputs = [Pipe(), Pipe(), Pipe()]
        for (id, output) in zip(1..., outputs) {
            let host = Process()
            host.executableURL = Bundle.main.executableURL
            host.arguments = ["host", "\(id)", site.path]
            host.standardInput = input.fileHandleForReading
            host.standardOutput = output
            try host.run()
            hosts.append(host)
        }
        guard outputs.allSatisfy({ !$0.fileHandleForReading.availableData.isEmpty }) else {
            throw Failure("a host did not start")
        }
        let processes = hosts.map(\.processIdentifier)
        try await run(callerCounts.map { Load(callerCount: $0, actors: 0..<1024, others: processes) }, for: duration)
    }

    private func run(_ loads: [Load], for duration: Duration) async throws {
        var options = RaftClientOptions()
        options.timeout = .seconds(60)
        let endpoints = Array(site.hosts(3).values)
        try await withActorClient(Service.self, endpoints: endpoints, tls: site.clientTLS, options: options) { client in
            let increment: @Sendable (String) async throws -> Int = {
                try await client.actor(Counter.self, $0).send(Increment())
            }
            for (place, load) in loads.enumerated() {
                // In their first seconds, hosts spread their leaders and write the reserve of their log.
                let warmUp = place == 0 ? duration / 2 : duration / 8
                _ = try await load.measure(for: warmUp, increment)
                printAtOnce("measuring")
                let cost = try await load.measure(for: duration, increment)
                printAtOnce(String(decoding: try JSONEncoder().encode(cost), as: UTF8.self))
            }
        }
    }

    private func printAtOnce(_ line: String) { FileHandle.standardOutput.write(Data("\(line)\n".utf8)) }
}
