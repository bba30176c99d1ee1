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
            FileHandle.standardOutput.write(Data("ready\n".utf8))
            try await Task.sleep(for: .seconds(1_000_000))
        }
    }

    func measure(hosts: [Int32], for duration: Duration) async throws -> Figures {
        var options = ActorClient<Service>.Options()
        options.timeout = .seconds(60)
        let endpoints = Array(site.hosts(3).values)
        return try await withActorClient(Service.self, endpoints: endpoints, tls: site.clientTLS, options: options) {
            client in
            func run(
                callerCount: Int = 1024,
                _ call: @escaping @Sendable (ActorReference<Service, Counter>) async throws -> Int
            ) async throws -> Load.Cost {
                let load = Load(callerCount: callerCount, actors: 0..<1024, others: hosts)
                return try await load.measure(for: duration) { try await call(client.actor(Counter.self, $0)) }
            }
            let increments = try await run { try await $0.send(Increment()) }
            return [
                .increments: increments.rate, .incrementTime: increments.microseconds,
                .orderTime: try await run { try await $0.send(Order()) }.microseconds,
                .queryTime: try await run { try await $0.read(Total()) }.microseconds,
                .oneCaller: try await run(callerCount: 1) { try await $0.send(Increment()) }.rate,
            ]
        }
    }
}
