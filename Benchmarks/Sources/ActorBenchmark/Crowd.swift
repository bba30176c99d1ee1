internal import Foundation
internal import RaftActors

/// A single host with many actors, which its own program calls. With followers and a client, it would take minutes to fill.
struct Crowd {
    /// Enough actors to reach every group.
    private static let probeCount = 500
    let site: Site
    let actorCount: Int

    func measure() async throws {
        guard actorCount >= Self.probeCount else { throw Failure("crowd needs at least \(Self.probeCount) actors") }
        try await withHost(isNew: true) { host in
            try await host.untilReady()
            try await Memory.add(0..<actorCount, to: host)
        }
        let start = ContinuousClock.now
        try await withHost(isNew: false) { host in
            let add: @Sendable (String) async throws -> Int = {
                try await host.actor(Counter.self, $0).send(Add(), timeout: .seconds(600))
            }
            let total = try await sum(ofTasks: Self.probeCount) { try await add("user-\($0)") }
            guard total == 2 * Self.probeCount else {
                throw Failure("\(Self.probeCount) counters add up to \(total) after their second message")
            }
            report((.now - start) / .seconds(1), digits: 2, "seconds to restart with \(actorCount) actors")

            let load = Load(callerCount: 1024, actors: stride(from: 0, to: actorCount, by: 100))
            _ = try await load.measure(for: .seconds(1), add)
            let cost = try await load.measure(for: .seconds(4), add)
            report(cost.microseconds, digits: 1, "processor µs for a message, with 1 % of the actors busy")

            let used = try processorSeconds(of: [getpid()])
            try await host.makeSnapshots()
            report(try processorSeconds(of: [getpid()]) - used, digits: 2, "processor seconds for the next snapshots")
        }
    }

    private func withHost(isNew: Bool, _ body: @escaping @Sendable (ActorHost<Counters>) async throws -> Void)
        async throws
    {
        try await withActorHost(
            Counters.self, id: 1, directory: site.path + "/crowd", listen: site.address(1), tls: site.tls(1),
            hosts: site.hosts(1), bootstrap: isNew, configure: { if isNew { $0.maximumKeptEntries = 0 } },
            logger: site.logger, { try await body($0) })
    }
}
