package import Raft

// Checks the incarnations of nodes. Only one of them is the member, and it does not know what another has promised.

extension SafetyChecker {
    /// Records that the node restarts with an empty disk, as a new incarnation.
    package func lostDisk(_ node: NodeID) {
        rotted(node)
        reached(.diskLost)
        forget(node)
    }

    /// Records a new incarnation of a removed member. Every node that it contacts either knows about the removal or
    /// rejects its messages.
    package func beganAnew(_ node: NodeID) {
        reached(.memberBeganAnew)
        forget(node)
        incarnations[node] = nil
    }

    private func forget(_ node: NodeID) {
        withoutMemory.insert(node)
        lost[node] = mirrors[node]
        mirrors[node] = Mirror()
        snapshots[node] = nil
        damagedAtStart[node] = nil
        builds[node] = nil
        votesSent[node] = nil
        before[node] = nil
        appliedOn[node] = nil
        elections?.restartedEmpty(node)
    }

    /// Whether every other node has received a message from this one, and has therefore recorded its incarnation.
    func isKnown(_ node: NodeID) -> Bool {
        nodes.allSatisfy { $0 == node || met.contains(NodePair(from: node, to: $0)) }
    }

    // MARK: Messages between incarnations

    /// Records a message from `sender`, possibly from a process that has ended.
    func heard(_ sender: NodeID, at node: NodeID) {
        elections?.arrived(from: sender, at: node, now: now())
    }

    /// Invariant I15: Having heard one incarnation of a member, a node accepts no other, even after a crash, until a
    /// newer configuration replaces it. A joining node durably records the join before storing anything. See
    /// `docs/internals/safety/incarnations.md`.
    func arrived(from sender: NodeID, _ incarnation: Incarnation?, at node: NodeID) {
        guard let incarnation else { return }
        met.insert(NodePair(from: sender, to: node))
        // A node that has lost its own disk cannot know which incarnations it had met.
        guard !withoutMemory.contains(node) else { return }
        if let known = incarnations[sender], known != incarnation {
            fail(
                "I15",
                "node \(node) accepted a message from incarnation \(incarnation) of node \(sender), but had met \(known)"
            )
        }
        incarnations[sender] = incarnation
    }
}
