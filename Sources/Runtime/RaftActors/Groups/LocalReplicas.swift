/// Makes the nodes of a host's replicas, and finds them by the names of their groups. Safe to use on any thread.
package final class LocalReplicas<Node: HostedNode>: ReplicaOwner {
    /// Hears of each node once it can be found.
    let onNew = LockedFunction<(name: String, node: Node)>()
    private let nodes = Locked<[String: (node: Node, clientLoop: any Loop)]>([:])
    private let makeClientLoop: @Sendable () -> any Loop
    private let make: @Sendable (ReplicaPlan<Node.Replicated>) throws(RaftError) -> Node

    package init(
        makeClientLoop: @escaping @Sendable () -> any Loop,
        makeNode: @escaping @Sendable (ReplicaPlan<Node.Replicated>) throws(RaftError) -> Node
    ) {
        self.makeClientLoop = makeClientLoop
        make = makeNode
    }

    package subscript(name: String) -> Node? { serving(name)?.node }
    var all: [String: Node] { nodes.withLock { $0.mapValues(\.node) } }

    /// Each replica has its own loop for its clients' calls, so that a program's code that hangs there stops no other group.
    func serving(_ name: String) -> (node: Node, clientLoop: any Loop)? { nodes.withLock { $0[name] } }

    package func makeNode(_ plan: ReplicaPlan<Node.Replicated>) throws(RaftError) -> RaftNode<Node.Replicated> {
        let node = try make(plan)
        nodes.withLock { $0[plan.name] = (node, makeClientLoop()) }
        onNew((plan.name, node))
        return node.raft
    }

    package func forget(_ name: String) { _ = nodes.withLock { $0.removeValue(forKey: name) } }

    func measureStates() { for node in all.valuesByKey { node.measureState() } }

    /// Adds up the counts of all replicas. Of times, it takes the largest.
    var gauges: [String: Double] {
        var total: [String: Double] = [:]
        for (name, value) in all.values.lazy.flatMap(\.gauges) {
            total[name] = name.hasSuffix("_seconds") ? max(total[name] ?? value, value) : (total[name] ?? 0) + value
        }
        let sessions = all.values.map { $0.raft.sessionCounts }
        total["sessions"] = Double(sessions.reduce(0) { $0 + $1.sessions })
        total["session_reply_bytes"] = Double(sessions.reduce(0) { $0 + $1.replyBytes })
        return total
    }
}
