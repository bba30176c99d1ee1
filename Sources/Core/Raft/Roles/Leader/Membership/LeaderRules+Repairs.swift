// Takes back members with damaged data, and replaces failing voters by standbys. Both are ordinary changes of
// the configuration, one at a time.

extension LeaderRules {
    /// Notes that a new incarnation asks for a member's place. It counts only while the old one cannot be reached.
    mutating func noteRejoining(_ id: NodeID, _ incarnation: Incarnation, _ state: borrowing NodeState) {
        guard let at = position(of: id), progress[at].stream == nil || progress[at].facts.incarnation == incarnation,
            state.membership.current?.removed.contains(.init(id: id, incarnation: incarnation)) == false
        else { return }
        progress[at].facts.successor = incarnation
    }

    /// Notes that a member with damaged data asks whether it may give that up. An entry that is committed after the question
    /// proves that this leader does without it.
    mutating func noteRejoinQuestion(
        _ id: NodeID, token: UInt64, _ state: inout NodeState, _ effects: inout Effects
    ) {
        guard let at = position(of: id), progress[at].stream == nil, progress[at].facts.question?.token != token,
            hasOpened, transfer == nil, membershipWork.stepDownDeadline == nil
        else { return }
        appendBlank(&state, &effects)
        progress[at].facts.question = (token, proof: state.log.last.index)
    }

    /// Begins at most one change, and notes why the others wait. Called once per heartbeat.
    mutating func repairMembers(_ state: inout NodeState, _ effects: inout Effects) {
        guard state.settings.environment.share == nil, let configuration = state.membership.current else { return }
        var notes: [String] = []
        membershipWork.takenBack = []
        for member in configuration.members where member.id != state.me {
            if let at = position(of: member.id), let question = progress[at].facts.question {
                let obstacle = obstacle(toTakingBack: member.id, proof: question.proof, configuration, state)
                if obstacle == nil { membershipWork.takenBack.append(question.token) }
                notes.append(
                    "node \(member.id) has damaged data, and \(obstacle.map { "keeps it, because \($0)" } ?? "may rejoin")"
                )
            }
            if wantsToRejoin(member, configuration) {
                notes.append(
                    "node \(member.id) rejoins without its data: \(rejoin(member.id, configuration, &state, &effects))")
            } else if configuration.isReturning(member) {
                let reason = unreadiness(of: member.id, state) ?? "it is ready"
                notes.append("node \(member.id) rejoins, and gets its vote when it is steady: \(reason)")
            }
        }
        if configuration.members.contains(where: \.isStandby) { notes += useStandbys(configuration, &state, &effects) }
        membershipWork.repairs = notes
    }

    // MARK: Rejoining

    private func obstacle(
        toTakingBack id: NodeID, proof: LogIndex, _ configuration: ClusterConfiguration, _ state: borrowing NodeState
    ) -> String? {
        guard state.commitIndex >= proof else { return "nothing is committed without it" }
        guard configuration.isVoter(id) else { return nil }
        return checked(MembershipChange.rejoining(id, in: configuration), state).failure?.message
    }

    private func wantsToRejoin(_ member: ClusterConfiguration.Member, _ configuration: ClusterConfiguration) -> Bool {
        if !configuration.isVoter(member.id) {
            if member.incarnation == nil { return false }
            if configuration.isRetired(member.id) { return true }
        }
        guard let at = position(of: member.id), let successor = progress[at].facts.successor else { return false }
        return successor != member.incarnation
    }

    /// Takes the next step. Returns what it is, or why it waits.
    private mutating func rejoin(
        _ id: NodeID, _ configuration: ClusterConfiguration, _ state: inout NodeState, _ effects: inout Effects
    ) -> String {
        let next: ClusterConfiguration
        switch checked(MembershipChange.rejoining(id, in: configuration), state) {
        case .success(let allowed): next = allowed
        case .failure(let error): return "it waits, because \(error.message)"
        }
        if !next.isJoint {
            // Nothing that the old incarnation has said may count for the new one.
            progress.removeAll { $0.peer == id }
            effects.add(.setStreams(to: progress.map(\.peer)))
        }
        let step = next.isJoint ? "its old incarnation loses its vote" : "its old incarnation is removed"
        effects.warn("term \(state.currentTerm): node \(id) rejoins without its data: \(step)")
        enter(next, &state, &effects)
        return step
    }

    // MARK: Standbys

    private mutating func useStandbys(
        _ configuration: ClusterConfiguration, _ state: inout NodeState, _ effects: inout Effects
    ) -> [String] {
        let standbys = configuration.members.filter { $0.isStandby && !configuration.isVoter($0.id) }
        // A voter that dies while it rejoins has left a place, too.
        let places = configuration.members.filter { configuration.isVoter($0.id) || configuration.isReturning($0) }
        var notes =
            configuration.policy.areStandbysPaused ? ["standbys are paused; `raft standby resume` ends that"] : []
        for member in places where !member.isStandby {
            guard let at = position(of: member.id), let (since, fault) = failure(at, configuration, state) else {
                continue
            }
            let matching = standbys.filter { $0.canReplace(member) }.map(\.id)
            let outcome = replace(
                member, which: fault, for: state.now - since, by: matching, configuration, &state, &effects)
            notes.append("node \(member.id) \(fault) for \((state.now - since).components.seconds) s: \(outcome)")
        }
        for standby in standbys {
            // It may be a voter that was replaced. Once it votes again, its time counts from the start.
            if let at = position(of: standby.id) { progress[at].presence.failingSince = nil }
            let reason =
                places.contains(where: standby.canReplace)
                ? unreadiness(of: standby.id, state) : "there is no voter \(standby.kindAndZone)"
            notes.append("standby \(standby.id) is \(reason.map { "not ready: \($0)" } ?? "ready")")
        }
        if let last = membershipWork.replacement, configuration.isVoter(last.standby),
            !configuration.isVoter(last.voter)
        {
            notes.append("node \(last.standby) has replaced node \(last.voter), which had failed")
        } else if configuration.isJoint {
            notes.append("the voters are changing from \(configuration.voterSets[0]) to \(configuration.voterSets[1])")
        }
        return notes
    }

