internal import Raft
internal import RaftStorage

/// This host's member of one group.
///
/// The ``ReplicaManager`` owns it. What other parts note about a replica is kept here too, because it must end with the
/// replica, and so that a scan of thousands needs no lookups.
final class Replica<Machine: StateMachine>: @unchecked Sendable {
    // @unchecked: belongs to the host's loop.
    let name: String
    let incarnation: Incarnation
    let founding: ClusterConfiguration?
    let transport: ReplicaTransport
    var node: RaftNode<Machine>?
    var loop: ReplicaLoop?
    var share: HostShare?
    var peers: ReplicaPeers?
    /// The unfinished move that it is the target of.
    var move: Move?
    var isGenerationNoted = false

    /// For the ``Reconciler``.
    var schedule: ReconcileSchedule
    /// For the ``Inventory``.
    var readiness = ReplicaReadiness()
    /// For the ``HostMonitor``.
    var applying: ApplyWatch
    /// For the ``HostMonitor``: the commit index that was last given to the log.
    var recordedCommit = LogIndex.zero
    /// For ``LeaderSteps``: until when the planner leaves the group alone, because an operator moves it.
    var yieldsUntil = Instant.zero
    /// For ``GroupOperations``: how many recoveries wait for the answers of the other hosts.
    var recoveryCount = 0

    init(_ name: String, _ incarnation: Incarnation, founding: ClusterConfiguration?, _ connections: HostConnections) {
        self.name = name
        self.incarnation = incarnation
        self.founding = founding
        transport = ReplicaTransport(connections)
        schedule = ReconcileSchedule(now: connections.loop.now)
        applying = ApplyWatch(beat: connections.beatCount)
    }

    var summary: ReplicaSummary { node?.withStatus { ReplicaSummary($0) } ?? ReplicaSummary() }

    /// Ends the rest of its group with a read.
    func wake() { node?.readState(.linearizable, timeout: nil, { _ in }, failure: { _ in }) }
}

extension Sequence {
    /// The order of a dictionary differs between runs, and a simulation must not.
    func sortedByName<Machine>() -> [Element] where Element == Replica<Machine> { sorted { $0.name < $1.name } }
}
