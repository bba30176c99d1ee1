// Passes leadership from a single node that is far from a quorum to one that is near. A host does that for all its groups,
// by the same `QuorumDistances`.
//
// Why it is safe: it only begins transfers, which an operator may ask for at any time.

extension LeaderRules {
    /// Called once per heartbeat.
    mutating func transferToNearer(_ state: borrowing NodeState, _ effects: inout Effects) {
        let nearer = nearerVoters(state)
        guard !nearer.isEmpty, mayTransferUnasked(state) else {
            leadership.farSince = nil
            return
        }
        let since = leadership.farSince ?? state.now
        leadership.farSince = since
        guard state.now - max(since, leadership.failedAt ?? .zero) >= state.settings.preferenceInterval else { return }
        passIfPossible(.isNearer, state, &effects) { nearer.contains($0.peer) }
    }

    /// The voters that should rather lead; none unless this leader is far from a quorum.
    private func nearerVoters(_ state: borrowing NodeState) -> [NodeID] {
        guard progress.contains(where: { !$0.facts.roundTrips.isEmpty && $0.contact.isFarAway }),
            let configuration = state.membership.current
        else { return [] }
        // Whoever chooses a leader may know where the clients are.
        let hasPreference = configuration.voters.contains { configuration.preference(of: $0) == .preferred }
        guard !hasPreference, state.chosenTerm != state.currentTerm else { return [] }
        // A voter that still reports its way to a lost member seems nearer than it is. The rule for links waits that out.
        guard betterConnected(state).isEmpty else { return [] }
        // Under another leader, a snapshot would begin again.
        let sendsSnapshot = progress.contains { peer in
            guard case .snapshot = peer.state else { return false }
            return isInContact(peer.peer, state)
        }
        let distances = distances(of: configuration.voters, state)
        guard !sendsSnapshot, !distances.isMeasuring else { return [] }
        let able = successors(state) { $0 != .never }.filter { isWorthATransfer($0, state) }.map(\.peer)
        let near = able.filter { distances.isNear($0, comparedWith: able) }
        return distances.isFar(state.me, comparedWith: near) ? near : []
    }

    /// All count as near on a host, whose groups report no round trips.
    func distances(of voters: [NodeID], _ state: borrowing NodeState) -> QuorumDistances {
        var reports: [NodeID: QuorumDistances.Report] = [:]
        for peer in progress where isInContact(peer.peer, state) {
            reports[peer.peer] = peer.facts.roundTrips
            reports[state.me, default: [:]][peer.peer] = peer.contact.roundTrip.shortest ?? .zero
        }
        return QuorumDistances(of: voters) { reports[$0] }
    }
}
