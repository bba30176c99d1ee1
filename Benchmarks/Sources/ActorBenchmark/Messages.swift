internal import Foundation
internal import RaftActors

/// Compares messages between actors with those of a client, and watches the hosts' memory. Each of three hosts has a process
/// of its own, with mutual TLS and synced writes. Receivers are random, so 31 of 32 messages go to another group.
struct Messages {
    private struct Station: ReplicatedActor {
        static let kind = "station"
        static let messages: [any ActorMessage<Self>.Type] = [Hop.self, Launch.self, Arrival.self]
        static let queries: [any ActorQuery<Self>.Type] = [Total.self]
        var total = 0
    }

    /// Counts, and goes on to another station.
    private struct Hop: ActorMessage {
        static let name = "hop"
        var remaining: Int
        /// Hears of the last hop.
        var goal: String?

        func apply(to station: inout Station, in context: inout Station.Context) {
            station.total += 1
            if remaining > 0 {
                let next = Int.random(in: 0..<Messages.stationCount, using: &context.random)
                context.send(Hop(remaining: remaining - 1, goal: goal), to: "\(next)")
            } else if let goal {
                context.send(Arrival(), to: goal)
            }
        }
    }

    private struct Launch: ActorMessage {
        static let name = "launch"
        var count: Int
        var hop: Hop

        func apply(to station: inout Station, in context: inout Station.Context) {
            for _ in 0..<count {
                context.send(hop, to: "\(Int.random(in: 0..<Messages.stationCount, using: &context.random))")
            }
        }
    }

    private struct Arrival: ActorMessage {
        static let name = "arrival"
        func apply(to station: inout Station) { station.total += 1 }
    }

    private struct Total: ActorQuery {
        static let name = "total"
        func answer(from station: Station) -> Int { station.total }
    }

    private enum Service: ActorService {
        static let actors: [any ReplicatedActor.Type] = [Station.self]
        static func allows(_ call: ActorCall) -> Bool { true }
    }

    private typealias Client = ActorClient<Service>
    private static let stationCount = 1024
    private static let roundCount = 10
    /// Set for the hosts' processes: an id, a colon and the path of the site.
    private static let hostVariable = "ACTOR_BENCHMARK_HOST"
    let site: Site

    func measure(messageCount: Int) async throws {
        let words = ProcessInfo.processInfo.environment[Self.hostVariable]?.split(separator: ":", maxSplits: 1) ?? []
        if words.count == 2, let id = UInt64(words[0]) {
            return try await Messages(site: Site(path: String(words[1]))).serve(NodeID(id))
        }
        var hosts: [(process: Process, input: Pipe)] = []
        defer {
            for host in hosts { try? host.input.fileHandleForWriting.close() }
            for host in hosts { host.process.waitUntilExit() }
        }
        let folder = URL(filePath: site.path).absoluteURL
        for id in 1...3 {
            let (process, input) = (Process(), Pipe())
            (process.executableURL, process.standardInput) = (Bundle.main.executableURL, input)
            (process.arguments, process.currentDirectoryURL) = (["messages"], folder)
            process.environment = ProcessInfo.processInfo.environment
            process.environment?[Self.hostVariable] = "\(id):\(folder.path)"
            try process.run()
            hosts.append((process, input))
        }
        var options = RaftClientOptions()
        options.timeout = .seconds(120)
        let (endpoints, processes) = (Array(site.hosts(3).values), hosts.map(\.process.processIdentifier))
        try await withActorClient(Service.self, endpoints: endpoints, tls: site.clientTLS, options: options) {
            try await measure(messageCount, $0, hosts: processes)
        }
    }

    /// Runs a host until its standard input ends, which it does with the client's process.
    private func serve(_ id: NodeID) async throws {
        Thread.detachNewThread {
            _ = readLine()
            _exit(0)
        }
        try await withActorHost(
            Service.self, id: id, directory: site.newDirectory(), listen: site.address(id), tls: site.tls(id),
            hosts: site.hosts(3), bootstrap: true, logger: site.logger
        ) { _ in try await Task.sleep(for: .seconds(1_000_000)) }
    }

