// Tracks which members are steady, promotes learners that are ready, and counts how many members may fail.

extension LeaderRules {
    /// Records which peers are steady. Called once per heartbeat.
    mutating func noteSteadiness(_ state: borrowing NodeState) {
        for at in progress.indices {
            let peer = progress[at]
            let isSteady =
                peer.stream != nil && state.now - peer.contact.answeredAt < state.timing.electionTimeout.lowerBound
                && peer.state == .replicate
                && servingLag(of: peer, state) == nil
            progress[at].contact.noteSteady(isSteady, now: state.now)
            let holdsAll = peer.presence.storedIndex >= state.log.last.index
            let isSilent = state.now - peer.contact.answeredAt >= state.timing.electionTimeout.lowerBound
            // It may have had nothing to store for one heartbeat interval of that time.
            let isLate = state.now - peer.presence.advancedAt > state.timing.heartbeatInterval + state.longestWrite / 4
            if !holdsAll, isSilent || isLate { progress[at].presence.stalledAt = state.now }
            progress[at].presence.link.note(
                isSilent: state.now - peer.contact.answeredAt >= LinkWatch.failure(state.timing), now: state.now,
                memory: state.settings.steadyInterval * 2)
            if holdsAll || isSilent { progress[at].presence.restart(now: state.now) }
            progress[at].presence.cutOffSince =
                lacksMajority(peer, state) ? peer.presence.cutOffSince ?? state.now : nil
        }
    }

    /// Whether this leader's log write takes too long, and another voter may do better. Members that share a disk stall
    /// together, and an election would only add to that. So while no other voter stores anything either, it waits longer.
    /// A voter that has just stalled itself is no better: its write may only have ended a moment earlier.
    func hasStalledDisk(_ state: borrowing NodeState) -> Bool {
        let (now, last, limit) = (state.now, state.log.last.index, state.longestWrite)
        let age = state.oldestWriteAge
        guard age > limit, let configuration = state.membership.current, !configuration.isSoleVoter(state.me) else {
            return false
        }
        return age > limit * 4
            || progress.contains { peer in
                configuration.isVoter(peer.peer) && !peer.isWitness && peer.standIn == nil
                    && peer.presence.stalledAt.map { now - $0 >= limit } ?? true
                    && (peer.presence.storedIndex >= last || now - peer.presence.advancedAt < limit / 2)
            }
    }

    /// Promotes one learner that is to be promoted automatically, if it has caught up and has been steady for long
    /// enough. Only one at a time, like every membership change. Called once per heartbeat.
    mutating func promoteReady(_ state: inout NodeState, _ effects: inout Effects) {
        guard let configuration = state.membership.current,
            configuration.members.contains(where: \.isPromotedWhenReady)
        else { return }
        guard transfer == nil, !state.isStopping, membershipWork.isIdle, state.commitIndex >= openingIndex,
            state.isConfigurationCommitted, !configuration.isJoint
        else { return }
        for learner in configuration.members where learner.isPromotedWhenReady {
            guard let at = position(of: learner.id), progress[at].contact.isSteady(state) else { continue }
            let outcome = MembershipChange.outcome(
                of: .membership(.promote(learner.id)), in: bound(configuration, state)
            ) {
                unfitness(of: $0, state)
            }
            switch outcome {
            case .unchanged: break
            case .next(let next):
                if let refusal = lostQuorum(of: next, state) {
                    noteUnpromoted(learner.id, refusal.message, state, &effects)
                    continue
                }
                leadership.unpromoted.removeAll { $0.learner == learner.id }
                state.settings.reached(.learnerPromotedItself)
                effects.info("term \(state.currentTerm): learner \(learner.id) is ready and becomes a voter")
                return enter(next, &state, &effects)
            case .refused(let error):
                noteUnpromoted(learner.id, error.message, state, &effects)
            }
        }
    }

