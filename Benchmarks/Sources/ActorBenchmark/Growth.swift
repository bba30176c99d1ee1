internal import Foundation
internal import RaftActors

/// Measures whether a message and a snapshot cost more in a group with ten times the watchers, timers or keys.
///
/// Each measurement has a new host with one group, which its own program calls. All times are processor times.
struct Growth {
    private enum Burden: CaseIterable { case watchers, timers, keys }

    private struct Costs {
        /// In seconds.
        var message = 0.0
        var snapshot = 0.0
        var twoCopies = 0.0
        var snapshotByteCount = 0
    }

    private static let passCount = 3
    /// As many as lie between two digests.
    private static let messageCount = 4096
    private static let callerCount = 256

    /// A folder that exists.
    let path: String
    /// The smaller number of timers and of keys. There are a twentieth as many watchers.
    var count = 20_000
    var address = "127.0.0.1:22101"

    private var tls: TLSFiles {
        TLSFiles(certificate: path + "/growth.pem", key: path + "/growth-key.pem", ca: path + "/growth-ca.pem")
    }

    func measure() async throws {
        let authority = try CertificateAuthority(name: "growth")
        try authority.write(certificate: tls.ca, key: path + "/growth-ca-key.pem")
        try authority.issue(Principal(cluster: "growth", node: 1)).write(certificate: tls.certificate, key: tls.key)
        print("| in the group | µs for a message | ÷ a tenth | snapshot: MB | ms | ÷ copying it twice |")
        print("|---|---|---|---|---|---|")
        for burden in Burden.allCases {
            let smaller = burden == .watchers ? max(count / 20, 1) : count
            var few: [Costs] = []
            var many: [Costs] = []
            for _ in 0..<Self.passCount {
                few.append(try await costs(of: burden, count: smaller))
                many.append(try await costs(of: burden, count: 10 * smaller))
            }
            print(row(burden, count: smaller, few, after: nil))
            print(row(burden, count: 10 * smaller, many, after: few))
        }
    }

    private func row(_ burden: Burden, count: Int, _ runs: [Costs], after smaller: [Costs]?) -> String {
        func text(_ values: [Double]) -> String { String(format: "%.2f", median(values)) }
        let growth = smaller.map { text(zip(runs, $0).map { $0.message / $1.message }) }
        let message = [text(runs.map { $0.message * 1e6 }), growth ?? ""]
        let snapshot = [
            text(runs.map { Double($0.snapshotByteCount) / 1e6 }), text(runs.map { $0.snapshot * 1e3 }),
            text(runs.map { $0.snapshot / $0.twoCopies }),
        ]
        // Watchers are no part of a snapshot.
        let cells = message + (burden == .watchers ? ["", "", ""] : snapshot)
        return "| \(count) \(burden) | \(cells.joined(separator: " | ")) |"
    }

    private func costs(of burden: Burden, count: Int) async throws -> Costs {
        let directory = "\(path)/\(UUID())"
        defer { try? FileManager.default.removeItem(atPath: directory) }
        var logger = Logger(label: "raft")
        logger.logLevel = .error
        let configure: @Sendable (inout Configuration) -> Void = { $0.snapshotPolicy = .manual }
        return try await withActorHost(
            Service.self, id: 1, directory: directory, listen: address, tls: tls, hosts: [1: address], bootstrap: true,
            configure: configure, logger: logger
        ) { host in
            try await host.untilReady()
            return try await withThrowingTaskGroup(of: Void.self) { watchers in
                defer { watchers.cancelAll() }
                if burden == .watchers {
                    try await watch(count, on: host, in: &watchers)
                } else {
                    try await send(count, with: burden, to: host)
                }
                var costs = try await snapshotCosts(with: burden, on: host)
                costs.message = try await messageCost(with: burden, on: host)
                return costs
            }
        }
    }

    // MARK: Calls

    /// Returns when each watcher has its first answer. Their actors never change.
    private func watch(_ count: Int, on host: ActorHost<Service>, in tasks: inout ThrowingTaskGroup<Void, any Error>)
        async throws
    {
        let answers = AsyncThrowingStream.makeStream(of: Void.self)
        for number in 0..<count {
            tasks.addTask {
                do {
                    for try await _ in host.actor(Tally.self, "idle-\(number)").changes(of: Total()) {
                        answers.continuation.yield()
                    }
                } catch { answers.continuation.finish(throwing: error) }
            }
        }
        for try await _ in answers.stream.prefix(count) {}
    }

