internal import Raft
internal import RaftClient
internal import RaftPlatform
internal import RaftTransport

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// The nodes of one run, as processes that can be killed, paused and cut off from the network.
final class ChaosCluster: Sendable {
    struct Settings: Sendable {
        var executable: String
        var nodeCount = 3
        /// The minimum election timeout. The maximum is twice as long.
        var electionTimeout = Duration.milliseconds(200)
        /// The path of the library that records unsynced writes; nil for runs without power cuts.
        var shim: String?
        var usesNamespaces = false
        /// Further arguments of `raft serve`.
        var arguments: [String] = []

        var timingArguments: [String] {
            [
                "--election-timeout", electionTimeout.formatted.filter { $0 != " " }, "--heartbeat",
                (electionTimeout / 8).formatted.filter { $0 != " " },
            ]
        }
    }

    private struct Running {
        var process: ChildProcess
        var isPaused = false
    }

    private struct State {
        var running: [Int: Running] = [:]
        var bootCounts: [Int: Int] = [:]
    }

    let layout: DevLayout
    private let settings: Settings
    private let namespaces: Namespaces?
    private let admin: KeyValueClient
    private let context: ClusterContext
    private let state = Locked(State())

    /// Creates certificates and, if the settings ask for them, network namespaces. Starts no node.
    init(_ directory: String, _ settings: Settings) async throws {
        self.settings = settings
        namespaces = settings.usesNamespaces ? try await Namespaces(settings.nodeCount) : nil
        do {
            let addresses: [String]
            if let namespaces {
                addresses = (1...settings.nodeCount).map { "\(namespaces.host($0)):7001" }
            } else {
                addresses = try Ports.free(settings.nodeCount).map { "127.0.0.1:\($0)" }
            }
            layout = try DevLayout.make(directory, addresses: addresses)
            context = try ClusterContext.load(layout.contextFile)
            admin = try KeyValueClient(context, .admin, timeout: .milliseconds(500))
        } catch {
            await namespaces?.remove()
            throw error
        }
    }

    func client(timeout: Duration, usesSessions: Bool, forwardsWrites: Bool) throws(Failure) -> KeyValueClient {
        try KeyValueClient(
            context, .client, timeout: timeout, usesSessions: usesSessions, forwardsWrites: forwardsWrites)
    }

    /// Kills every node and removes the namespaces. The directory is kept.
    func close() async {
        for id in 1...settings.nodeCount { await kill(id) }
        await admin.close()
        await namespaces?.remove()
    }

    // MARK: Processes

    private func journal(_ id: Int) -> String { "\(layout.directory)/unsynced-\(id)" }
    private func bootID(_ id: Int) -> String { "\(layout.directory)/boot-id-\(id)" }

    /// Starts a node, and returns once it listens.
    ///
    /// - Throws: an error with the node's last log line if the node ends instead.
    func start(_ id: Int) async throws {
        let log = layout.log(id)
        let before = Self.size(log)
        try launch(id)
        let deadline = ContinuousClock.now + .seconds(60)
        while !Self.text(log, from: before).contains(" listens on ") {
            try check()
            guard ContinuousClock.now < deadline else { throw ChaosFailure("node \(id) does not listen after 60 s") }
            try await Task.sleep(for: .milliseconds(5))
        }
        guard settings.shim == nil || UnsyncedJournal.exists(in: journal(id)) else {
            throw Failure(
                .refused,
                "node \(id) has written no journal in \(journal(id)), so \(settings.shim ?? "") was not loaded")
        }
    }

    /// Starts a node, and returns immediately.
    func launch(_ id: Int) throws {
        let wrapper = namespaces.map { [$0.ip, "netns", "exec", $0.name(id)] } ?? []
        var variables: [String: String] = [:]
        if let shim = settings.shim {
            try makeJournal(id)
            variables = [
                "LD_PRELOAD": shim, "DROP_UNSYNCED_ROOT": layout.data(id), "DROP_UNSYNCED_JOURNAL": journal(id),
                "DROP_UNSYNCED_BOOT_ID": bootID(id),
            ]
        }
        let process = try layout.launch(
            id, wrapper + [settings.executable], options: settings.arguments + settings.timingArguments,
            variables: variables)
        state.withLock { $0.running[id] = Running(process: process) }
    }

    private func makeJournal(_ id: Int) throws {
        if FileManager.default.fileExists(atPath: bootID(id)) { return }
        try FileManager.default.createDirectory(atPath: journal(id), withIntermediateDirectories: false)
        try writeBootID(id)
    }

    private func writeBootID(_ id: Int) throws {
        let count = state.withLock { state in
            state.bootCounts[id, default: 0] += 1
            return state.bootCounts[id]!
        }
        try Data("node-\(id)-boot-\(count)\n".utf8).write(to: URL(fileURLWithPath: bootID(id)))
    }

    /// Kills a node with SIGKILL, and returns once the process has ended.
    ///
    /// - Returns: whether the node was running.
    @discardableResult
    func kill(_ id: Int) async -> Bool {
        guard let process = state.withLock({ $0.running.removeValue(forKey: id)?.process }) else { return false }
        process.kill()
        await process.wait()
        return true
    }

