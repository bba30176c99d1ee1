internal import Foundation
internal import RaftRuntime

/// Measures by how much the resident memory of a running host grows with its actors, once snapshots have replaced their entries.
struct Memory {
    private static let callerCount = 1024
    let site: Site

    func measure(actorCount: Int) async throws {
        try await site.withActorHosts(
            Counters.self, count: 1, configure: { $0.maximumKeptEntries = 0 },
            { hosts in
                // The first actors also make sessions and buffers.
                let first = 4 * Self.callerCount
                let before = try await residentBytes(afterAdding: 0..<first, to: hosts[0])
                let after = try await residentBytes(afterAdding: first..<first + actorCount, to: hosts[0])
                let (each, state) = (Double(after - before) / Double(actorCount), MemoryLayout<Counter>.size)
                report(
                    each - Double(state),
                    "resident bytes for an idle actor, with an id of up to 15 bytes, beyond its \(state) of state")
            })
    }

    private func residentBytes(afterAdding actors: Range<Int>, to host: ActorHost<Counters>) async throws -> Int {
        let total = try await sum(ofTasks: Self.callerCount) { caller in
            var total = 0
            for number in stride(from: actors.lowerBound + caller, to: actors.upperBound, by: Self.callerCount) {
                total += try await host.actor(Counter.self, "user-\(number)").send(Add(), timeout: .seconds(60))
            }
            return total
        }
        guard total == actors.count else { throw Failure("\(actors.count) new counters add up to \(total)") }
        for name in host.application.raft.groupNames { try await host.application.raft.group(name).triggerSnapshot() }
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
