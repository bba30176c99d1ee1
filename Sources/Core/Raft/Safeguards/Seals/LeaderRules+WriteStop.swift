// Stops the writes while the state that answered is on too few members, and lets a closed leader take an accepted state.
//
// Why it is safe: a stop only refuses commands. Only an operator, or a release with `acceptsChangedReplay`, gives up a sealed
// answer, and only while no voter that answers could still match.

extension LeaderRules {
    /// The stop that is in force at the end of this leader's log, as far as it has applied earlier terms.
    func writeStop(_ state: borrowing NodeState) -> WriteStop? {
        guard let noted = sealing.noted, noted.index > state.lastApplied else { return state.seals.stop }
        return noted.stop
    }

    /// Why a difference keeps a proposal out of the log; nil if none does. Sessions and notes about traps go on during a stop.
    @inline(never)
    func refusal(forDifference proposal: Proposal, _ state: borrowing NodeState) -> RaftError? {
        guard !proposal.isNote else { return nil }
        if let refusal = refusalOfClosedLeader(state) { return refusal }
        guard proposal.kind == .command || proposal.kind == .sessionCommand else { return nil }
        if let stop = writeStop(state) { return RaftError(.unavailable, stop.text(field: state.differingField)) }
        return state.isLeaving ? RaftError(.notLeader, "node \(state.me) is stopping; try again soon") : nil
    }

    private func refusalOfClosedLeader(_ state: borrowing NodeState) -> RaftError? {
        guard let reason = state.difference?.reason(of: state.me) else { return nil }
        return RaftError(.unavailable, "the leader, node \(state.me), serves nothing: \(reason)")
    }

    /// Called once per heartbeat.
    mutating func reviewWriteStop(_ state: inout NodeState, _ effects: inout Effects) {
        guard let configuration = state.membership.current, hasOpened, transfer == nil,
            membershipWork.stepDownDeadline == nil
        else { return }
        guard state.repair == nil else { return seekAcceptedState(configuration, &state, &effects) }
        guard state.settings.sealsAnswers, state.lastApplied >= max(openingIndex, sealing.noted?.index ?? 0) else {
            return
        }
        sealing.noted = nil
        if let stop = state.seals.stop {
            state.differingField = progress.lazy.compactMap(\.facts.state.field).first ?? state.differingField
            guard hasEnded(stop, configuration, state) else { return }
            effects.info("term \(state.currentTerm): writes go on")
            record(nil, &state, &effects)
        } else if let stop = neededStop(configuration, state) {
            effects.alarm(stop.text(field: state.differingField))
            record(stop, &state, &effects)
        }
    }

    private mutating func record(_ stop: WriteStop?, _ state: inout NodeState, _ effects: inout Effects) {
        // The commands of this step were admitted before the stop.
        if !gathered.isEmpty { appendGathered(&state, &effects) }
        append(stop.map(SealNote.stop) ?? .resume, &state, &effects)
        sealing.noted = (state.log.last.index, stop)
    }

    // MARK: Stopping

    private func neededStop(_ configuration: ClusterConfiguration, _ state: borrowing NodeState) -> WriteStop? {
        // Without snapshots there is nothing to copy.
        guard progress.contains(where: \.facts.isClosed), state.snapshots.isEnabled,
            configuration.policy.version >= .seals, !isOutvoted(state.me, state)
        else { return nil }
        let copies = DataCopies(configuration, progress, state)
        let present = progress.filter { copies.keepsData($0.peer) && !copies.isSilent($0.peer) }
        guard let closed = present.first(where: \.facts.isClosed), let difference = closed.facts.state.difference,
            !isHeldByQuorum(through: 0, copies, state)
        else { return nil }
        let isOneBuild = present.allSatisfy { peer in
            let report = peer.facts.state
            return (!peer.facts.hasAnsweredHeartbeat || report.build == state.build)
                && report.difference?.isFromOtherBuild != true
        }
        // After a declared change, the members have each applied another number of entries with the new code.
        let isFaulty = isOneBuild && !state.settings.acceptsChangedReplay
        return WriteStop(
            end: .otherBuild(than: isFaulty ? state.build : nil), cause: "node \(closed.peer) \(difference.text)")
    }

    /// Whether the members that match, and have applied an entry, are as many as a commit needs.
    private func isHeldByQuorum(through index: LogIndex, _ copies: DataCopies, _ state: borrowing NodeState) -> Bool {
        let matching = progress.filter { peer in
            guard !copies.isSilent(peer.peer) else { return false }
            return peer.isWitness || !isOutvoted(peer.peer, state) && (peer.applied.lastApplied ?? 0) >= index
        }
        let ids = matching.map(\.peer) + [state.me]
        return copies.suffice(ids.contains) && copies.areEnoughVoters(ids.contains)
    }

