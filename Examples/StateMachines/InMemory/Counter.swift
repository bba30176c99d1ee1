import Raft

/// A counter that three nodes agree on.
struct Counter: InMemoryStateMachine {
    struct Add: ReplicatedCommand {
        var amount: UInt8
        init(_ amount: UInt8) { self.amount = amount }
        func encode(into bytes: inout [UInt8]) { bytes.append(amount) }
        init(decoding bytes: ArraySlice<UInt8>) { amount = bytes.first ?? 0 }
    }
    private(set) var total = 0
    mutating func apply(_ command: Add, at id: LogID) -> Int {
        total += Int(command.amount)
        return total
    }
}

@main
struct Example {
    static func main() async throws {
        let network = LocalNetwork()
        let members = try ClusterConfiguration(voters: [1, 2, 3].map { .init(id: $0, address: "local:\($0)") })
        var nodes: [RaftNode<Counter>] = []
        for id in members.voters {
            let loops = NodeLoops.threads()
            let node = try RaftNode(
                configuration: .init(id: id), machine: Counter(), store: MemoryLogStore(),
                transport: network.transport(for: id, on: loops.loop), loops: loops, bootstrap: members, snapshots: nil,
                peers: MemoryPeerMemory())
            try await node.start()
            nodes.append(node)
        }
        let total = try await nodes[0].write(.init(5))  // committed, applied, its result
        let fresh = try await nodes[1].query { $0.total }  // linearizable
        print("total \(total), read \(fresh)")
        for node in nodes { await node.stop() }
    }
}