    private func measure(_ messageCount: Int, _ client: Client, hosts: [Int32]) async throws {
        var hopCount = 0
        /// Returns the processor time of all processes for each message, in microseconds.
        func cost(_ work: () async throws -> (hops: Int, others: Int)) async throws -> Double {
            let used = try processorSeconds(of: hosts + [getpid()])
            let (hops, others) = try await work()
            hopCount += hops
            return try (processorSeconds(of: hosts + [getpid()]) - used) * 1e6 / Double(hops + others)
        }
        let (short, round) = (messageCount / 50, messageCount / Self.roundCount)
        // In their first seconds, hosts create the groups, spread their leaders, and write the reserve of their log.
        _ = try await cost { (try await call(short, client), 0) }
        let own = try await cost { (try await call(short, client), 0) }
        report(own, digits: 1, "processor µs for a client's message, with 1,024 callers")
        let few = try await cost { try await relay(short, each: 1, to: "goal", client) }
        report(few, digits: 1, "processor µs for a message between actors, with 1,024 under way")
        report(few / own, digits: 2, "times as much")

        let each = min(max(round / Self.stationCount / 16, 1), 16)
        var (costs, sizes) = (0.0, [Double]())
        for number in 1...Self.roundCount {
            costs += try await cost { try await relay(round, each: each, to: "goal-\(number)", client) }
            sizes.append(try hosts.map(residentMiB).reduce(0, +) / Double(hosts.count))
            report(sizes[number - 1], digits: 1, "resident MiB of a host after \(number * round) messages")
        }
        let (many, half) = (costs / Double(Self.roundCount), Self.roundCount / 2)
        let growth = sizes[half...].reduce(0, +) / sizes[..<half].reduce(0, +)
        report(growth, digits: 2, "times as much memory in the second half as in the first")
        report(many, digits: 1, "processor µs for a message between actors, with \(each * Self.stationCount) under way")
        report(many / own, digits: 2, "times as much as a client's")

        let total = try await sum(ofTasks: Self.stationCount) {
            try await client.actor(Station.self, "\($0)").query(Total())
        }
        guard total == hopCount else { throw Failure("the stations have counted \(total) of \(hopCount) messages") }
    }

    /// Sends about so many messages that go no further. Returns their number.
    private func call(_ count: Int, _ client: Client) async throws -> Int {
        let each = count / Self.stationCount + 1
        return try await sum(ofTasks: Self.stationCount) { caller in
            for step in 0..<each {
                try await client.actor(Station.self, "\((caller + step) % Self.stationCount)").send(Hop(remaining: 0))
            }
            return each
        }
    }

    /// Has the actors send at least so many messages, with `each` under way for each station.
    private func relay(_ count: Int, each: Int, to goal: String, _ client: Client) async throws
        -> (hops: Int, others: Int)
    {
        let chainCount = each * Self.stationCount
        let launch = Launch(count: each, hop: Hop(remaining: max(count - 1, 0) / chainCount, goal: goal))
        _ = try await sum(ofTasks: Self.stationCount) {
            try await client.actor(Station.self, "\($0)").send(launch)
            return 0
        }
        let deadline = ContinuousClock.now + .seconds(3600)
        while case let arrived = try await client.actor(Station.self, goal).query(Total()), arrived < chainCount {
            guard .now < deadline else { throw Failure("\(arrived) of \(chainCount) chains have ended in an hour") }
            try await Task.sleep(for: .milliseconds(100))
        }
        return (chainCount * (launch.hop.remaining + 1), chainCount)
    }

    /// Adds up the time in user and kernel mode, the 14th and 15th field of each process's status.
    private func processorSeconds(of processes: [Int32]) throws -> Double {
        let ticks = try processes.flatMap { process in
            let status = try String(contentsOfFile: "/proc/\(process)/stat", encoding: .utf8)
            return status.drop { $0 != ")" }.split(separator: " ").dropFirst(12).prefix(2).compactMap { Double($0) }
        }
        return ticks.reduce(0, +) / Double(sysconf(Int32(_SC_CLK_TCK)))
    }

    private func residentMiB(of process: Int32) throws -> Double {
        let status = try String(contentsOfFile: "/proc/\(process)/status", encoding: .utf8)
        guard let found = status.firstMatch(of: /RssAnon:\s*(\d+) kB/), let size = Double(found.1) else {
            throw Failure("/proc/\(process)/status has no RssAnon")
        }
        return size / 1024
    }
}
