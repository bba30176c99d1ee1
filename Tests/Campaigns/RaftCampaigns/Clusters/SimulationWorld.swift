package import Raft

/// The simulation as a guest sees it.
package struct SimulationWorld {
    package let scheduler: Scheduler
    package let profile: SimulationProfile
    package let seed: UInt64
    /// Reports an event as one line.
    package let say: @Sendable (@autoclosure () -> String) -> Void
    package let checker: SafetyChecker
    let network: SimulatedNetwork
    let nodes: [SimulatedNode]

    /// Ends the run because an invariant is violated.
    package func fail(_ invariant: String, _ text: String) { checker.fail(invariant, text) }

    /// The number of committed entries, counted from the first entry of the log.
    package var committedCount: Int { checker.committed.count }
    package func committed(at position: Int) -> LogID { checker.committed[position].id }

    /// The current time of a message between a client and a node, in nanoseconds.
    package var delay: ClosedRange<Int64> { network.profile.delay }
    package var nodeIDs: [NodeID] { nodes.map(\.id) }
    package func isUp(_ node: NodeID) -> Bool { nodes[Int(node.rawValue) - 1].isUp }
}
