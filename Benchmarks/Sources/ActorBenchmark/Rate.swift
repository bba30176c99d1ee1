internal import Foundation
internal import RaftActors

/// Compares messages with raw commands of 16 bytes, on as many groups of three hosts, with mutual TLS and synced writes.
struct Rate {
    private static let callerCount = 1024
    let site: Site
    let duration: Duration

    func compare() async throws {
        let ids = (0..<Self.callerCount).map { "user-\($0)" }
        let typed = try await site.withActorHosts(Counters.self, count: 3) { hosts in
            try await rate { try await hosts[$0 % 3].actor(Counter.self, ids[$0]).send(Add(), timeout: .seconds(60)) }
        }
        let (direct, routed) = try await site.withThreeRawHosts { hosts in
            let names = (0..<Counters.groupCount).map { "raw-\($0)" }
            for name in names { try await hosts[0].create(name, on: [1, 2, 3]) }
            let leaders = try names.flatMap { name in try hosts.map { try $0.group(name) } }.filter {
                $0.status.role == .leader
            }
            guard leaders.count == names.count else {
                throw Failure("\(leaders.count) of \(names.count) groups have a leader")
            }
            let clients = ids.indices.map { hosts[$0 % 3].client(of: names[$0 % names.count]) }
            let direct = try await rate { try await leaders[$0 % leaders.count].propose(.init()) }
            return (direct, try await rate { try await clients[$0].write(.init(), timeout: .seconds(60)) })
        }
        report(typed, "messages a second: from any host, applied once")
        report(routed, "raw commands a second: from any host, applied once")
        report(direct, "raw commands a second: at the leaders, without sessions")
        report(typed / routed, digits: 2, "messages for each raw command from any host")
        report(typed / direct, digits: 2, "messages for each raw command at the leaders")
    }

    private func rate(_ call: @escaping @Sendable (_ caller: Int) async throws -> Int) async throws -> Double {
        // In their first seconds, hosts open connections and sessions, and write the reserve of their log.
        _ = try await run(call)
        return try await run(call)
    }

    private func run(_ call: @escaping @Sendable (_ caller: Int) async throws -> Int) async throws -> Double {
        let start = ContinuousClock.now
        let total = try await sum(ofTasks: Self.callerCount) { caller in
            var count = 0
            while .now < start + duration {
                _ = try await call(caller)
                count += 1
            }
            return count
        }
        return Double(total) / ((ContinuousClock.now - start) / .seconds(1))
    }
}
