internal import FoundationEssentials
internal import Raft
internal import RaftClient
internal import RaftTransport

/// Starts the nodes of a `raft dev` cluster, restarts them when they end, and stops them all.
///
/// A single loop over one stream of events owns all state; nothing else touches the child processes.
final class DevSupervisor {
    private enum Event {
        case signal(Signals.Signal)
        case startAgain(Int)
        case ready(ClusterStatus)
        /// A restarted node is ready again. Includes the cluster's status.
        case back(Int, ClusterStatus)
        case noLeaderYet
        case tooLong
    }

    private let layout: DevLayout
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

    init(_ layout: DevLayout, executable: String, restarts: Bool) {
        self.layout = layout
        self.executable = executable
        self.restarts = restarts
        (events, post) = AsyncStream.makeStream(of: Event.self)
    }

    /// Runs until Ctrl-C.
    ///
    /// - Throws: if a node does not start. All other nodes have been stopped by then.
    func run() async throws {
        // Catch signals before the first child starts, so that no child's end is missed.
        let signals = Signals([.interrupt, .terminate, .childEnded])
        let forward = Task { [post] in
            for await signal in signals.events { post.yield(.signal(signal)) }
        }
        defer { forward.cancel() }
        let watch = Task { [post, layout] in
            guard let status = try? await DevSupervisor.waitUntilReady(layout) else { return }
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

    private func serve(_ signals: Signals) async throws {
        for await event in events {
            switch event {
            case .signal(.childEnded): try reap()
            case .signal(let signal): return Console.error("\(signal): stopping the nodes", prefix: "")
            case .startAgain(let id):
                try start(id)
                returning?.cancel()
                returning = Task { [post, layout] in
                    guard let status = try? await DevSupervisor.waitUntilReady(layout, node: id) else { return }
                    post.yield(.back(id, status))
                }
            case .back(let id, let status):
                leader = status.leader.map(Int.init)
                // The node may have ended again meanwhile.
                guard isReady, let child = children[id] else { break }
                Console.error(DevReport.back(node: id, process: child.pid, leader: leader), prefix: "")
            case .noLeaderYet where !isReady:
                Console.error(
                    "not ready after 5 s: there is no leader, or a node does not answer; still waiting. See \(DevReport.shown(layout.directory))/node-*.log",
                    prefix: "")
            case .noLeaderYet: break
            case .ready(let status):
                isReady = true
                leader = status.leader.map(Int.init)
                try Console.out(
                    DevReport(layout: layout, status: status, processes: children.mapValues(\.pid), restarts: restarts)
                        .text)
            case .tooLong: break
            }
        }
    }

    private func start(_ id: Int) throws(Failure) { children[id] = try layout.launch(id, [executable]) }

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
        let last = children.count > 1 ? await DevSupervisor.currentLeader(layout) ?? leader : nil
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

    /// The current leader; nil if no node answers quickly.
    private static func currentLeader(_ layout: DevLayout) async -> Int? {
        guard let context = try? ClusterContext.load(layout.contextFile),
            let client = try? ClientOptions.client(context, .admin, timeout: .milliseconds(500))
        else { return nil }
        let status = try? await Status.gather(client, context)
        await client.close()
        return (status?.leader).map(Int.init)
    }

    private func removeEnded() {
        for (id, child) in children where child.reap() != nil { children[id] = nil }
    }

    /// Waits until there is a leader and the nodes answer.
    ///
    /// - Parameter node: the only node that must answer; nil means all.
    private static func waitUntilReady(_ layout: DevLayout, node: Int? = nil) async throws -> ClusterStatus {
        let context = try ClusterContext.load(layout.contextFile)
        let client = try ClientOptions.client(context, .admin, timeout: .seconds(1))
        while true {
            // Wait for every node: otherwise a node that cannot start would go unnoticed.
            if let status = try? await Status.gather(client, context), status.leader != nil,
                status.nodes.allSatisfy({
                    $0.status != nil && $0.status?.unavailableReason == nil
                        || (node != nil && $0.id != node.map(UInt64.init))
                })
            {
                await client.close()
                return status
            }
            try await Task.sleep(for: .milliseconds(50))
        }
    }

    private func lastLine(_ path: String) -> String {
        let bytes = FileManager.default.contents(atPath: path) ?? Data()
        return String(decoding: bytes.suffix(4096), as: UTF8.self).split(separator: "\n").last.map(String.init)
            .map { $0.hasPrefix("raft: ") ? String($0.dropFirst("raft: ".count)) : $0 } ?? "it logged nothing"
    }
}
