import RaftActors

struct TokenList: StateMachine, Codable {
    struct Append: ReplicatedCommand, Codable {
        var token: Int
    }

    var tokens: [Int] = []

    mutating func apply(_ command: Append, at id: LogID) -> Int {
        tokens.append(command.token)
        return tokens.count
    }
}

/// Nodes with directories, which speak TLS.
struct NodeCluster: Cluster {
    let site: Site
    var performedTokens: Set<Int>? { nil }

    func run(_ id: NodeID, _ body: @escaping @Sendable (any Member) async -> Void) async throws {
        try await withRaftNode(
            id: id, directory: site.directory(of: id), machine: TokenList(), listen: site.address(of: id),
            tls: site.tls(of: id), members: InitialMembers(site.addresses), configure: hurry
        ) { node in await body(NodeMember(node: node)) }
    }
}

/// Nodes without files or sockets. Their callers begin before the start has finished.
struct MemoryCluster: Cluster {
    private let network = LocalNetwork()
    private let stores = Site.ids.map { _ in (MemoryLogStore(), MemorySnapshotStore(), MemoryPeerMemory()) }
    var performedTokens: Set<Int>? { nil }

    func run(_ id: NodeID, _ body: @escaping @Sendable (any Member) async -> Void) async throws {
        let (log, snapshots, peers) = stores[Int(id.rawValue) - 1]
        let members = try ClusterConfiguration(voters: Site.ids.map { .init(id: $0, address: "local:\($0)") })
        var configuration = Configuration(id: id)
        hurry(&configuration)
        let loops = NodeLoops.threads()
        let node = try RaftNode(
            configuration: configuration, machine: TokenList(), store: log,
            transport: network.transport(for: id, on: loops.loop), loops: loops, bootstrap: members,
            snapshots: snapshots, peers: peers)
        try await withThrowingTaskGroup { tasks in
            tasks.addTask { try await node.run() }
            tasks.addTask { await body(NodeMember(node: node)) }
            try await tasks.next()
            tasks.cancelAll()
            try await tasks.waitForAll()
        }
    }
}

struct NodeMember: Member {
    let node: RaftNode<TokenList>
    var executor: (any TaskExecutor)? { node.taskExecutor }

    func append(_ token: Int, timeout: Duration) async throws -> Int {
        let command = TokenList.Append(token: token)
        switch Chance.number(below: 4) {
        case 0: return try await node.propose(command)
        case 1: return try await node.propose(command, options: .init(timeout: timeout, forwarding: .toLeader()))
        default: return try await node.write(command, timeout: timeout)
        }
    }

    func tail(timeout: Duration) async throws -> Tail {
        if Chance.oneIn(3) { return try await node.read(timeout: timeout) { Tail(of: $0.tokens) } }
        return try await node.query(timeout: timeout) { Tail(of: $0.tokens) }
    }

    func tail(after count: Int, timeout: Duration?) async throws -> Tail? {
        if Chance.oneIn(3) {
            return try await node.state.changes { Tail(of: $0.tokens) }.first { $0.value.count > count }?.value
        }
        return try await node.state.first(within: timeout) { $0.tokens.count > count ? Tail(of: $0.tokens) : nil }.value
    }

    func disturb(timeout: Duration?) async throws {
        switch Chance.number(below: 8) {
        case 0: try await node.leadership.transfer()
        case 1, 2: _ = try await node.triggerSnapshot()
        case 3, 4: _ = try await node.barrier(within: timeout)
        default: try await node.untilApplied(LogIndex(node.status.commitIndex.rawValue + 1), within: timeout)
        }
    }

    func allTokens() async throws -> [Int] { try await node.query { $0.tokens } }
}