    // MARK: Going on

    private func hasEnded(_ stop: WriteStop, _ configuration: ClusterConfiguration, _ state: borrowing NodeState)
        -> Bool
    {
        let copies = DataCopies(configuration, progress, state)
        let last = state.seals.copyThrough
        switch stop.end {
        case .copy:
            return state.snapshots.newest?.last.index ?? 0 >= last && isHeldByQuorum(through: last, copies, state)
        case .otherBuild(let earlier):
            // A member that is still closed would stop the writes again, and then under the new build.
            let others = progress.filter { configuration.contains($0.peer) && copies.keepsData($0.peer) }
            return state.build != earlier
                && others.allSatisfy { peer in
                    peer.facts.hasAnsweredHeartbeat && peer.facts.state.build == state.build
                        && isInContact(peer.peer, state) && !isOutvoted(peer.peer, state)
                        && peer.applied.hasApplied(through: last)
                }
        }
    }

    /// An operator's order to go on with the same build.
    mutating func resumeWrites(_ call: PendingCompletion, _ state: inout NodeState, _ effects: inout Effects) {
        if let refusal = refusalOfClosedLeader(state) { return effects.add(.fail([call], refusal)) }
        guard hasOpened, state.lastApplied >= openingIndex, transfer == nil else {
            return effects.add(.fail([call], RaftError(.unavailable, "the leader is changing; try again soon")))
        }
        if let configuration = state.membership.current, let next = neededStop(configuration, state) {
            let text = "writes would stop again at once, because \(next.cause); wait until it has a matching state"
            return effects.add(.fail([call], RaftError(.unavailable, text)))
        }
        // It is logged even without a known stop, because the others may know of one.
        if writeStop(state) != nil { effects.warn("term \(state.currentTerm): an operator lets writes go on") }
        record(nil, &state, &effects)
        sealing.callers.append(call)
    }

    /// Called at the end of each step while a note of this term is not applied.
    @inline(never)
    mutating func settleNotes(_ state: inout NodeState, _ effects: inout Effects) {
        guard let noted = sealing.noted, noted.index <= state.commitIndex else { return }
        for call in exchange(&sealing.callers, with: []) { effects.add(.succeed(call)) }
        guard let index = sealing.acceptanceIndex.take(), state.repair == .waiting else { return }
        state.repair = .accepting
        effects.add(.acceptState(through: index))
    }

    // MARK: No voter matches

    /// Whether a voter may yet turn out to have the sealed state, and could then take over.
    private func mayMatch(_ peer: Progress, _ state: borrowing NodeState) -> Bool {
        // A closed member that asks for no snapshot is restoring one.
        if peer.facts.isClosed { return peer.facts.neededState == nil }
        return !peer.facts.isTrapped && peer.nextIndex > state.log.purged.index
    }

    private mutating func seekAcceptedState(
        _ configuration: ClusterConfiguration, _ state: inout NodeState, _ effects: inout Effects
    ) {
        guard state.repair == .waiting, sealing.acceptanceIndex == nil, !state.isStopping else { return }
        let copies = DataCopies(configuration, progress, state)
        let voters = progress.filter { configuration.isVoter($0.peer) && copies.keepsData($0.peer) }
        let present = voters.filter { !copies.isSilent($0.peer) }
        guard !present.contains(where: { mayMatch($0, state) }) else { return }
        // One that is behind this log never closes. With this build it would fail the same seal.
        let purged = state.log.purged.index
        let differingCount = present.count { peer in
            peer.facts.isClosed || peer.nextIndex <= purged && peer.facts.state.build == state.build
        }
        let isChangeDeclared =
            state.settings.acceptsChangedReplay && state.difference?.isFromOtherBuild == true
            && differingCount == voters.count
        if state.hasAcceptance || isChangeDeclared {
            let who = state.hasAcceptance ? "an operator" : "acceptsChangedReplay"
            let cause =
                "\(who) has accepted the state of node \(state.me), which \(state.difference?.text ?? "differs")"
            effects.alarm(cause)
            record(WriteStop(end: .copy, cause: cause), &state, &effects)
            sealing.acceptanceIndex = state.log.last.index
            states = StateComparison()
            codedStates = CodedStateComparison()
        } else if let offered = present.first(where: \.facts.state.isOffered) {
            pass(to: offered.peer, .accepted, nil, state, &effects)
        }
    }
}
