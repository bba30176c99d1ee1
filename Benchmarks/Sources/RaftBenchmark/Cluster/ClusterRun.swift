internal import Benchmarking
internal import Raft

/// One series, with a fixed number of clients. It measures the cluster, the baseline and the peers in turns.
struct ClusterRun {
    let clients: Int
    /// The number of calls that each client makes.
    let calls: Int
    /// If set, clients make further calls until this time has passed.
    let seconds: Double?
    let batch: Int
    let valueSize: Int
    let callers: Callers
    let loops: Loops
    let peers: [Peer]

    func series(rounds: Int) async throws -> ClusterReport.Series {
        var (rates, bare, cpu): ([Double], [Double], [Double]) = ([], [], [])
        var theirs = [[Double]](repeating: [], count: peers.count)
        let crowd = Crowd(clients: clients, callers: callers)
        for _ in 0..<rounds {
            let cluster = try await MemoryCluster(loops)
            let calls = Calls(count: calls, batch: batch, command: Noted.Command(size: valueSize))
            // The first calls are not measured, because tables still grow during them.
            _ = try await crowd.time(calls.few, of: cluster.leader, on: cluster.loop)
            let before = Program.processorTime()
            let run = try await crowd.run(calls, of: cluster.leader, on: cluster.loop, forAtLeast: seconds ?? 0)
            let spent = Program.processorTime() - before
            await cluster.stop()
            let count = run.count * Double(batch)
            rates.append(count / run.seconds)
            cpu.append(spent * 1e6 / count)

            let echo = Echo()
            let bareTime = try await crowd.time(calls, of: echo, on: echo.loop)
            echo.loop.stop()
            bare.append(Double(clients * calls.count) / bareTime.inSeconds)

            for (place, peer) in peers.enumerated() {
                theirs[place].append(
                    try peer.commandsPerSecond(
                        Peer.Load(
                            clients: clients, commands: seconds == nil ? Int(count) : 0, batch: batch,
                            seconds: seconds ?? 2, valueSize: valueSize)))
            }
        }
        let rate = median(rates)
        return ClusterReport.Series(
            clients: clients, callers: callers, commandsPerSecond: rate, rateRange: extremes(rates),
            barePerSecond: median(bare),
            cpuMicrosecondsPerCommand: median(cpu),
            peers: zip(peers, theirs).map { PeerFigures($0, rates: $1, ours: rate) })
    }
}

/// Three nodes with their logs in memory, and an elected leader.
struct MemoryCluster {
    let leader: RaftNode<Noted>
    /// The leader's loop.
    let loop: any Loop
    private let nodes: [RaftNode<Noted>]
    /// The loops that no node owns. They are stopped with the cluster.
    private let threads: [ThreadLoop]

    init(_ loops: Loops, timing: NodeTiming = .usual) async throws {
        let network = LocalNetwork()
        threads = (0..<loops.threadCount).map { ThreadLoop(name: "cluster-\($0)") }
        let members = try ClusterConfiguration(voters: [1, 2, 3].map { .init(id: $0, address: "local:\($0)") })
        var nodes: [RaftNode<Noted>] = []
        var used: [any Loop] = []
        for id in members.voters {
            let thread = threads.isEmpty ? nil : threads[used.count % threads.count]
            let loops =
                thread.map { NodeLoops(loop: $0, disk: $0, apply: $0, reads: $0) } ?? .threads(name: "node\(id)")
            let node = try RaftNode(
                configuration: timing.configuration(id), machine: Noted(), store: MemoryLogStore(),
                transport: network.transport(for: id, on: loops.loop), loops: loops, bootstrap: members, snapshots: nil,
                peers: MemoryPeerMemory(),
                logger: .errorsOnly)
            try await node.start()
            nodes.append(node)
            used.append(loops.loop)
        }
        self.nodes = nodes
        let place = try await placeOfLeader(among: nodes)
        leader = nodes[place]
        loop = used[place]
    }

    func stop() async {
        for node in nodes { await node.stop() }
        for thread in threads { thread.stop() }
    }
}

/// The baseline: answers all waiting calls immediately, on its own loop.
private final class Echo: Activated, Callee {
    let loop = ThreadLoop(name: "echo")
    private struct State: Sendable {
        var waiting: [@Sendable () -> Void] = []
        var isPosted = false
    }
    private let state = Locked(State())

    func answer(_ calls: Calls) async {
        await withUnsafeContinuation { continuation in answer(calls) { continuation.resume() } }
    }

    func answer(_ calls: Calls, _ completion: @escaping @Sendable () -> Void) {
        let posts = state.withLock { state in
            state.waiting.append(completion)
            defer { state.isPosted = true }
            return !state.isPosted
        }
        if posts { loop.post(self) }
    }

    func activate() {
        let waiting = state.withLock { state in
            defer { state = State() }
            return state.waiting
        }
        for completion in waiting { completion() }
    }
}
