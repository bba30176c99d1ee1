internal import Raft

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// A network namespace for each node, connected by a bridge, so that packets can be dropped without closing
/// connections.
///
/// Needs Linux, root and the program `ip`. All names contain this process's id, and ``remove()`` removes everything.
struct Namespaces: Sendable {
    private static let count = Locked(0)

    private let tag: String
    private let subnet: String
    private let nodeCount: Int
    let ip: String

    private var bridge: String { "rc\(tag)" }
    func name(_ id: Int) -> String { "raft-chaos-\(tag)-\(id)" }
    func host(_ id: Int) -> String { "\(subnet).\(id)" }

    /// Creates the namespaces.
    ///
    /// - Throws: the system's error, after removing everything created so far.
    init(_ nodeCount: Int) async throws(Failure) {
        let number = Int(ProcessInfo.processInfo.processIdentifier)
        // The kernel removes the interfaces of a namespace with a delay, so each run uses different names.
        let run = Self.count.withLock { count in
            count += 1
            return count
        }
        tag = "\(number)\(["a", "b", "c", "d"][run % 4])"
        // One of 16384 networks in 10.192.0.0/10. If it is already in use, the commands below fail.
        subnet = "10.\(192 + number / 256 % 64).\(number % 256)"
        self.nodeCount = nodeCount
        guard let ip = ["/usr/sbin/ip", "/sbin/ip", "/usr/bin/ip"].first(where: FileManager.default.isExecutableFile)
        else {
            throw Failure(
                .refused, "the program `ip` is missing; install iproute2, or choose a mode without partitions")
        }
        self.ip = ip
        do throws(Failure) { try await make() } catch {
            await remove()
            throw Failure(
                .refused, "\(error.message); partitions need network namespaces: run as root, or choose another mode")
        }
    }

    private func make() async throws(Failure) {
        try await run("link", "add", bridge, "type", "bridge")
        try await run("addr", "add", "\(subnet).254/24", "dev", bridge)
        try await run("link", "set", bridge, "up")
        for id in 1...nodeCount {
            let (outside, inside) = ("\(bridge)v\(id)", "\(bridge)i\(id)")
            try await run("netns", "add", name(id))
            try await run("link", "add", outside, "type", "veth", "peer", "name", inside)
            try await run("link", "set", inside, "netns", name(id))
            try await run("link", "set", outside, "master", bridge)
            try await run("link", "set", outside, "up")
            try await run("-n", name(id), "addr", "add", "\(host(id))/24", "dev", inside)
            try await run("-n", name(id), "link", "set", inside, "up")
            try await run("-n", name(id), "link", "set", "lo", "up")
        }
    }

    /// Drops all packets in this direction until ``heal(_:)``.
    func cut(_ way: ChaosFault.Direction) async throws(Failure) {
        try await run("-n", name(way.from), "route", "add", "blackhole", "\(host(way.to))/32")
    }

    func heal(_ way: ChaosFault.Direction) async throws(Failure) {
        try await run("-n", name(way.from), "route", "del", "blackhole", "\(host(way.to))/32")
    }

    func remove() async {
        for id in 1...nodeCount {
            try? await run("link", "del", "\(bridge)v\(id)")
            try? await run("netns", "del", name(id))
        }
        try? await run("link", "del", bridge)
    }

    private func run(_ arguments: String...) async throws(Failure) {
        let log = "\(FileManager.default.temporaryDirectory.path)/raft-chaos-ip-\(tag)"
        try await ChildProcess.run(ip, arguments, log: log)
    }
}
