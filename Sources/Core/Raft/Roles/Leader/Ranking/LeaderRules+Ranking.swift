// Tells `LeaderRanking` what a leader knows about the voters.

extension LeaderRules {
    /// - Parameter isWanted: Limits the candidates further than to those that could take over now.
    func ranking(_ state: borrowing NodeState, where isWanted: (Progress) -> Bool = { _ in true }) -> LeaderRanking {
        let own = ownRank(state)
        let candidates = successors(state).filter(isWanted).map { rank(of: $0, beside: own, state) }
        return LeaderRanking(leader: own, candidates: candidates, distances: distances(state))
    }

    /// Of equal voters, the one that has come furthest takes over soonest.
    func best(of voters: [LeaderRanking.Voter], in ranking: LeaderRanking) -> LeaderRanking.Voter? {
        func reach(of voter: LeaderRanking.Voter) -> LogIndex {
            guard let at = position(of: voter.id) else { return 0 }
            return voter.health == .restoring ? progress[at].applied.lastApplied ?? 0 : progress[at].matchIndex
        }
        return ranking.best(of: voters).max { reach(of: $0) < reach(of: $1) }
    }

    func countVoters(_ state: borrowing NodeState, where counts: (Progress) -> Bool) -> Int {
        progress.count { state.membership.current?.isVoter($0.peer) == true && counts($0) }
    }

    func ownRank(_ state: borrowing NodeState) -> LeaderRanking.Voter {
        var own = placed(state.me, state)
        own.canCommit = canCommit(state)
        own.missedCount = countVoters(state) { $0.presence.link.isFlapping || !isInContact($0.peer, state) }
        if state.logShortage != nil {
            own.health = state.room.ofDisk == nil ? .trapped : .full
        } else if isOutvoted(state.me, state) {
            own.health = state.repair == nil ? .differs : .awaitsRepair
        } else if hasStalledDisk(state) {
            own.health = .stalled
        } else if isSlow(state.writeTime, state) {
            own.health = .slow
        } else if state.snapshots.failures.count > 1, progress.contains(where: { isStranded($0, state) }) {
            own.health = .lacksSnapshot
        }
        return own
    }

    /// In what a peer has not reported, it counts as no better than this leader.
    func rank(of peer: Progress, beside own: LeaderRanking.Voter, _ state: borrowing NodeState) -> LeaderRanking.Voter {
        var voter = placed(peer.peer, state)
        let voters = state.membership.current?.voters ?? []
        voter.canCommit = own.canCommit ? reachesEnough(peer, state) != false : couldCommit(peer, state)
        voter.missedCount = peer.facts.missingPeers.map { voters.count(where: $0.contains) } ?? own.missedCount
        // Otherwise two voters whose large messages do not reach a third would each think the other better.
        let flappingCount = countVoters(state, where: \.presence.link.isFlapping)
        voter.missedCount = max(voter.missedCount, min(peer.facts.failedLinkCount, flappingCount))
        voter.isOnProbation = isOnProbation(peer, state) || state.settings.environment.share?.avoids(peer.peer) == true
        if peer.facts.refusesCommands {
            voter.health = peer.facts.isFull == true ? .full : .trapped
        } else if isRestoring(peer, state) {
            // No wish outweighs how soon it can serve.
            (voter.health, voter.isPermitted, voter.isPreferred) = (.restoring, true, false)
        } else if peer.facts.writeTime > state.longestWrite {
            voter.health = .stalled
        } else if servingLag(of: peer, state) != nil {
            voter.health = .untested
        } else if isSlow(peer.facts.writeTime, state) {
            voter.health = .slow
        }
        return voter
    }

    /// A voter with what the operator wishes for it.
    private func placed(_ id: NodeID, _ state: borrowing NodeState) -> LeaderRanking.Voter {
        var voter = LeaderRanking.Voter(id)
        let preference = state.membership.current?.preference(of: id)
        (voter.isPermitted, voter.isPreferred) = (preference != .never, preference == .preferred)
        if let zone = origins.busiestZone { voter.isAtWrites = state.membership.current?.zoneID(of: id) == zone }
        return voter
    }

    /// A member knows of its own faults, unless it has crashed. Then the winner of the election knows.
    func isOnProbation(_ peer: Progress, _ state: borrowing NodeState) -> Bool {
        peer.facts.declinesLeadership || state.probations.end(of: peer.peer, now: state.now) != nil
    }

    /// Whether a disk takes much longer for a write than the disks of a quorum. An idle member may notice the end of a write
    /// only at the next heartbeat.
    func isSlow(_ time: Duration, _ state: borrowing NodeState) -> Bool {
        let margin = max(.milliseconds(100), state.timing.heartbeatInterval * 2)
        guard time > margin else { return false }
        let fast = progress.filter { isInContact($0.peer, state) && time > $0.facts.writeTime * 2 + margin }.map(\.peer)
        let (me, isOwnFast) = (state.me, time > state.writeTime * 2 + margin)
        guard let configuration = state.membership.current else { return false }
        return VoterQuorum(configuration).isReached { $0 == me ? isOwnFast : fast.contains($0) }
    }

    /// All count as near on a host, whose groups report no round trips.
    private func distances(_ state: borrowing NodeState) -> QuorumDistances {
        guard progress.contains(where: { $0.facts.roundTrips.values.contains { $0 > QuorumDistances.noise } }) else {
            return QuorumDistances(of: []) { _ in nil }
        }
        var reports: [NodeID: QuorumDistances.Report] = [:]
        for peer in progress where isInContact(peer.peer, state) {
            reports[peer.peer] = peer.facts.roundTrips
            reports[state.me, default: [:]][peer.peer] = peer.contact.roundTrip.shortest ?? .zero
        }
        return QuorumDistances(of: state.membership.current?.voters ?? []) { reports[$0] }
    }
}