    /// Logs each reason once instead of once per heartbeat.
    private mutating func noteUnpromoted(
        _ learner: NodeID, _ reason: String, _ state: borrowing NodeState, _ effects: inout Effects
    ) {
        guard !leadership.unpromoted.contains(where: { $0.learner == learner && $0.reason == reason }) else { return }
        leadership.unpromoted.removeAll { $0.learner == learner }
        leadership.unpromoted.append((learner, reason))
        state.settings.reached(.selfPromotionRefused)
        effects.warn("term \(state.currentTerm): learner \(learner) cannot become a voter: \(reason)")
    }

    /// Compares the state digests that this node and its peers report for the same entry.
    mutating func compare(_ digest: StateDigest, of member: NodeID, _ effects: inout Effects) {
        let difference = digest.scope == 0 ? states.note(digest, of: member) : codedStates.note(digest, of: member)
        guard let difference else { return }
        effects.alarm(difference)
        effects.add(.reportDivergence(difference))
    }

    /// Whether a member's state has lost, or is about to. It must not spread, so such a member neither sends snapshots nor is
    /// given the leadership.
    func isOutvoted(_ id: NodeID, _ state: borrowing NodeState) -> Bool {
        if id == state.me, state.repair != nil { return true }
        if let at = position(of: id), progress[at].facts.isClosed { return true }
        guard let comparison = verdicts(about: id), let configuration = state.membership.current else { return false }
        if winsSplits(state) { return losingDigest(of: id, state) != nil }
        // The largest group counts before it is a majority. If there is none, the operator decides.
        return comparison.outvoted[id]?.contains(where: configuration.contains) ?? false
    }

    /// Reports the peers only if `withPeers` is true, because that costs more.
    func report(into status: inout NodeStatus, withPeers: Bool, _ state: borrowing NodeState) {
        // Its peers have been silent on purpose.
        if state.isResting, status.failureTolerance != nil { return }
        let withPeers = withPeers || status.copies.map { overstates($0, state) } == true
        guard withPeers || state.membership.current?.leaseWindow != nil else { return }
        status.leaseExpiry = leaseExpiry(state)
        guard withPeers else { return }
        let last = state.log.last.index
        status.transfer = transfer.map { transfer in
            TransferStatus(
                target: transfer.target, isTold: transfer.isSent,
                lag: position(of: transfer.target).map { progress[$0].lag(behind: last) } ?? 0)
        }
        status.links = links(state)
        let own = ownRank(state)
        status.handicaps = handicaps(state)
        status.peers = progress.map { peer in
            var shown = PeerStatus(peer, last: last, now: state.now)
            if peer.facts.isIncompatible {
                shown.incompatibility = state.membership.current.flatMap { incompatibility(of: peer, $0) }
            }
            shown.wouldLeadWorse = rank(of: peer, beside: own, state).isWorse(than: own)
            let declined = peer.facts.declinesLeadership ? state.now + state.firstProbation : nil
            shown.probationEnd = state.probations.end(of: peer.peer, now: state.now) ?? declined
            return shown
        }
        if let configuration = state.membership.current {
            let copies = DataCopies(configuration, progress, state)
            // An earlier leader may have acknowledged everything before this term.
            status.copies = copies.status(through: max(state.commitIndex, openingIndex.previous))
            for at in progress.indices { status.peers[at].stall = stall(of: progress[at], copies, state) }
            status.changedZones = copies.changedZones
            status.failureTolerance = failureTolerance(configuration, copies, status.copies, state)
        }
        (status.repairs, status.takenBack) = (membershipWork.repairs, membershipWork.takenBack)
        status.comparedIndex = max(states.comparedIndex, codedStates.comparedIndex)
        status.differingMembers = differingMembers(state)
        status.overload = overload(state)
        status.mayHoldOnlyState = mayHoldOnlyState(state)
    }

    /// The members that are closed, or whose digests differ.
    func differingMembers(_ state: borrowing NodeState) -> [NodeID] {
        var found = states.differing + codedStates.differing
        for peer in progress where peer.facts.isClosed { found.append(peer.peer) }
        if state.repair != nil { found.append(state.me) }
        return found.isEmpty ? [] : Set(found).sorted().filter { state.membership.current?.contains($0) == true }
    }

