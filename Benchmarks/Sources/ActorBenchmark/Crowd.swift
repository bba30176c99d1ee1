internal import Foundation
internal import RaftRuntime

/// A single host with many actors, which its own program calls. Followers and clients would add the same to both sides of a
/// comparison, and take minutes to fill.
struct Crowd: Codable {
    let directory: String
    let actorCount: Int
    /// Every actor whose number is a multiple of it is busy.
    let spacing: Int

    /// Leaves all actors in snapshots.
    func fill(at site: Site) async throws -> Figures {
        try await withHost(at: site, isNew: true) { host in
            guard actorCount > Memory.firstCount else {
                try await Memory.add(0..<actorCount, to: host)
                return [:]
            }
            return [.memory: try await Memory.bytesPerActor(adding: actorCount - Memory.firstCount, to: host)]
        }
    }

    /// Starts the host on what ``fill(at:)`` has left, and changes it.
    func measure(at site: Site, for duration: Duration, makesSnapshots: Bool) async throws -> Figures {
        let start = ContinuousClock.now
        return try await withHost(at: site, isNew: false) { host in
            // So many actors are in every group.
            let total = try await sum(ofTasks: 500) {
                try await host.actor(Counter.self, "user-\($0)").send(Add(), timeout: .seconds(600))
            }
            guard total == 1000 else { throw Failure("500 counters add up to \(total) after their second message") }
            var figures: Figures = [.start: (.now - start) / .seconds(1)]
            let load = Load(callerCount: 1024, actors: stride(from: 0, to: actorCount, by: spacing))
            figures[.crowdTime] = try await load.measure(for: duration) {
                try await host.actor(Counter.self, $0).send(Add(), timeout: .seconds(60))
            }.microseconds
            guard makesSnapshots else { return figures }
            let used = try processorSeconds(of: [getpid()])
            try await host.makeSnapshots()
            figures[.snapshot] = try processorSeconds(of: [getpid()]) - used
            return figures
        }
    }

    private func withHost(
        at site: Site, isNew: Bool, _ body: @escaping @Sendable (ActorHost<Counters>) async throws -> Figures
    ) async throws -> Figures {
        try await withActorHost(
            Counters.self, id: 1, directory: directory, listen: site.address(1), tls: site.tls(1), hosts: site.hosts(1),
            bootstrap: isNew, configure: { if isNew { $0.maximumKeptEntries = 0 } }, logger: site.logger,
            { host in
                if isNew { try await host.untilReady() }
                return try await body(host)
            })
    }
}
