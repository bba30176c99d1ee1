package import Logging
package import Raft

/// The state machine that the nodes of a ``SimulatedCluster`` run.
///
/// Network, disks, clocks, faults and the checks of the log are the same for every guest.
package protocol SimulationGuest: AnyObject {
    /// Creates the node for a process that starts.
    func makeNode(_ parts: NodeParts) throws -> any RunningNode
    /// Called when the node's process has ended and its memory is lost. With `losingPower`, unsynced data is lost, too.
    func ended(_ node: NodeID, losingPower: Bool)
    /// Called when all data on the node's disk is lost.
    func lostDisk(of node: NodeID)

    /// Called when a node has made this entry durable. All entries with the same index and term are equal.
    func appended(_ entry: Entry)

    /// Releases everything.
    func end()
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
    var gate: ServingGate { get }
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
