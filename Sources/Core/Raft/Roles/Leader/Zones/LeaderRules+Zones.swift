// Keeps writes possible: refuses changes that would leave too few zones for their copies, and passes leadership to a
// member that reaches more of the members that store entries.

extension LeaderRules {
    // MARK: Before a change

    /// The reason why nothing could be committed after a change: too few zones would have a member with data, or, unless
    /// the change is forced, one that answers. A change that makes nothing worse is allowed, because it may be the repair.
    ///
    /// - Parameter next: The next configuration. If it is joint, the one that ends it is judged.
    func lostZones(
        from current: ClusterConfiguration, to next: ClusterConfiguration, isForced: Bool, _ state: borrowing NodeState
    ) -> RaftError? {
        let end = next.isJoint ? MembershipChange.end(of: next, requestedVoters: nil) ?? next : next
        let wanted = end.policy.durableZones
        guard wanted > 1 else { return nil }
        let (before, after) = (DataCopies(current, progress, state), DataCopies(end, progress, state))
        func tooFew(among isGiven: (NodeID) -> Bool) -> Int? {
            let count = after.zones(among: isGiven).count
            let isWorse = wanted > current.policy.durableZones || count < before.zones(among: isGiven).count
            return count < wanted && isWorse ? count : nil
        }
        if let count = tooFew(among: { _ in true }) {
            return RaftError(
                .invalidConfiguration,
                "change refused: each write needs copies in \(wanted) zones, and the members with data would be in \(count); a member without a recorded zone counts for none. Ask for fewer copies (`raft member copies`), or name the zones of more members (`raft member zone`)"
            )
        }
        let silent = end.members.map(\.id).filter { !isInContact($0, state) }
        guard !isForced, let count = tooFew(among: { !silent.contains($0) }) else { return nil }
        let reasons = silent.map { "node \($0) \(silence(of: $0, state))" }.joined(separator: ", ")
        return RaftError(
            .quorumAtRisk,
            "entries are to be durable in \(wanted) zones, but members of only \(count) answer of those that the change leaves, so nothing could be written: \(reasons). Bring the others back first; to make the change anyway, force it (--force)"
        )
    }

    // MARK: A leader that cannot commit

    /// Passes leadership on if too few voters or zones store this leader's entries, and another voter reaches enough. If
    /// nobody does, it stays: a new leader could not even serve reads. Called once per heartbeat.
    ///
    /// - Returns: Whether to step down, because only voters that do not get this leader's entries could commit.
    mutating func seekBetterLeader(_ state: inout NodeState, _ effects: inout Effects) -> Bool {
        survey.expire(now: state.now)
        guard let configuration = state.membership.current, transfer == nil, !state.isStopping,
            membershipWork.stepDownDeadline == nil
        else { return false }
        let copies = DataCopies(configuration, progress, state)
        let isWaiting = state.commitIndex < state.log.last.index || configuration.policy.durableZones > 1
        guard isWaiting, !copies.suffice({ !copies.isAbsent($0) }) else {
            survey.alternativeSince = nil
            return false
        }
        survey.keepOpen(now: state.now, for: state.timing.electionTimeout.upperBound)
        // No other leader could make these store anything.
        let unable = progress.filter { ($0.cannotStore || $0.facts.isBacklogged) && !copies.isSilent($0.peer) }.map(
            \.peer)
        let reports = survey.reports.filter { !copies.isSilent($0.key) }.mapValues {
            $0.filter { !unable.contains($0) }
        }
        let successor = fittestSuccessor(state, includesNever: true) { peer in
            !copies.isAbsent(peer.peer) && reports[peer.peer].map { copies.suffice($0.contains) } == true
        }
        // A witness that follows this leader refuses its vote to the others.
        let blocksOthers = reports.contains { reporter, reached in
            let candidates = reached.filter { configuration.isVoter($0) && copies.keepsData($0) }
            let others = reached.filter { !candidates.contains($0) || copies.isAbsent($0) }
            return !copies.keepsData(reporter) && others.contains(where: candidates.contains)
                && copies.suffice(others.contains)
        }
        guard successor != nil || blocksOthers || couldCommitAlone(reports, copies) else {
            survey.alternativeSince = nil
            return false
        }
        // When a zone returns, others may notice it before this leader's next attempt to connect.
        let since = survey.alternativeSince ?? state.now
        survey.alternativeSince = since
        guard state.now - since >= state.settings.maximumBackoff + state.timing.electionTimeout.upperBound else {
            return false
        }
        survey.alternativeSince = nil
        let stalled = progress.map(\.peer).filter { id in
            copies.keepsData(id) && copies.isAbsent(id) && !copies.isSilent(id) && !unable.contains(id)
        }
        state.reach.noteStalled(stalled, now: state.now)
        if !stalled.isEmpty { state.resignations.note(now: state.now, decliningFor: ReachProbe.stallMemory) }
        guard let successor else {
            let reasons = [silentVoters(state)].filter { !$0.isEmpty } + stalled.map { "node \($0) stores nothing" }
            effects.warn(
                "term \(state.currentTerm): steps down because other voters reach more members that store entries: \(reasons.joined(separator: ", "))"
            )
            return true
        }
        pass(to: successor, .lacksCopies, nil, state, &effects)
        return false
    }

    /// Whether a voter that gets only heartbeats reaches enough members without this leader. No transfer to it can
    /// succeed, and the heartbeats keep it from campaigning.
    private func couldCommitAlone(_ reports: [NodeID: [NodeID]], _ copies: DataCopies) -> Bool {
        progress.contains { peer in
            let id = peer.peer
            guard let reached = reports[id], reached.contains(id), copies.keepsData(id), copies.isAbsent(id)
            else { return false }
            // Only faster writes end the report of a slow disk, and none arrives. So that report only delays.
            let idleTime = copies.now - peer.presence.advancedAt
            if peer.facts.declinesLeadership, idleTime < ReachProbe.stallMemory { return false }
            // A snapshot may take long, and would begin again under another leader.
            if case .snapshot = peer.state { return false }
            // If the voter's own disk hangs, the others do not report it as reached.
            return copies.suffice { $0 != copies.me && reached.contains($0) && reports[$0]?.contains(id) != false }
        }
    }

    /// Whether a successor would meet the policy. Otherwise it would only pass leadership back. A release that does not
    /// report whom it reaches is trusted after a while.
    func wouldMeetPolicy(_ peer: NodeID, _ state: borrowing NodeState) -> Bool {
        guard let configuration = state.membership.current, configuration.policy.durableZones > 1 else { return true }
        guard let reached = survey.reports[peer] else {
            return survey.age(now: state.now) >= state.timing.electionTimeout.upperBound
        }
        return DataCopies(configuration, progress, state).suffice(reached.contains)
    }
}