    /// With timers, each message sets or moves that of another actor. With keys, each has a new one.
    private func send(_ count: Int, with burden: Burden, to host: ActorHost<Service>) async throws {
        let series = UUID().uuidString
        try await withThrowingTaskGroup(of: Void.self) { callers in
            for first in 0..<Self.callerCount {
                callers.addTask {
                    for number in stride(from: first, to: count, by: Self.callerCount) {
                        let tally = host.actor(Tally.self, "busy-\(burden == .timers ? number : first)")
                        if burden == .keys {
                            try await tally.send(Add(setsTimer: false), key: "\(series)-\(number)")
                        } else {
                            try await tally.send(Add(setsTimer: burden == .timers))
                        }
                    }
                }
            }
            try await callers.waitForAll()
        }
    }

    private func messageCost(with burden: Burden, on host: ActorHost<Service>) async throws -> Double {
        var costs: [Double] = []
        for _ in 0..<3 {
            let start = seconds(CLOCK_PROCESS_CPUTIME_ID)
            try await send(Self.messageCount, with: burden, to: host)
            costs.append((seconds(CLOCK_PROCESS_CPUTIME_ID) - start) / Double(Self.messageCount))
        }
        return median(costs)
    }

    // MARK: Snapshots

    /// The replica's snapshot is written to memory, so it includes one copy of its bytes, and no checksum or disk.
    private func snapshotCosts(with burden: Burden, on host: ActorHost<Service>) async throws -> Costs {
        let replica = try host.raft.group("actors-0-of-1").applicationEngine.raft
        var written: [UInt8] = []
        var copied: [UInt8] = []
        var snapshots: [Double] = []
        var copies: [Double] = []
        // The first rounds encode everything and allocate the buffers. The median leaves them out.
        for _ in 0..<9 {
            try await send(10, with: burden, to: host)
            let (snapshot, taking) = try await replica.read { machine in
                let start = seconds(CLOCK_THREAD_CPUTIME_ID)
                var own = copy machine
                return (try own.snapshot(), seconds(CLOCK_THREAD_CPUTIME_ID) - start)
            }
            written.removeAll(keepingCapacity: true)
            let start = seconds(CLOCK_THREAD_CPUTIME_ID)
            try snapshot.write { written += $0 }
            let middle = seconds(CLOCK_THREAD_CPUTIME_ID)
            overwrite(&copied, with: written)
            overwrite(&written, with: copied)
            copies.append(seconds(CLOCK_THREAD_CPUTIME_ID) - middle)
            snapshots.append(taking + middle - start)
        }
        return Costs(snapshot: median(snapshots), twoCopies: median(copies), snapshotByteCount: written.count)
    }

    @inline(never)
    private func overwrite(_ target: inout [UInt8], with source: [UInt8]) {
        target.removeAll(keepingCapacity: true)
        target += source
    }

    private func median(_ values: [Double]) -> Double { values.sorted()[values.count / 2] }

    private func seconds(_ clock: clockid_t) -> Double {
        var time = timespec()
        clock_gettime(clock, &time)
        return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
    }

    // MARK: The service

    private enum Service: ActorService {
        static let actors: [any ReplicatedActor.Type] = [Tally.self]
        static let groupCount = 1
        static func allows(_ call: ActorCall) -> Bool { false }
    }

    private struct Tally: ReplicatedActor {
        static let kind = "tally"
        static let messages: [any ActorMessage<Self>.Type] = [Add.self]
        static let queries: [any ActorQuery<Self>.Type] = [Total.self]
        var total = 0

        mutating func fire(_ name: String, in context: inout Context) { context.remove() }
    }

    private struct Add: ActorMessage {
        static let name = "add"
        var setsTimer: Bool

        func apply(to tally: inout Tally, in context: inout Tally.Context) -> Int {
            if setsTimer { context.setTimer("expire", after: .seconds(86_400)) }
            tally.total += 1
            return tally.total
        }
    }

    private struct Total: ActorQuery {
        static let name = "total"
        func answer(from tally: Tally) -> Int { tally.total }
    }
}
