/// The suspicion that the leader has died, because its connection to this node ended without a goodbye. The Raft papers
/// wait for the election timeout. But if the leader's host refuses a new connection, the answer is known at once.
///
/// A confirmed suspicion only clears ``NodeState/lastLeaderContact``, which keeps a node from voting while it hears a
/// leader (dissertation §4.2.3). So a wrong one can cost an election but never an entry. Where leases are enabled it is
/// not used, because they depend on that time.
struct Suspicion: Sendable, Equatable {
    let leader: NodeID
    let term: Term
    /// When the connection ended. Any later message from the leader disproves the suspicion.
    let since: Instant
}

extension Suspicion {
    /// Returns nil if the end of a connection with `peer` proves nothing.
    init?(of peer: NodeID, _ state: borrowing NodeState) {
        guard peer == state.leader, state.mayVote, Self.isAllowed(state) else { return nil }
        leader = peer
        term = state.currentTerm
        since = state.now
    }

    /// Whether nothing has confirmed or disproved the suspicion yet.
    func isOpen(_ state: borrowing NodeState) -> Bool {
        guard state.leader == leader, state.currentTerm == term, Self.isAllowed(state) else { return false }
        return state.lastLeaderContact.map { $0 <= since } ?? true
    }

    /// Call this when nothing listens at the leader's address. Returns whether this node now considers the leader gone.
    func confirm(_ state: inout NodeState, _ effects: inout Effects) -> Bool {
        guard isOpen(state) else {
            state.settings.reached(.suspicionDropped)
            return false
        }
        state.settings.reached(.leaderFoundGone)
        effects.info("the leader, node \(leader), is gone: its connection broke, and nothing listens at its address")
        state.leader = nil
        state.lastLeaderContact = nil
        return true
    }

    /// Not allowed with leases, because they depend on the time at which the leader was last heard.
    private static func isAllowed(_ state: borrowing NodeState) -> Bool {
        state.membership.leaseWindow == nil
    }
}