    /// Why a peer that answers does not catch up; nil if it does, or if the status has another field for the reason.
    private func stall(of peer: Progress, _ copies: DataCopies, _ state: borrowing NodeState) -> String? {
        if isStranded(peer, state) {
            return "needs a snapshot, and the leader cannot make one: \(state.snapshots.failures.reason)"
        }
        if peer.standIn != nil, copies.hasSlowDisk(peer.peer), !copies.isAbsent(peer.peer) {
            return "takes \(peer.facts.writeTime.components.seconds) s to sync its log; check its disk"
        }
        guard peer.stream != nil, peer.facts.isFull != true, !peer.facts.isIncompatible, !peer.isWitness,
            !copies.isSilent(peer.peer), copies.isAbsent(peer.peer)
        else { return nil }
        if peer.facts.isBacklogged { return "gets more entries when it has applied those that it has" }
        return "has stored nothing for \((state.now - peer.presence.advancedAt).components.seconds) s; see its log"
    }

    /// Whether a write was committed with fewer copies than a report shows. That must not wait for the next heartbeat.
    private func overstates(_ shown: CopyStatus, _ state: borrowing NodeState) -> Bool {
        let commitIndex = state.commitIndex
        let lackingCount = progress.count { shown.holders.contains($0.peer) && $0.presence.storedIndex < commitIndex }
        return lackingCount > 0 && shown.holders.count - lackingCount < shown.usualCount
    }

    /// Logs when a witness begins and ends to stand in for a voter with data. Called once per heartbeat.
    mutating func noteCopies(_ state: borrowing NodeState, _ effects: inout Effects) {
        guard progress.contains(where: \.isWitness), let configuration = state.membership.current,
            let copies = DataCopies(configuration, progress, state).status(through: state.commitIndex)
        else { return }
        // At the start of a term nothing is known about the others, so only an absent one begins such a time.
        let isReduced = copies.isReduced && (leadership.hasFewerCopies || !copies.absent.isEmpty)
        guard isReduced != leadership.hasFewerCopies else { return }
        leadership.hasFewerCopies = isReduced
        guard isReduced else {
            return effects.info(
                "term \(state.currentTerm): acknowledged writes are on \(copies.usualCount) disks again")
        }
        effects.warn(
            "term \(state.currentTerm): acknowledged writes are on \(copies.holders.count) of \(copies.usualCount) disks, because a witness stands in for the voters \(copies.absent); start them, or check their disks"
        )
    }

    /// How many more voters may fail before nothing can be committed, counting only those that answer and can take more
    /// entries. While the voters change, the lower number of the two sets. If the policy asks for copies in several zones,
    /// these must be possible, too. With a witness, one voter that holds every acknowledged write must be left.
    private func failureTolerance(
        _ configuration: ClusterConfiguration, _ copies: DataCopies, _ shown: CopyStatus?, _ state: borrowing NodeState
    ) -> Int? {
        let (me, hasRoom) = (state.me, state.logShortage == nil)
        let stalled = progress.filter { stall(of: $0, copies, state) != nil }.map(\.peer)
        func answers(_ id: NodeID) -> Bool {
            if id == me { return hasRoom }
            return !copies.isSilent(id)
                && progress.contains { peer in
                    peer.peer == id && peer.stream != nil && !peer.facts.refusesCommands && !peer.facts.isIncompatible
                        && !stalled.contains(id)
                }
        }
        var spare = configuration.voterSets.map { $0.count(where: answers) - VoterQuorum.majority(of: $0.count) }
        if let shown { spare.append(shown.holders.count(where: answers) - 1) }
        if configuration.policy.durableZones > 1 {
            let sizes = copies.zones(among: answers).values.map(\.count)
            let zones = sizes.count - configuration.policy.durableZones
            // At worst, the smallest zones fail completely.
            spare.append(zones < 0 ? zones : sizes.sorted().prefix(zones + 1).reduce(0, +) - 1)
        }
        return spare.min()
    }
}
