internal import RaftPlatform

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// Starts the nodes of a `dev` command, restarts them when they end, and stops them all.
///
/// A single loop over one stream of events owns all state; nothing else touches the child processes.
package final class DevSupervisor<Cluster: ProgramCluster> {
    private enum Event {
        case signal(Signals.Signal)
        case startAgain(Int)
        case ready(Cluster.State)
        /// A restarted node is ready again. Includes the cluster's status.
        case back(Int, Cluster.State)
        case noLeaderYet
        case tooLong
        /// The nodes differ, as this report says.
        case difference(String)
    }

    private let cluster: Cluster
    private var layout: DevLayout { cluster.layout }
    private let executable: String
    private let restarts: Bool
    private var children: [Int: ChildProcess] = [:]
    private var isReady = false
    /// The last known leader.
    private var leader: Int?
    /// Waits until the most recently restarted node is ready.
    private var returning: Task<Void, any Error>?
    /// How often each node has ended by itself before the whole cluster was ready.
    private var earlyEndings: [Int: Int] = [:]
    private let events: AsyncStream<Event>
    private let post: AsyncStream<Event>.Continuation

    package init(_ cluster: Cluster, restarts: Bool) throws(Failure) {
        let executable = try ChildProcess.ownProgram()
        self.cluster = cluster
        self.executable = executable
        self.restarts = restarts
        (events, post) = AsyncStream.makeStream(of: Event.self)
    }

    /// Runs until Ctrl-C.
    ///
    /// - Throws: if a node does not start, or the nodes differ. All nodes have been stopped by then.
    package func run() async throws {
        try await claimDirectory()
        let watch = try cluster.prepareWatch()
        let comparison = Task { [post] in
            if let report = await watch() { post.yield(.difference(report)) }
        }
        defer { comparison.cancel() }
        try await supervise()
    }

    private func supervise() async throws {
        // Catch signals before the first child starts, so that no child's end is missed.
        let signals = Signals([.interrupt, .terminate, .childEnded])
        let forward = Task { [post] in
            for await signal in signals.events { post.yield(.signal(signal)) }
        }
        defer { forward.cancel() }
        let watch = Task { [post, cluster] in
            guard let status = try? await cluster.untilReady(node: nil) else { return }
            post.yield(.ready(status))
        }
        let impatience = Task { [post] in
            try await Task.sleep(for: .seconds(5))
            post.yield(.noLeaderYet)
        }
        defer {
            watch.cancel()
            impatience.cancel()
            returning?.cancel()
        }
        do {
            for id in 1...layout.addresses.count { try start(id) }
            try await serve(signals)
        } catch {
            await stopAll()
            throw error
        }
        await stopAll()
    }

    private func claimDirectory() async throws {
        // The kernel releases the lock when this process ends, however it ends.
        let lock = open(layout.directory + "/lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard lock >= 0 else { throw Failure.system("open", layout.directory + "/lock") }
        guard flock(lock, LOCK_EX | LOCK_NB) == 0 else {
            throw Failure(
                .refused,
                "another `\(cluster.program) dev` is running in \(layout.directory); stop it, or choose another --data")
        }
        // If an earlier `dev` was killed, its nodes end by themselves and soon free their ports.
        for attempt in 0... {
            do throws(Failure) {
                try layout.checkPorts()
                break
            } catch {
                guard attempt < 30 else { throw error }
                try await Task.sleep(for: .milliseconds(100))
            }
        }
        let count = layout.addresses.count
        Console.error(
            "starting \(count) \(count == 1 ? "node" : "nodes") in \(DevLayout.shown(layout.directory))", prefix: "")
    }

    private func serve(_ signals: Signals) async throws {
        for await event in events {
            switch event {
            case .signal(.childEnded): try reap()
            case .signal(let signal): return Console.error("\(signal): stopping the nodes", prefix: "")
            case .startAgain(let id):
                try start(id)
                returning?.cancel()
                returning = Task { [post, cluster] in
                    guard let status = try? await cluster.untilReady(node: id) else { return }
                    post.yield(.back(id, status))
                }
            case .back(let id, let status):
                leader = cluster.leader(in: status)
                // The node may have ended again meanwhile.
                guard isReady, let child = children[id] else { break }
                Console.error(cluster.report(status, back: id, process: child.pid), prefix: "")
            case .noLeaderYet where !isReady:
                Console.error(
                    "not ready after 5 s: there is no leader, or a node does not answer; still waiting. See \(DevLayout.shown(layout.directory))/node-*.log",
                    prefix: "")
            case .noLeaderYet: break
            case .ready(let status):
                isReady = true
                leader = cluster.leader(in: status)
                try Console.out(cluster.report(status, processes: children.mapValues(\.pid), restarts: restarts))
            case .tooLong: break
            case .difference(let report):
                Console.error(report, prefix: "")
                throw Failure(
                    .refused,
                    "stopped at the first difference. Correct the program, and delete \(DevLayout.shown(layout.directory)): its data has answers that the corrected program may not give"
                )
            }
        }
    }

    private func start(_ id: Int) throws(Failure) {
        children[id] = try layout.launch(id, [executable], variables: cluster.variables)
    }

    private func reap() throws {
        for (id, child) in children.sorted(by: { $0.key < $1.key }) {
            guard let ending = child.reap() else { continue }
            children[id] = nil
            if !isReady {
                let reason = lastLine(layout.log(id))
                let reported =
                    if case .exit(let code) = ending { Failure.Code(rawValue: code) } else { nil as Failure.Code? }
                earlyEndings[id, default: 0] += 1
                // Try again a few times, unless the settings are wrong: a node of an earlier run may still be shutting down.
                guard reported != .usage, earlyEndings[id, default: 0] < 5 else {
                    throw Failure(
                        reported ?? .refused, "node \(id) does not start (\(ending)): \(reason); see \(layout.log(id))")
                }
            }
            var what = "node \(id) (process \(child.pid)) ended: \(ending)"
            // A node that exited by itself has logged the reason.
            if case .exit(let code) = ending, code != 0 { what += ", \(lastLine(layout.log(id)))" }
            guard restarts else {
                Console.error("\(what); it stays down (--no-restart)", prefix: "")
                continue
            }
            if isReady { Console.error("\(what); starting it again in 1 s", prefix: "") }
            Task { [post] in
                try await Task.sleep(for: .seconds(1))
                post.yield(.startAgain(id))
            }
        }
    }

    /// Asks all nodes to stop and waits for them. Kills those that are still running after 10 s or at a second Ctrl-C.
    private func stopAll() async {
        // Stop the leader last: it would try to transfer its leadership to a node that is also stopping.
        let last = children.count > 1 ? await cluster.currentLeader() ?? leader : nil
        for (id, child) in children where id != last { child.terminate() }
        func endLast() {
            guard let last, let child = children[last], children.count == 1 else { return }
            child.terminate()
        }
        let timer = Task { [post] in
            try await Task.sleep(for: .seconds(10))
            post.yield(.tooLong)
        }
        defer { timer.cancel() }
        removeEnded()
        if children.isEmpty { return }
        endLast()
        for await event in events {
            switch event {
            case .signal(.interrupt), .tooLong: for child in children.values { child.kill() }
            default: break
            }
            removeEnded()
            if children.isEmpty { return }
            endLast()
        }
    }

    private func removeEnded() {
        for (id, child) in children where child.reap() != nil { children[id] = nil }
    }

    private func lastLine(_ path: String) -> String {
        let bytes = FileManager.default.contents(atPath: path) ?? Data()
        return String(decoding: bytes.suffix(4096), as: UTF8.self).split(separator: "\n").last.map(String.init)
            .map { $0.hasPrefix("\(cluster.program): ") ? String($0.dropFirst("\(cluster.program): ".count)) : $0 }
            ?? "it logged nothing"
    }
}
