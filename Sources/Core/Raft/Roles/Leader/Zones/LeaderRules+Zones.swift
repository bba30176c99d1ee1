// Keeps writes possible: refuses changes that would leave too few zones for their copies, and finds out
// which voters reach enough of the members that store entries.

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
                "change refused: each write needs copies in \(wanted) zones, and the members with data would be in \(count); a member counts for none if its zone is not recorded, or its setting contradicts the record. Ask for fewer copies (`raft member copies`), or name the zones of more members (`raft member zone`)"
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

    /// False if too few voters or zones store this leader's entries.
    func canCommit(_ state: borrowing NodeState) -> Bool {
        guard let configuration = state.membership.current,
            state.commitIndex < state.log.last.index || configuration.policy.durableZones > 1
        else { return true }
        let copies = DataCopies(configuration, progress, state)
        return copies.suffice { !copies.isAbsent($0) }
    }

    /// Whether a peer reaches enough members for an election and for the copies of a write; nil while its reports may still
    /// tell.
    func reachesEnough(_ peer: Progress, _ state: borrowing NodeState) -> Bool? {
        guard !lacksMajority(peer, state), let configuration = state.membership.current else { return false }
        if peer.facts.missingPeers == nil, LinkWatch.peers(state) != nil { return nil }
        guard configuration.policy.durableZones > 1 else { return true }
        let reached = survey.reports[peer.peer]
        if let reached, DataCopies(configuration, progress, state).suffice(reached.contains) { return true }
        // A follower's first reports precede the answers to its tests.
        return reached == nil || survey.age(now: state.now) < state.timing.electionTimeout.upperBound ? nil : false
    }

    /// Whether a peer is known to be able to commit what this leader cannot.
    func couldCommit(_ peer: Progress, _ state: borrowing NodeState) -> Bool {
        guard let configuration = state.membership.current else { return false }
        let copies = DataCopies(configuration, progress, state)
        return !copies.isAbsent(peer.peer) && servingLag(of: peer, state) == nil
            && reports(copies)[peer.peer].map { copies.suffice($0.contains) } == true
    }

    /// Whom each follower reaches, without the members that would store nothing for any leader.
    private func reports(_ copies: DataCopies) -> [NodeID: [NodeID]] {
        survey.reports.filter { !copies.isSilent($0.key) }.mapValues { $0.filter { !isUnable($0, copies) } }
    }

    private func isUnable(_ id: NodeID, _ copies: DataCopies) -> Bool {
        progress.contains { $0.peer == id && ($0.cannotStore || $0.facts.isBacklogged) && !copies.isSilent(id) }
    }

    /// The members that keep this leader from committing: they answer, but store nothing and name no reason.
    func stalledMembers(_ state: borrowing NodeState) -> [NodeID] {
        guard let configuration = state.membership.current, !canCommit(state) else { return [] }
        let copies = DataCopies(configuration, progress, state)
        return progress.map(\.peer).filter { id in
            copies.keepsData(id) && copies.isAbsent(id) && !copies.isSilent(id) && !isUnable(id, copies)
        }
    }

    /// Whether to step down, because only voters to which this leader cannot hand over could commit. If nobody could, it
    /// stays: a new leader could not even serve reads. Called once per heartbeat.
    mutating func standsInTheWay(_ state: borrowing NodeState, _ effects: inout Effects) -> Bool {
        survey.expire(now: state.now)
        let since = survey.alternativeSince.take() ?? state.now
        guard let configuration = state.membership.current, transfer == nil, !state.isStopping,
            membershipWork.stepDownDeadline == nil, !canCommit(state)
        else { return false }
        survey.keepOpen(now: state.now, for: state.timing.electionTimeout.upperBound)
        guard !successors(state).contains(where: { couldCommit($0, state) }) else { return false }
        let copies = DataCopies(configuration, progress, state)
        let reports = reports(copies)
        // A witness that follows this leader refuses its vote to the others.
        let blocksOthers = reports.contains { reporter, reached in
            let candidates = reached.filter { configuration.isVoter($0) && copies.keepsData($0) }
            let others = reached.filter { !candidates.contains($0) || copies.isAbsent($0) }
            return !copies.keepsData(reporter) && others.contains(where: candidates.contains)
                && copies.suffice(others.contains)
        }
        guard blocksOthers || couldCommitAlone(reports, copies) else { return false }
        survey.alternativeSince = since
        guard state.now - since >= reconnectionTime(state) else { return false }
        let reasons =
            [silentVoters(state)].filter { !$0.isEmpty } + stalledMembers(state).map { "node \($0) stores nothing" }
        effects.warn(
            "term \(state.currentTerm): steps down because other voters reach more members that store entries: \(reasons.joined(separator: ", "))"
        )
        return true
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
            if peer.facts.writeTime > copies.timeout.lowerBound, idleTime < ReachProbe.stallMemory { return false }
            // A snapshot may take long, and would begin again under another leader.
            if case .snapshot = peer.state { return false }
            // If the voter's own disk hangs, the others do not report it as reached.
            return copies.suffice { $0 != copies.me && reached.contains($0) && reports[$0]?.contains(id) != false }
        }
    }
}
