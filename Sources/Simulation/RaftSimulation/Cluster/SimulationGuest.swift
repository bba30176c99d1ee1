package import Logging
package import Raft

/// Another state machine for the nodes of a simulation, with its own clients and checks.
///
/// Everything else is unchanged: network, disks, clocks, faults, the checks of the log, and the end of the run.
package protocol SimulationGuest: AnyObject {
    /// Called once, before the run starts.
    func enter(_ world: SimulationWorld) throws

    /// Creates the node for a process that starts.
    func makeNode(_ parts: NodeParts) throws -> any RunningNode
    /// Called when the node's process has ended and its memory is lost. With `losingPower`, unsynced data is lost, too.
    func ended(_ node: NodeID, losingPower: Bool)
    /// Called when all data on the node's disk is lost.
    func lostDisk(of node: NodeID)

    /// Called when a node has made this entry durable. All entries with the same index and term are equal.
    func appended(_ entry: Entry)

    /// Starts the clients.
    func begin()
    /// Stops the clients from making further calls.
    func rest()
    /// Starts the audit: clients make `writes` writes and read everything, through these nodes. There are no more
    /// faults (L2, L3).
    func beginAudit(writes: Int, through nodes: [NodeID])
    var auditIsDone: Bool { get }
    /// Returns what is still missing on these nodes after all faults and writes have ended, or nil if everything is
    /// complete.
    ///
    /// Called repeatedly for some time, until it returns nil. After that, the returned violation ends the run.
    func remaining(on nodes: [NodeID]) -> Violation?
    /// Checks all results that the clients have received.
    ///
    /// - Parameter isCutShort: Whether the run ends in the middle of its faults.
    func judge(isCutShort: Bool)
    /// Releases everything.
    func end()

    /// The numbers of acknowledged writes, of successful reads, and of calls with an unknown result.
    var counts: (acknowledged: Int, reads: Int, unknown: Int) { get }
}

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

/// The parts from which a guest creates a node.
package struct NodeParts {
    package var configuration: Configuration
    package let store: any LogStore
    package let transport: any Transport
    package let loops: NodeLoops
    package let members: ClusterConfiguration?
    package let snapshots: (any SnapshotStore)?
    package let peers: any PeerMemory
    package let seed: UInt64
    package let logger: Logger
    /// The process that runs the node.
    package let lifetime: ProcessLifetime
    /// Must be called before anything is applied. Throws if a fault makes the state machine fail.
    package let willApply: @Sendable () throws -> Void
}

/// The interface of a node that the simulation uses, independent of its state machine.
package protocol RunningNode: AnyObject, Sendable {
    var status: NodeStatus { get }
    func withStatus<Result>(_ look: (NodeStatus) -> Result) -> Result
    func withStatus(after version: inout UInt64, _ look: (NodeStatus) -> Void) -> Bool
    func start(completion: @escaping @Sendable (Result<Void, RaftError>) -> Void)
    func stop(completion: @escaping @Sendable (Result<Void, RaftError>) -> Void)
    func abandon()
    func triggerSnapshot(completion: @escaping @Sendable (Result<SnapshotManifest, RaftError>) -> Void)
    func pushSnapshot(to peer: NodeID?, completion: @escaping @Sendable (Result<SnapshotManifest, RaftError>) -> Void)
    func transferLeadership(to target: NodeID?)
    func change(
        _ request: ConfigurationRequest, ifUnchangedSince seen: LogID?, timeout: Duration,
        completion: @escaping @Sendable (Result<Void, RaftError>) -> Void)
}

extension RaftNode: RunningNode {
    package func transferLeadership(to target: NodeID?) { leadership.transfer(to: target, completion: { _ in }) }
    package func change(
        _ request: ConfigurationRequest, ifUnchangedSince seen: LogID?, timeout: Duration,
        completion: @escaping @Sendable (Result<Void, RaftError>) -> Void
    ) {
        membership.perform(request, ifUnchangedSince: seen, timeout: timeout, completion: completion)
    }
}
