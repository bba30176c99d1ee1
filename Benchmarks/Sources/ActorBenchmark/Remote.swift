internal import Foundation
internal import RaftRuntime

/// Calls counters from a client, with each of three hosts in a process of its own, mutual TLS and synced writes.
struct Remote {
    private struct Counter: ReplicatedActor {
        static let kind = "counter"
        static let messages: [any ActorMessage<Self>.Type] = [Increment.self, Order.self]
        static let queries: [any ActorQuery<Self>.Type] = [Total.self]
        var total = 0

        mutating func increment() -> Int {
            total += 1
            return total
        }
    }

    private struct Increment: ActorMessage {
        static let name = "increment"
        func apply(to counter: inout Counter) -> Int { counter.increment() }
    }

    /// A message of an ordinary size.
    private struct Order: ActorMessage {
        struct Line: Codable { var article = "tea-0042", count = 2, cents = 499 }
        static let name = "order"
        var number = 1_234_567, customer = "customer-1234", isGift = false, currency = "EUR"
        var lines = [Line(), Line(), Line()]
        func apply(to counter: inout Counter) -> Int { counter.increment() }
    }

    private struct Total: ActorQuery {
        static let name = "total"
        func answer(from counter: Counter) -> Int { counter.total }
    }

    private enum Service: ActorService {
        static let actors: [any ReplicatedActor.Type] = [Counter.self]
        static func allows(_ call: ActorCall) -> Bool { true }
    }

    let site: Site

    /// Runs a host until its standard input ends, which it does with the client's process.
    func serve(_ id: NodeID) async throws {
        Thread.detachNewThread {
            _ = readLine()
            _exit(0)
        }
        try await withActorHost(
            Service.self, id: id, directory: site.newDirectory(), listen: site.address(id), tls: site.tls(id),
            hosts: site.hosts(3), bootstrap: true, logger: site.logger
        ) { _ in try await Task.sleep(for: .seconds(1_000_000)) }
    }

    func measure(for duration: Duration) async throws {
        var hosts: [(process: Process, input: Pipe)] = []
        defer {
            for host in hosts { try? host.input.fileHandleForWriting.close() }
            for host in hosts { host.process.waitUntilExit() }
        }
        for id in 1...3 {
            let (process, input) = (Process(), Pipe())
            (process.executableURL, process.standardInput) = (Bundle.main.executableURL, input)
            process.arguments = ["host", "\(id)", site.path]
            try process.run()
            hosts.append((process, input))
        }
        let processes = hosts.map(\.process.processIdentifier) + [getpid()]
        var options = ActorClient<Service>.Options()
        options.timeout = .seconds(60)
        let endpoints = Array(site.hosts(3).values)
        try await withActorClient(Service.self, endpoints: endpoints, tls: site.clientTLS, options: options) { client in
            let ids = (0..<1024).map { "user-\($0)" }
            func run(
                _ name: String?, callerCount: Int = 1024,
                _ call: @escaping @Sendable (ActorReference<Service, Counter>) async throws -> Int
            ) async throws {
                let (start, used) = (ContinuousClock.now, try processorSeconds(of: processes))
                let total = try await sum(ofTasks: callerCount) { caller in
                    var count = 0
                    while .now < start + duration {
                        _ = try await call(client.actor(Counter.self, ids[(caller + count) % ids.count]))
                        count += 1
                    }
                    return count
                }
                guard let name else { return }
                report(Double(total) / ((.now - start) / .seconds(1)), "a second: \(name)")
                let seconds = try processorSeconds(of: processes) - used
                report(seconds * 1e6 / Double(total), digits: 1, "processor µs for each, on hosts and client")
            }
            // In their first seconds, hosts create the groups, spread their leaders, and write the reserve of their log.
            _ = try await sum(ofTasks: ids.count) { try await client.actor(Counter.self, ids[$0]).read(Total()) }
            try await run(nil) { try await $0.send(Increment()) }
            try await run("increments of 1,024 callers") { try await $0.send(Increment()) }
            try await run("orders of 1,024 callers") { try await $0.send(Order()) }
            try await run("linearizable queries of 1,024 callers") { try await $0.read(Total()) }
            try await run("increments of one caller", callerCount: 1) { try await $0.send(Increment()) }
        }
    }

    /// Adds up the time in user and kernel mode, the 14th and 15th field of each process's status.
    private func processorSeconds(of processes: [Int32]) throws -> Double {
        let ticks = try processes.flatMap { process in
            let status = try String(contentsOfFile: "/proc/\(process)/stat", encoding: .utf8)
            return status.drop { $0 != ")" }.split(separator: " ").dropFirst(12).prefix(2).compactMap { Double($0) }
        }
        return ticks.reduce(0, +) / Double(sysconf(Int32(_SC_CLK_TCK)))
    }
}