    /// Simulates a power cut for a node that was killed: reverts the unsynced writes in its files, and changes its boot
    /// id.
    ///
    /// The index of the state is written through a memory map, which the library cannot observe. So unless it was closed
    /// cleanly, its beginning is overwritten with garbage.
    ///
    /// - Parameters: the same as for ``UnsyncedJournal/cutPower(keptShare:random:)``.
    func cutPower(_ id: Int, keptShare: Double, random: inout RandomSource) throws -> UnsyncedJournal.Loss {
        // A node that was killed right at its start has no journal yet.
        let loss =
            UnsyncedJournal.exists(in: journal(id))
            ? try UnsyncedJournal(journal(id)).cutPower(keptShare: keptShare, random: &random) : .init()
        try writeBootID(id)
        let state = layout.data(id) + "/state"
        let mark = (try? String(contentsOfFile: state + "/index.mark", encoding: .utf8)) ?? ""
        let file = mark.contains(" clean ") ? -1 : open(state + "/index.mdb", O_WRONLY | O_CLOEXEC)
        if file >= 0 {
            defer { RaftPlatform.close(file) }
            if let problem = Console.write(file, [UInt8](repeating: 0xA5, count: 1 << 16)) {
                throw Failure.system("write", state + "/index.mdb", problem)
            }
        }
        return loss
    }

    /// Suspends a node with SIGSTOP.
    ///
    /// - Returns: whether the process is suspended.
    func pause(_ id: Int) async -> Bool {
        let process = state.withLock { state in
            state.running[id]?.isPaused = true
            return state.running[id]?.process
        }
        guard let process else { return false }
        process.send(SIGSTOP)
        let deadline = ContinuousClock.now + .seconds(1)
        while ContinuousClock.now < deadline {
            if raft_is_stopped(process.pid) { return true }
            try? await Task.sleep(for: .milliseconds(1))
        }
        return false
    }

    func resume(_ id: Int) {
        state.withLock { state in
            guard state.running[id]?.isPaused == true else { return }
            state.running[id]?.isPaused = false
            state.running[id]?.process.send(SIGCONT)
        }
    }

    var runningNodes: Set<Int> { state.withLock { Set($0.running.keys) } }

    /// Checks that no node has ended by itself.
    func check() throws(ChaosFailure) {
        let ended = state.withLock { state -> (Int, ChildProcess.Ending)? in
            for (id, running) in state.running.sorted(by: { $0.key < $1.key }) {
                guard let ending = running.process.reap() else { continue }
                state.running[id] = nil
                return (id, ending)
            }
            return nil
        }
        guard let (id, ending) = ended else { return }
        let said = Self.text(layout.log(id), from: 0).split(separator: "\n").last ?? "nothing"
        throw ChaosFailure("node \(id) ended by itself, \(ending); its last log line: \(said)")
    }

    /// Kills every node, and starts a new cluster with the same certificates and addresses.
    func beginAnew() async throws {
        for id in 1...settings.nodeCount {
            await kill(id)
            try? FileManager.default.removeItem(atPath: layout.data(id))
        }
        try await withThrowingTaskGroup { group in
            for id in 1...settings.nodeCount { group.addTask { try await self.start(id) } }
            try await group.waitForAll()
        }
    }

    // MARK: Network

    func cut(_ directions: [ChaosFault.Direction]) async throws {
        for way in directions { try await namespaces?.cut(way) }
    }

    func heal(_ directions: [ChaosFault.Direction]) async throws {
        for way in directions { try await namespaces?.heal(way) }
    }

    // MARK: Administration

    enum PeriodicTask: CaseIterable, Sendable {
        /// `build` creates a snapshot on a node, `send` lets the leader send one to it, and `transfer` makes it the
        /// leader.
        case build, send, transfer
    }

    /// - Returns: whether the task succeeded. It may fail because the node or the leader is down.
    func perform(_ task: PeriodicTask, on id: Int) async -> Bool {
        do throws(RaftClientError) {
            switch task {
            case .build: _ = try await admin.triggerSnapshot(of: layout.addresses[id - 1], timeout: .seconds(3))
            case .send: _ = try await admin.pushSnapshot(to: NodeID(UInt64(id)), timeout: .seconds(3))
            case .transfer: try await admin.transferLeadership(to: NodeID(UInt64(id)), timeout: .seconds(3))
            }
            return true
        } catch {
            return false
        }
    }

    /// - Parameter window: the lease window; nil forbids leases.
    func allowLeases(_ window: Duration?) async throws(RaftClientError) {
        for attempt in 1... {
            do throws(RaftClientError) {
                return try await admin.changeMembership(.allowLeases(window), timeout: .seconds(10))
            } catch {
                // The request can be repeated safely, whatever its outcome was.
                guard attempt < 3 else { throw error }
            }
        }
    }

    // MARK: Status

    /// The cluster's status; nil if no node answers.
    func status() async -> ClusterStatus? { try? await Status.gather(admin, context) }

    // MARK: Files

    private static func size(_ path: String) -> UInt64 {
        var status = stat()
        return stat(path, &status) == 0 ? UInt64(status.st_size) : 0
    }

    private static func text(_ path: String, from offset: UInt64) -> String {
        String(decoding: PlainFile.contents(path, from: Int64(offset)) ?? Data(), as: UTF8.self)
    }
}

/// Wrong behaviour of the cluster, which makes the run fail.
struct ChaosFailure: Error, Hashable, CustomStringConvertible {
    let description: String
    init(_ description: String) { self.description = description }
}
