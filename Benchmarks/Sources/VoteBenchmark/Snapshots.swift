internal import ArgumentParser
internal import Foundation
internal import RaftNodes

/// The steps in the life of a snapshot. Each runs in its own process, so that the peak of memory is that of one node.
struct Snapshots {
    enum Step: String, CaseIterable, ExpressibleByArgument {
        /// Creates a cluster of node 1, fills its state, and takes a snapshot under writes.
        case snapshot
        /// Starts node 1 again. After its report, it adds node 2 and runs until it is killed.
        case restart
        /// Starts node 2, which gets the snapshot from the process of `restart`.
        case join
    }

    struct Unexpected: Error, CustomStringConvertible {
        var description: String
    }

    private struct Report: Encodable {
        var seconds: Double
        var snapshotBytes: Int
        /// The anonymous memory of the process with the whole state: before a snapshot, or after a restart or a join.
        var stateMebibytes: Double
        /// The most resident memory during the step, less the program's code, which the kernel can evict.
        var peakMebibytes: Double
    }

    private static let timeout = Duration.seconds(300)

    let cluster: Cluster
    let megabytes: Int

    func measure(_ step: Step) async throws {
        let start = ContinuousClock.now
        switch step {
        case .snapshot:
            try cluster.create()
            try await run(1, members: [1: cluster.address(1)]) { try await takeSnapshot(at: $0) }
        case .restart:
            try await run(1, members: .mustHaveData) { node in
                try await reportRestoredState(of: node, since: start)
                try await node.membership.add(2, at: cluster.address(2), promotedWhenReady: false)
                try await Task.sleep(for: Self.timeout)
            }
        case .join:
            try await run(2, members: .join) { node in
                _ = try await node.until(within: Self.timeout) { $0.snapshot != nil }
                try await reportRestoredState(of: node, since: start)
            }
        }
    }

    private func run(
        _ id: NodeID, members: InitialMembers, _ body: @escaping @Sendable (RaftNode<Accounts>) async throws -> Void
    ) async throws {
        // A few commands make the whole state. If the log kept them, a new member would need no snapshot.
        try await cluster.runNode(id, Accounts(), members: members, configure: { $0.maximumKeptEntries = 0 }, body)
    }

    private func takeSnapshot(at node: RaftNode<Accounts>) async throws {
        for _ in 0..<megabytes { try await node.write(.open(count: Accounts.countPerMegabyte)) }
        let stateMebibytes = try mebibytes("RssAnon")
        // Resets the peak; see proc_pid_clear_refs(5).
        try Data("5".utf8).write(to: URL(fileURLWithPath: "/proc/self/clear_refs"))

        let start = ContinuousClock.now
        async let _ = deposit(at: node)
        let snapshot = try await node.triggerSnapshot(timeout: Self.timeout)
        try report(since: start, snapshotBytes: Int(snapshot.byteCount), stateMebibytes: stateMebibytes)
    }

    /// A write during a snapshot copies the dictionary, as it would in a cluster that is in use.
    private func deposit(at node: RaftNode<Accounts>) async throws {
        while true {
            try await Task.sleep(for: .milliseconds(10))
            try await node.write(.deposit)
        }
    }

    private func reportRestoredState(of node: RaftNode<Accounts>, since start: ContinuousClock.Instant) async throws {
        let count = try await node.query(timeout: Self.timeout) { $0.accounts.count }
        guard count == megabytes * Accounts.countPerMegabyte, let snapshot = node.status.snapshot else {
            throw Unexpected(description: "the node has \(count) accounts, or no snapshot of \(megabytes) MB")
        }
        try report(since: start, snapshotBytes: Int(snapshot.byteCount), stateMebibytes: mebibytes("RssAnon"))
    }

    private func report(since start: ContinuousClock.Instant, snapshotBytes: Int, stateMebibytes: Double) throws {
        let report = Report(
            seconds: (.now - start) / .seconds(1), snapshotBytes: snapshotBytes, stateMebibytes: stateMebibytes,
            peakMebibytes: try mebibytes("VmHWM") - mebibytes("RssFile"))
        try printAtOnce(json: report)
    }

    private func mebibytes(_ field: String) throws -> Double {
        let status = try String(contentsOfFile: "/proc/self/status", encoding: .utf8)
        let line = status.split(separator: "\n").first { $0.hasPrefix("\(field):") }
        guard let kibibytes = line.flatMap({ Double($0.filter(\.isNumber)) }) else {
            throw Unexpected(description: "/proc/self/status has no \(field)")
        }
        return kibibytes / 1024
    }
}
