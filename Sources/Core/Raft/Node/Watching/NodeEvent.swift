/// An event in the life cycle of a node, as delivered by ``RaftNode/events``. There is no event for individual
/// commands.
public enum NodeEvent: Sendable {
    /// The node has changed its role. A candidate may still move to a later term than `term`.
    case role(NodeRole, term: Term)
    /// The node asks for votes: for `term`, or in a pre-vote for the term after it (dissertation §9.6).
    case election(term: Term)
    /// The node follows another leader, or knows of none.
    case leader(LeaderHint?, term: Term)
    /// Another configuration is in force, from the given entry. It may not be committed yet.
    case configuration(ClusterConfiguration, LogID)
    /// The configuration of this entry is committed.
    case configurationCommitted(LogID)
    /// A newer snapshot is durable on this node. It was built here or received from a leader.
    case snapshot(SnapshotStatus)
    /// On a leader: a peer has become reachable, or unreachable for the given reason. A new leader starts with all
    /// peers unreachable.
    case peer(NodeID, isReachable: Bool, reason: String?)
    /// The disk has no room for more log entries, or has room again (nil).
    case logShortage(RaftError?)
    /// Certificates were reloaded, or could not be. An assembled node does not report this.
    case certificates(String, isUsed: Bool)
    /// The node was removed from the cluster and no longer takes part in it.
    case removed
    /// This many events were skipped, because the consumer was too slow.
    case missed(Int)
    /// The node has stopped: with an error, or nil if it was asked to. This is the last event.
    case stopped(RaftError?)

    /// Returns the events that lead from one status to the next, in order.
    static func between(_ old: NodeStatus, _ new: NodeStatus) -> [NodeEvent] {
        var events: [NodeEvent] = []
        if new.role != old.role { events.append(.role(new.role, term: new.currentTerm)) }
        if new.role == .candidate, old.role != .candidate || old.currentTerm != new.currentTerm {
            events.append(.election(term: new.currentTerm))
        }
        if new.leader?.id != old.leader?.id || (new.leader != nil && new.currentTerm != old.currentTerm) {
            events.append(.leader(new.leader, term: new.currentTerm))
        }
        if new.configurationID != old.configurationID, let configuration = new.configuration {
            events.append(.configuration(configuration, new.configurationID))
        }
        let wasCommitted =
            old.configurationID == new.configurationID && old.commitIndex >= old.configurationID.index
        if !wasCommitted, new.configuration != nil, new.commitIndex >= new.configurationID.index {
            events.append(.configurationCommitted(new.configurationID))
        }
        if let snapshot = new.snapshot, snapshot.id != old.snapshot?.id { events.append(.snapshot(snapshot)) }
        events += peers(old, new)
        if (new.logShortage == nil) != (old.logShortage == nil) { events.append(.logShortage(new.logShortage)) }
        if new.isRemoved, !old.isRemoved { events.append(.removed) }
        return events
    }

    private static func peers(_ old: NodeStatus, _ new: NodeStatus) -> [NodeEvent] {
        new.peers.compactMap { peer in
            let wasReachable = old.peers.first { $0.id == peer.id }?.isReachable ?? false
            guard peer.isReachable != wasReachable else { return nil }
            return .peer(peer.id, isReachable: peer.isReachable, reason: peer.lastFailure)
        }
    }
}

/// A change of this node's leadership. Gains and losses alternate: see ``RaftNode/onLeadershipChange(_:)``.
public enum LeadershipChange: Hashable, Sendable {
    /// The node has become leader. Its proposals may still fail to be committed, because another node may already lead
    /// in a later term.
    case gained(term: Term)
    /// The node no longer leads, or has stopped. `term` is the term in which it led.
    case lost(term: Term)
}