    /// Since when and how a voter, or a member that waits for its vote, is of no use; nil if it works or catches up. A short
    /// return does not end that time, or a member that crashes again and again would never be replaced.
    private mutating func failure(
        _ at: Int, _ configuration: ClusterConfiguration, _ state: borrowing NodeState
    ) -> (since: Instant, fault: String)? {
        let peer = progress[at]
        var (since, fault) = (state.now, "")
        if !isInContact(peer.peer, state) {
            (since, fault) = (peer.contact.answeredAt, "has been silent")
        } else if peer.cannotStore
            || (!peer.relay.mayBeAtFault(now: state.now)
                && DataCopies(configuration, progress, state).isAbsent(peer.peer))
        {
            fault = "has been unable to store entries"
        } else if peer.facts.isTrapped {
            fault = "has been unable to run its program"
        } else if !configuration.isVoter(peer.peer), lackOfRoom(at: at, state) != nil {
            fault = "has lacked the room for a vote"
        } else {
            if peer.contact.isSteady(state) { progress[at].presence.failingSince = nil }
            return nil
        }
        progress[at].presence.failingSince = peer.presence.failingSince ?? since
        return (peer.presence.failingSince ?? since, fault)
    }

    /// Returns what happens about a failing member, or why nothing does.
    private mutating func replace(
        _ member: ClusterConfiguration.Member, which fault: String, for time: Duration, by standbys: [NodeID],
        _ configuration: ClusterConfiguration, _ state: inout NodeState, _ effects: inout Effects
    ) -> String {
        guard !standbys.isEmpty else { return "there is no standby \(member.kindAndZone)" }
        guard !configuration.policy.areStandbysPaused else { return "it is not replaced while standbys are paused" }
        let delay = max(configuration.policy.standbyDelay, state.timing.electionTimeout.upperBound)
        var obstacle = "no standby for it is ready"
        for standby in standbys where unreadiness(of: standby, state) == nil {
            guard time >= delay else { return "standby \(standby) replaces it after \(delay.components.seconds) s" }
            switch checked(MembershipChange.replacing(member.id, by: standby, in: configuration), state) {
            case .success(let next):
                effects.warn(
                    "term \(state.currentTerm): standby \(standby) replaces node \(member.id), which \(isInContact(member.id, state) ? fault : silence(of: member.id, state))"
                )
                membershipWork.replacement = (member.id, standby)
                enter(next, &state, &effects)
                return "standby \(standby) replaces it"
            case .failure(let error):
                obstacle = "standby \(standby) waits, because \(error.message)"
            }
        }
        return obstacle
    }

    /// Why a learner should not get a vote now; nil if it should.
    private func unreadiness(of id: NodeID, _ state: borrowing NodeState) -> String? {
        guard isInContact(id, state), let at = position(of: id) else { return "it does not answer" }
        if let error = unfitness(of: id, state) { return error.message }
        if progress[at].facts.isFull == true { return "its disk is full" }
        if progress[at].facts.isTrapped { return "its program has trapped or hangs" }
        if isOutvoted(id, state) { return "its state differs from that of the others" }
        guard progress[at].contact.isSteady(state),
            progress[at].isWitness == state.membership.current?.isWitness(id)
        else { return "it has not kept up for \(state.settings.steadyInterval) yet" }
        return nil
    }

    // MARK: Before a change

    /// Returns the next configuration if it may be appended now, and the members that answer can commit it.
    private func checked(
        _ outcome: MembershipChange.Outcome, _ state: borrowing NodeState
    ) -> Result<ClusterConfiguration, RaftError> {
        if case .refused(let error) = outcome { return .failure(error) }
        let busy = RaftError(.changeInProgress, "another change of the members or of the leader is in progress")
        guard case .next(let next) = outcome else { return .failure(busy) }
        let wanted = next.policy.durableZones
        let zoneCount = DataCopies(next, progress, state).zones { isInContact($0, state) }.count
        guard wanted == 1 || zoneCount >= wanted else {
            return .failure(
                RaftError(
                    .quorumAtRisk,
                    "each entry needs copies in \(wanted) zones, and members of only \(zoneCount) answer; start another one, or lower `raft member copies` until this is done"
                ))
        }
        guard transfer == nil, !state.isStopping, membershipWork.isIdle, state.commitIndex >= openingIndex,
            state.isConfigurationCommitted, state.membership.current?.isJoint == false
        else { return .failure(busy) }
        guard lostQuorum(of: next, state) == nil else {
            return .failure(RaftError(.quorumAtRisk, "too few voters answer: \(silentVoters(state))"))
        }
        return .success(next)
    }
}

extension ClusterConfiguration.Member {
    fileprivate func canReplace(_ other: Self) -> Bool {
        ZoneID.areSame(zone, other.zone) && isWitness == other.isWitness
    }

    fileprivate var kindAndZone: String {
        (isWitness ? "that is a witness" : "that keeps data") + (zone.map { " in zone \($0)" } ?? " and has no zone")
    }
}
