internal import Foundation
internal import RaftActors

/// Measures by how much the resident memory of a running host grows with its actors, once snapshots have replaced their entries.
struct Memory {
    private static let callerCount = 1024
    /// The first actors also make sessions and buffers, and are not measured.
    static let firstCount = 4 * callerCount
    let site: Site

    func measure(actorCount: Int) async throws {
        let each = try await site.withActorHosts(
            Counters.self, count: 1, configure: { $0.maximumKeptEntries = 0 },
            { try await Self.bytesPerActor(adding: actorCount, to: $0[0]) })
        let state = MemoryLayout<Counter>.size
        report(each, "resident bytes for an idle actor, with an id of up to 15 bytes, beyond its \(state) of state")
    }

    /// Leaves out the size of the state.
    static func bytesPerActor(adding count: Int, to host: ActorHost<Counters>) async throws -> Double {
        let before = try await residentBytes(afterAdding: 0..<firstCount, to: host)
        let after = try await residentBytes(afterAdding: firstCount..<firstCount + count, to: host)
        return Double(after - before) / Double(count) - Double(MemoryLayout<Counter>.size)
    }

    /// Sends one message to each new actor, and makes snapshots.
    static func add(_ actors: Range<Int>, to host: ActorHost<Counters>) async throws {
        let total = try await sum(ofTasks: callerCount) { caller in
            var total = 0
            for number in stride(from: actors.lowerBound + caller, to: actors.upperBound, by: callerCount) {
                total += try await host.actor(Counter.self, "user-\(number)").send(Add(), timeout: .seconds(60))
            }
            return total
        }
        guard total == actors.count else { throw Failure("\(actors.count) new counters add up to \(total)") }
        try await host.makeSnapshots()
    }

    private static func residentBytes(afterAdding actors: Range<Int>, to host: ActorHost<Counters>) async throws -> Int
    {
        try await add(actors, to: host)
        try await Task.sleep(for: .seconds(1))
        // Returns free pages to the system. Swift's Glibc does not declare it.
        if let trim = dlsym(nil, "malloc_trim") { _ = unsafeBitCast(trim, to: (@convention(c) (Int) -> Int32).self)(0) }
        let status = try String(contentsOfFile: "/proc/self/status", encoding: .utf8)
        guard let found = status.firstMatch(of: /RssAnon:\s*(\d+) kB/), let size = Int(found.1) else {
            throw Failure("/proc/self/status has no RssAnon")
        }
        return size * 1024
    }
}

extension ActorHost {
    func makeSnapshots() async throws {
        for name in raft.groupNames { try await raft.group(name).triggerSnapshot() }
    }
}
