/// Makes the nodes of a host's replicas, and finds them by the names of their groups. Safe to use on any thread.
package final class LocalReplicas<Engine: ServingEngine>: ReplicaOwner {
    struct Replica {
        let node: Engine
        let programNode: RaftNode<Engine.Served>
        /// Each replica has its own loop for its clients' calls, so that a program's code that hangs there stops no other group.
        let clientLoop: any Loop
    }

    /// Hears of each node once it can be found.
    let onNew = LockedFunction<(name: String, node: Engine)>()
    private let nodes = Locked<[String: Replica]>([:])
    private let makeClientLoop: @Sendable () -> any Loop
    private let make: @Sendable (ReplicaPlan<Engine.Replicated>) throws(RaftError) -> Engine

    package init(
        makeClientLoop: @escaping @Sendable () -> any Loop,
        makeNode: @escaping @Sendable (ReplicaPlan<Engine.Replicated>) throws(RaftError) -> Engine
    ) {
        self.makeClientLoop = makeClientLoop
        make = makeNode
    }

    package subscript(name: String) -> Engine? { serving(name)?.node }
    var all: [String: Engine] { nodes.withLock { $0.mapValues(\.node) } }

    func serving(_ name: String) -> Replica? { nodes.withLock { $0[name] } }

    package func makeNode(_ plan: ReplicaPlan<Engine.Replicated>) throws(RaftError) -> RaftNode<Engine.Replicated> {
        let node = try make(plan)
        let replica = Replica(node: node, programNode: node.makeProgramNode(), clientLoop: makeClientLoop())
        nodes.withLock { $0[plan.name] = replica }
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
