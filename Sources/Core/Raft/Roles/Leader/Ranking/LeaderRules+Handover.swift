// The one rule by which a leader hands over unasked: to the best voter that has outranked it for long enough.
//
// Why it is safe: it only begins transfers, which an operator may ask for at any time.

extension LeaderRules {
    /// Called once per heartbeat.
    mutating func handOverIfOutranked(_ state: borrowing NodeState, _ effects: inout Effects) {
        guard let configuration = state.membership.current, transfer == nil, !state.isStopping,
            membershipWork.stepDownDeadline == nil
        else { return }
        if let period = state.settings.followsWritesAfter {
            origins.advance(to: state.now, last: state.log.last.index, period: period, configuration)
        }
        if state.preference == .never { state.settings.reached(.neverLeaderLed) }
        let ranking = ranking(state)
        var advantages: [NodeID: LeaderRanking.Criterion] = [:]
        for voter in ranking.candidates {
            guard let at = position(of: voter.id) else { continue }
            if voter.isWorse(than: ranking.leader) { progress[at].presence.worseAt = state.now }
            guard let criterion = ranking.advantage(of: voter), voter.health != .untested,
                mayHandOver(to: progress[at], by: criterion, configuration, state)
            else { continue }
            advantages[voter.id] = criterion
        }
        for at in progress.indices {
            let since = progress[at].presence.outranksSince ?? state.now
            progress[at].presence.outranksSince = advantages[progress[at].peer] == nil ? nil : since
        }
        guard !advantages.isEmpty else { return }
        if configuration.policy.durableZones > 1 {
            survey.keepOpen(now: state.now, for: state.timing.electionTimeout.upperBound)
        }
        let challengers = ranking.candidates.filter { advantages[$0.id] != nil }
        let due = ranking.best(of: challengers).filter { voter in
            guard let at = position(of: voter.id), let criterion = advantages[voter.id] else { return false }
            return isDue(progress[at], criterion, ranking.leader.health, state) && isConfirmed(voter, criterion, state)
        }
        guard let target = best(of: due, in: ranking), let criterion = advantages[target] else { return }
        pass(to: target, .outranked(criterion, ranking.leader.health), nil, state, &effects)
    }

    private func mayHandOver(
        to peer: Progress, by criterion: LeaderRanking.Criterion, _ configuration: ClusterConfiguration,
        _ state: borrowing NodeState
    ) -> Bool {
        if criterion == .commits { return true }
        guard reachesEnough(peer, state) != false else { return false }
        if criterion == .health, state.logShortage != nil || isOutvoted(state.me, state) { return true }
        // On a network that has become too slow for the timers a transfer fails, and costs the leader that was about to
        // record longer ones.
        guard peer.contact.roundTrip.shortest ?? .zero <= state.timing.electionTimeout.lowerBound / 2 else {
            return false
        }
        if criterion.isFault || criterion == .permission { return true }
        // A wish moves the leadership only to a voter that would keep it.
        let wasWorse = peer.presence.worseAt.map { state.now - $0 < state.settings.steadyInterval } ?? false
        guard peer.contact.isSteady(state), !wasWorse else { return false }
        if criterion == .preference { return true }
        // An operator who prefers a member, or has chosen this leader, may know where the callers are.
        guard !configuration.voters.contains(where: { configuration.preference(of: $0) == .preferred }),
            criterion == .writes || state.chosenTerm != state.currentTerm
        else { return false }
        // Under another leader, a snapshot would begin again.
        return !progress.contains { other in
            if case .snapshot = other.state { isInContact(other.peer, state) } else { false }
        }
    }

    /// Whether an advantage has lasted for long enough. No earlier fault makes these times longer.
    private func isDue(
        _ peer: Progress, _ criterion: LeaderRanking.Criterion, _ health: LeaderRanking.Health,
        _ state: borrowing NodeState
    ) -> Bool {
        let (settings, now) = (state.settings, state.now)
        let wait: Duration =
            switch criterion {
            case .commits: reconnectionTime(state)
            case .health where health == .slow || health == .lacksSnapshot:
                max(settings.steadyInterval, state.timing.electionTimeout.upperBound)
            case .links: linkDoubt(state) + settings.steadyInterval
            case .distance: settings.preferenceInterval
            case .health, .permission, .probation, .preference, .writes: .zero
            }
        guard let since = peer.presence.outranksSince, now - since >= wait else { return false }
        if criterion.isFault || criterion == .permission {
            return leadership.failedAt.map { now - $0 >= state.timing.electionTimeout.upperBound * 3 } ?? true
        }
        return now - (leadership.failedAt ?? leadership.since) >= settings.preferenceInterval
    }

    /// Whether the advantage rests on facts: on a committed configuration, and on reports that have arrived and are newer
    /// than what they are about.
    private func isConfirmed(
        _ voter: LeaderRanking.Voter, _ criterion: LeaderRanking.Criterion, _ state: borrowing NodeState
    ) -> Bool {
        if criterion == .commits { return true }
        guard let at = position(of: voter.id), reachesEnough(progress[at], state) == true,
            state.commitIndex >= openingIndex, state.isConfigurationCommitted,
            state.membership.current?.isJoint == false
        else { return false }
        // An earlier release never reports its links, so the wait for the first report is limited.
        let isEarly = state.now - leadership.since < state.timing.electionTimeout.lowerBound
        if isEarly, progress[at].facts.missingPeers == nil, LinkWatch.peers(state) != nil { return false }
        guard criterion == .links else { return true }
        // A link may have healed, or the wait may have begun with the failure of another voter.
        let voters = (state.membership.current?.voters ?? []).compactMap(position)
        return voter.missedCount < voters.count { state.now - progress[$0].contact.answeredAt >= linkDoubt(state) }
    }

    /// When a zone returns, others may notice it this much earlier than this leader.
    func reconnectionTime(_ state: borrowing NodeState) -> Duration {
        state.settings.maximumBackoff + state.timing.electionTimeout.upperBound
    }

    /// Followers notice later than this leader that a member is down, and may notice earlier that it is back.
    private func linkDoubt(_ state: borrowing NodeState) -> Duration {
        max(LinkWatch.longestDelay(state.timing), state.settings.maximumBackoff)
    }

    /// Begins a probation, unless the leadership ends because somebody has wished it.
    func noteFault(_ state: inout NodeState) {
        guard !state.isStopping, membershipWork.stepDownDeadline == nil else { return }
        if let transfer, transfer.isSent, transfer.cause.criterion?.isFault != true { return }
        state.putOnProbation(state.me)
        // The tests of a follower are small, and may pass where a leader's entries have not.
        let voters = (state.membership.current?.voters ?? []).compactMap(position)
        state.failedLinkCount = UInt8(clamping: voters.count { progress[$0].presence.link.isFlapping })
        state.reach.noteStalled(stalledMembers(state), now: state.now)
    }
}
