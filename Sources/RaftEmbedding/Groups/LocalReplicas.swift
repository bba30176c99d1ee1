/// Makes the nodes of a host's replicas, and finds them by the names of their groups. Safe to use on any thread.
final class LocalReplicas<Node: ServingNode>: ReplicaOwner {
    /// Hears of each node once it can be found.
    let onNew = LockedFunction<(name: String, node: Node)>()
    private let nodes = Locked<[String: Node]>([:])
    private let replays: HostReplayChecks

    init(_ replays: HostReplayChecks) { self.replays = replays }

    subscript(name: String) -> Node? { nodes.withLock { $0[name] } }
    var all: [String: Node] { nodes.withLock { $0 } }

    func makeNode(_ plan: ReplicaPlan<Node.Replicated>) throws(RaftError) -> RaftNode<Node.Replicated> {
        var configuration = plan.configuration
        configuration.environment.replayCheck = replays.check(of: plan.incarnation)
        let node = try Node.make(configuration, on: plan.loop, logger: plan.logger, makeNode: plan.makeNode)
        nodes.withLock { $0[plan.name] = node }
        onNew((plan.name, node))
        return node.raft
    }

    func forget(_ name: String) { _ = nodes.withLock { $0.removeValue(forKey: name) } }

    /// Adds up the counts of all replicas. Of times, it takes the largest.
    var gauges: [String: Double] {
        var total: [String: Double] = [:]
        for (name, value) in all.values.lazy.flatMap(\.gauges) {
            total[name] = name.hasSuffix("_seconds") ? max(total[name] ?? value, value) : (total[name] ?? 0) + value
        }
        return total
    }
}
