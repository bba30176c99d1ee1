import Raft

struct Counter: StateMachine, Codable {
    struct Add: ReplicatedCommand, Codable { var amount: Int }
    private enum CodingKeys: CodingKey { case total }

    var total = 0
    /// A bug on one node, which the leader's seal exposes.
    @Local var dropsNegatives = false

    mutating func apply(_ add: Add, at id: LogID) -> Int {
        total += dropsNegatives ? max(add.amount, 0) : add.amount
        return total
    }
}

@main
struct Example {
    static func main() async throws {
        let transports = [TCPTransport(), TCPTransport(), TCPTransport()]
        var voters: [ClusterConfiguration.Member] = []
        for (id, transport) in zip([1, 2, 3] as [NodeID], transports) {
            voters.append(.init(id: id, address: try await transport.listen()))
        }
        let members = try ClusterConfiguration(voters: Array(voters[..<2]))
        let nodes = try zip(voters.map(\.id), transports).map { id, transport in
            var configuration = Configuration(id: id)
            configuration.electionTimeout = .seconds(2) ... .seconds(4)
            configuration.maximumKeptEntries = 0
            return try RaftNode(
                configuration: configuration, machine: Counter(dropsNegatives: id == 3), store: MemoryLogStore(),
                transport: transport, loops: .threads(), bootstrap: members.contains(id) ? members : nil,
                snapshots: MemorySnapshotStore(), peers: MemoryPeerMemory())
        }
        let patience = Duration.seconds(60)

        for node in nodes[..<2] { try await node.start() }
        print("after an election, the total is", try await nodes[0].write(.init(amount: 5), timeout: patience))

        for node in nodes[..<2] {
            // The leader has applied the write by now, but a follower may have applied nothing yet.
            try await node.until(within: patience) { $0.lastApplied > 0 }
            _ = try await node.triggerSnapshot()
            // The log is purged a moment later, once the leader has sealed its answers.
            try await node.until(within: patience) { $0.purged > 0 }
        }
        try await nodes[2].start()
        let leader = try await nodes[0].untilLeader(within: patience).id == 1 ? nodes[0] : nodes[1]
        try await leader.membership.add(3, at: voters[2].address, promotedWhenReady: true, timeout: patience)
        try await nodes[2].until(within: patience) { $0.snapshot != nil }
        print("node 3 has got a snapshot")

        try await nodes[2].write(.init(amount: -1), timeout: patience)
        try await nodes[2].state.until(within: patience) { $0.total == 4 }
        print("node 3 has differed, and has got the leader's state")
        for node in nodes { await node.stop() }
    }
}
