public import Raft

extension TestCluster {
    /// Cuts the power of a node: it loses its memory, and what it has not synced.
    ///
    /// - Throws: if the node does not run, so that a test never passes without its fault.
    public func crash(_ node: NodeID) throws {
        try checkMember(node)
        guard guest.members[node] != nil else { throw RaftError(.stopped, "node \(node) has crashed already") }
        try awaitFirstCommit()
        simulation.happen(.crash(node, losingPower: true, afterChanges: nil))
    }

    /// Starts a node from its disk, after a crash if it is running.
    public func restart(_ node: NodeID) throws {
        try checkMember(node)
        if guest.members[node] != nil { try crash(node) }
        simulation.happen(.start(node))
    }

    /// Cuts a node off from all others, until ``heal()``.
    public func isolate(_ node: NodeID) throws {
        try checkMember(node)
        try awaitFirstCommit()
        isolated.insert(node)
        let ids = simulation.nodes.map(\.id)
        let pairs = ids.flatMap { from in ids.map { NodePair(from: from, to: $0) } }
        simulation.happen(.cut(pairs.filter { $0.from != $0.to && !isolated.isDisjoint(with: [$0.from, $0.to]) }))
    }

    /// The first election needs all nodes. A test that takes one away means a cluster that has begun.
    private func awaitFirstCommit() throws {
        guard isolated.isEmpty, memberNodes.allSatisfy(\.isUp) else { return }
        try run(within: .seconds(60)) { simulation.checker.committed.count > 1 }
    }

    /// Repairs the network, and starts every member that does not run.
    public func heal() {
        isolated = []
        simulation.repair()
        for node in memberNodes { node.start() }
    }

    /// Runs with random crashes, power cuts, partitions, pauses and changes of leaders. Then heals the cluster.
    ///
    /// `command` is called about ten times a second; nil sends nothing. Its command goes to `RaftNode.write` at a member that
    /// runs. If that member crashes or gives up, the command is not acknowledged, and is applied at most once. The writes
    /// overlap, so they may be applied in another order.
    /// - Returns: the commands that were acknowledged, with their outputs, in the order of the acknowledgements.
    @discardableResult
    public func runWithFaults(
        for duration: Duration, command: (_ random: inout RandomSource) -> Machine.Command? = { _ in nil }
    ) throws -> [(command: Machine.Command, output: Machine.Output)] {
        let acknowledged = Locked<[(command: Machine.Command, output: Machine.Output)]>([])
        let openCount = Locked(0)
        let canWrite = SimulatedMember<Machine>.canWrite
        let timeout = RaftNode<Machine>.defaultTimeout
        let end = simulation.scheduler.now + duration.bounded
        var nextFault = simulation.scheduler.nanoseconds + faults.pause()
        while simulation.scheduler.now < end {
            if simulation.scheduler.nanoseconds >= nextFault {
                for fault in faults.next(memberNodes) { simulation.happen(fault) }
                nextFault = simulation.scheduler.nanoseconds + faults.pause()
            }
            let candidates = memberNodes.filter { !$0.isPaused && (canWrite || $0.role == .leader) }
            let member = candidates.compactMap { guest.members[$0.id] }.randomElement(using: &random)
            if let member, let command = command(&random) {
                openCount.withLock { $0 += 1 }
                member.write(command, nil, nil, timeout, false) { result in
                    openCount.withLock { $0 -= 1 }
                    guard case .success(let written) = result else { return }
                    acknowledged.withLock { $0.append((command, written.output)) }
                }
            }
            try advance(by: .milliseconds(1 + random.next() % 200))
        }
        heal()
        try advance(by: .seconds(5))
        try run(within: timeout) { openCount.withLock { $0 == 0 } }
        return acknowledged.withLock { $0 }
    }

    private var memberNodes: [SimulatedNode] { members.compactMap(simulation.node) }
}
