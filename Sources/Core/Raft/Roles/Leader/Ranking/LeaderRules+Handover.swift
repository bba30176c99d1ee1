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
            origins.advance(to: state.now, last: state.log.last.index, leader: state.me, period: period, configuration)
        }
        if state.preference == .never { state.settings.reached(.neverLeaderLed) }
        let ranking = ranking(state)
        var challengers: [LeaderRanking.Voter] = []
        for at in progress.indices {
            let since = progress[at].presence.outranksSince.take() ?? state.now
            guard let voter = ranking.candidates.first(where: { $0.id == progress[at].peer }) else { continue }
            if voter.isWorse(than: ranking.leader) { progress[at].presence.worseAt = state.now }
            guard let criterion = ranking.advantage(of: voter), servingLag(of: progress[at], state) == nil,
                mayHandOver(to: progress[at], by: criterion, configuration, state)
            else { continue }
            progress[at].presence.outranksSince = since
            challengers.append(voter)
        }
        guard let target = best(of: challengers, in: ranking), let criterion = ranking.advantage(of: target) else {
            return
        }
        if configuration.policy.durableZones > 1 {
            survey.keepOpen(now: state.now, for: state.timing.electionTimeout.upperBound)
        }
        guard isDue(target, by: criterion, ranking.leader.health, state) else { return }
        pass(to: target.id, .outranked(criterion, ranking.leader.health), nil, state, &effects)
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
        if criterion.isFault { return true }
        // A few large entries may take longer than a transfer, during which writes wait.
        guard peer.matchIndex >= rounds.commitIndex(at: state.now - Self.toleratedLag) ?? 0 else { return false }
        if criterion == .permission { return true }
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

    /// Whether an advantage has lasted for long enough, and is certain. No earlier fault makes these times longer.
    private func isDue(
        _ voter: LeaderRanking.Voter, by criterion: LeaderRanking.Criterion, _ health: LeaderRanking.Health,
        _ state: borrowing NodeState
    ) -> Bool {
        let (settings, now, timeout) = (state.settings, state.now, state.timing.electionTimeout)
        // Followers notice later than this leader that a member is down, and may notice earlier that it is back.
        let doubt = max(LinkWatch.longestDelay(state.timing), settings.maximumBackoff)
        let wait: Duration =
            switch criterion {
            case .commits: reconnectionTime(state)
            case .health where health == .slow || health == .lacksSnapshot:
                max(settings.steadyInterval, timeout.upperBound)
            case .links: doubt + settings.steadyInterval
            case .distance: settings.preferenceInterval
            case .health, .permission, .probation, .preference, .writes: .zero
            }
        let earliest =
            criterion.isFault || criterion == .permission
            ? leadership.failedAt.map { $0 + timeout.upperBound * 3 } ?? now
            : (leadership.failedAt ?? leadership.since) + settings.preferenceInterval
        guard let at = position(of: voter.id), let since = progress[at].presence.outranksSince,
            now >= max(since + wait, earliest)
        else { return false }
        if criterion == .commits { return true }
        // Under another leader, writes would wait for a voter that a witness stands in for. Only urgency outweighs that.
        let standInCount = countVoters(state) { $0.standIn != nil && !$0.isWitness && isInContact($0.peer, state) }
        guard standInCount == 0 || criterion == .health && wait == .zero else { return false }
        // A link may have healed, or the wait may have begun with the failure of another voter.
        let silentCount = countVoters(state) { now - $0.contact.answeredAt >= doubt }
        return (criterion != .links || voter.missedCount < silentCount) && reachesEnough(progress[at], state) == true
            && state.commitIndex >= openingIndex && state.isConfigurationCommitted
            && state.membership.current?.isJoint == false
    }

    /// When a zone returns, others may notice it this much earlier than this leader.
    func reconnectionTime(_ state: borrowing NodeState) -> Duration {
        state.settings.maximumBackoff + state.timing.electionTimeout.upperBound
    }

    /// Begins a probation, unless the leadership ends because somebody has wished it.
    func noteFault(_ state: inout NodeState) {
        guard !state.isStopping, membershipWork.stepDownDeadline == nil else { return }
        if let transfer, transfer.isSent, transfer.cause.criterion?.isFault != true { return }
        state.putOnProbation(state.me)
        // The tests of a follower are small, and may pass where a leader's entries have not.
        state.failedLinkCount = UInt8(clamping: countVoters(state, where: \.presence.link.isFlapping))
        state.reach.noteStalled(stalledMembers(state), now: state.now)
    }
}
