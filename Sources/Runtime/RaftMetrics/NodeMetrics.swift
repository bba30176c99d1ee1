public import CoreMetrics
public import Raft

/// Reports a node's status as metrics of swift-metrics, to the backend that the embedding program has chosen.
///
/// The node itself measures nothing for this: the values come from `NodeStatus` when ``report(_:)`` is called. All
/// metrics are gauges:
///
/// | label | what |
/// |---|---|
/// | `raft_term` | the current term |
/// | `raft_role` | 1 for the current role (dimension `role`), 0 for the others |
/// | `raft_leader` | the id of the leader, or 0 if the node knows of none |
/// | `raft_last_index`, `raft_durable_index`, `raft_commit_index`, `raft_applied_index`, `raft_purged_index` | the last entry that is in the log, durable, committed, applied, purged |
/// | `raft_snapshot_index`, `raft_snapshot_bytes` | the last entry and the size of the newest durable snapshot; 0 if there is none |
/// | `raft_log_is_full` | 1 while the disk has no room for the log |
/// | `raft_sessions`, `raft_session_reply_bytes` | the number of client sessions, and the size of the replies that they keep |
/// | `raft_peers`, `raft_peers_reachable` | on a leader: the number of other members, and of those with an open stream; NaN on other nodes |
/// | `raft_failure_tolerance` | on a leader: how many more voters may fail; NaN on other nodes |
/// | `raft_members_differing` | on a leader: how many members' states differ from the others'; NaN on other nodes |
/// | `raft_write_stops` | 1 on a leader whose writes are stopped, because members have differed |
/// | `raft_overloaded_by_apply`, `raft_overloaded_by_replication` | 1 on a leader with that `Overload` |
/// | `raft_closed_leaders` | 1 on a leader whose own state differs; if that lasts, no voter matches |
/// | `raft_copies`, `raft_copies_usual` | on the leader of a cluster with a witness: how many voters with data hold every acknowledged write, and how many do while none is absent; NaN otherwise |
/// | `raft_voters_absent`, `raft_voters_catching_up` | likewise: the voters with data that are silent or store nothing, and those that answer but lack acknowledged writes |
public struct NodeMetrics: Sendable {
    private static let roles: [NodeRole] = [.follower, .candidate, .leader, .learner, .stopped]

    private let term, leader, last, durable, commit, applied, purged, snapshotIndex, snapshotBytes: Meter
    private let isFull, sessions, replyBytes, peers, reachable, tolerance, differing: Meter
    private let copies, usualCopies, absent, catchingUp, writeStops, closedLeaders: Meter
    private let overloadedByApply, overloadedByReplication: Meter
    private let roles: [(role: NodeRole, meter: Meter)]

    /// - Parameter factory: Creates the metrics. The default is the backend that the program has chosen.
    public init(factory: any MetricsFactory = MetricsSystem.factory) {
        func meter(_ name: String, _ dimensions: [(String, String)] = []) -> Meter {
            Meter(label: "raft_" + name, dimensions: dimensions, factory: factory)
        }
        term = meter("term")
        leader = meter("leader")
        last = meter("last_index")
        durable = meter("durable_index")
        commit = meter("commit_index")
        applied = meter("applied_index")
        purged = meter("purged_index")
        snapshotIndex = meter("snapshot_index")
        snapshotBytes = meter("snapshot_bytes")
        isFull = meter("log_is_full")
        sessions = meter("sessions")
        replyBytes = meter("session_reply_bytes")
        peers = meter("peers")
        reachable = meter("peers_reachable")
        tolerance = meter("failure_tolerance")
        differing = meter("members_differing")
        writeStops = meter("write_stops")
        overloadedByApply = meter("overloaded_by_apply")
        overloadedByReplication = meter("overloaded_by_replication")
        closedLeaders = meter("closed_leaders")
        copies = meter("copies")
        usualCopies = meter("copies_usual")
        absent = meter("voters_absent")
        catchingUp = meter("voters_catching_up")
        roles = Self.roles.map { ($0, meter("role", [("role", $0.rawValue)])) }
    }

    /// Sets every gauge according to `status`.
    public func report(_ status: NodeStatus) {
        // Floating-point values, because swift-metrics traps on integers above 2^63, and ids and terms can be that
        // large.
        term.set(Double(status.currentTerm.rawValue))
        for (role, meter) in roles { meter.set(role == status.role ? 1 : 0) }
        leader.set(Double(status.leader?.id.rawValue ?? 0))
        last.set(Double(status.last.index.rawValue))
        durable.set(Double(status.durableIndex.rawValue))
        commit.set(Double(status.commitIndex.rawValue))
        applied.set(Double(status.lastApplied.rawValue))
        purged.set(Double(status.purged.rawValue))
        snapshotIndex.set(Double(status.snapshot?.last.index.rawValue ?? 0))
        snapshotBytes.set(Double(status.snapshot?.byteCount ?? 0))
        isFull.set(status.logShortage == nil ? 0 : 1)
        sessions.set(status.sessions.sessions)
        replyBytes.set(status.sessions.replyBytes)
        let leads = status.role == .leader
        peers.set(leads ? Double(status.peers.count) : .nan)
        reachable.set(leads ? Double(status.peers.count { $0.isReachable }) : .nan)
        tolerance.set(status.failureTolerance.map(Double.init) ?? .nan)
        differing.set(leads ? Double(status.differingMembers.count) : .nan)
        writeStops.set(status.leadsStoppedGroup ? 1 : 0)
        overloadedByApply.set(status.overload == .apply ? 1 : 0)
        overloadedByReplication.set(status.overload == .replication ? 1 : 0)
        closedLeaders.set(status.leadsWhileClosed ? 1 : 0)
        copies.set(status.copies.map { Double($0.holders.count) } ?? .nan)
        usualCopies.set(status.copies.map { Double($0.usualCount) } ?? .nan)
        absent.set(status.copies.map { Double($0.absent.count) } ?? .nan)
        catchingUp.set(status.copies.map { Double($0.catchingUp.count) } ?? .nan)
    }

    /// Reports the status whenever it may have changed, until the node ends or the task is cancelled.
    public func run(_ node: RaftNode<some StateMachine>) async {
        for await status in node.statuses(awaitingCommits: false) { report(status) }
    }
}
