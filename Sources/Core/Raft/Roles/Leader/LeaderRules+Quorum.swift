// Checks that a change of voters keeps a working quorum, and undoes a change that has lost it.

extension LeaderRules {
    // MARK: Before a change

    /// Whether the member has answered within the minimum election timeout. Always true for this leader.
    func isInContact(_ id: NodeID, _ state: borrowing NodeState) -> Bool {
        guard id != state.me else { return true }
        guard let at = position(of: id) else { return false }
        return progress[at].contact.hasAnswered(within: state.timing.electionTimeout.lowerBound, now: state.now)
    }

    /// The reason why this configuration could not commit anything: in one of its sets of voters too few members
    /// answer. Nil if a majority of each set answers.
    ///
    /// This is checked before the voters change, because afterwards nobody could be elected to undo the change. (etcd
    /// has the same check as `strict-reconfig-check`. It prevents the removal of a live member while another one is
    /// dead.)
    func lostQuorum(of next: ClusterConfiguration, _ state: borrowing NodeState) -> RaftError? {
        for set in next.voterSets {
            let silent = set.filter { !isInContact($0, state) }
            let needed = VoterQuorum.majority(of: set.count)
            let data = set.filter(DataCopies(next, progress, state).keepsData)
            // Voters that are all witnesses are refused by `lackOfData`, whatever they answer.
            let lacksData = !data.isEmpty && data.allSatisfy(silent.contains)
            guard set.count - silent.count < needed || lacksData else { continue }
            let reasons = silent.map { "node \($0) \(silence(of: $0, state))" }.joined(separator: ", ")
            return RaftError(
                .quorumAtRisk,
                "\(needed) of the voters \(set) must answer\(lacksData ? ", one of them with data" : ""), or the cluster can neither elect a leader nor write: \(reasons). Bring the missing node back, or remove that one instead; to make the change anyway, force it (--force)"
            )
        }
        return lostMatchingState(in: next, state)
    }

    /// The reason why these voters would lack the state that answered; nil if one of them has it, or this leader lacks it too.
    private func lostMatchingState(in next: ClusterConfiguration, _ state: borrowing NodeState) -> RaftError? {
        guard progress.contains(where: \.facts.isClosed), !isOutvoted(state.me, state) else { return nil }
        let copies = DataCopies(next, progress, state)
        for set in next.voterSets {
            let present = set.filter { copies.keepsData($0) && isInContact($0, state) }
            guard !present.isEmpty, present.allSatisfy({ isOutvoted($0, state) }) else { continue }
            return RaftError(
                .quorumAtRisk,
                "none of the voters \(set) that answer has the state of node \(state.me), which has answered the clients. Wait until they have copied it; to make the change anyway, force it (--force)"
            )
        }
        return nil
    }

    /// The reason why these voters could never elect a leader: all of them are witnesses. A configuration refuses that itself,
    /// but only for the witnesses that it names, and it names none while the cluster version is too old.
    func lackOfData(among voters: [NodeID]) -> RaftError? {
        guard voters.allSatisfy({ id in position(of: id).map { progress[$0].isWitness } ?? false }) else { return nil }
        return ClusterConfiguration.refusal(ofOnlyWitnesses: voters)
    }

    /// How long a member has been silent, and why. Completes a sentence that begins with the member.
    func silence(of id: NodeID, _ state: borrowing NodeState) -> String {
        guard let at = position(of: id) else { return "was never contacted" }
        let time = Duration.milliseconds(Int64((state.now - progress[at].contact.answeredAt) / .milliseconds(1)))
        let reason = progress[at].contact.lastFailure.map { " (\($0))" } ?? ""
        return "has not answered \(progress[at].contact.hasAnswered ? "for \(time)" : "in this term")\(reason)"
    }

    /// A description of every voter that has not answered recently, for the log.
    func silentVoters(_ state: borrowing NodeState) -> String {
        (state.membership.current?.voters ?? []).filter { !isInContact($0, state) }.map { id in
            "node \(id)\(state.membership.current?.address(of: id).map { " at \($0)" } ?? "") \(silence(of: id, state))"
        }.joined(separator: ", ")
    }

    // MARK: Undoing a change

    /// Whether the joint configuration [old, new] may be followed by [old], even if it is not committed.
    ///
    /// Two configurations are dangerous together only if a majority of one need not overlap with a majority of the
    /// other. [old], [old, new] and the second [old] all require a majority of *old*, so their majorities always
    /// overlap. Only [new] does not require one. A leader may append [new] only when it knows that [old, new] is
    /// committed and has committed an entry of its own term under it. The question is whether another leader could have
    /// done that unnoticed:
    ///
    /// - If this leader appended [old, new] in this term, only a leader of a later term could have, elected by a
    ///   majority of old. That majority accepts nothing from this leader any more, so its second [old] is never
    ///   committed. Once the later leader has committed an entry, the same majority also refuses to elect a member that
    ///   holds only this leader's [old]. If [old] is committed first, every later leader holds it.
    /// - If an earlier leader appended [old, new], that leader may have committed it, moved on to [new], and become
    ///   unreachable. A majority of new could then elect its successor without any vote from old. So this leader must
    ///   first commit an entry of its own term under [old, new]. A majority of new then holds an entry that such a
    ///   successor lacks, and refuses it.
    ///
    /// A joint configuration of an earlier term is in the log before this term's first entry. So both cases follow one
    /// rule: this leader has committed an entry of its own term. If the new voters are dead and an earlier leader left
    /// [old, new], the change cannot be undone, because nobody can know whether the new voters went on alone.
    func canUndoVoterChange(_ state: borrowing NodeState) -> Bool {
        guard state.membership.current?.isJoint == true, transfer == nil else { return false }
        return state.commitIndex >= openingIndex
    }

    /// Returns to the voters from before the change.
    mutating func undoVoterChange(_ state: inout NodeState, _ effects: inout Effects) {
        guard let joint = state.membership.current,
            let next = MembershipChange.undoing(bound(joint, state), before: state.membership.before)
        else { return }
        membershipWork.requestedVoters = nil
        enter(next, &state, &effects)
    }

    /// Undoes a change of voters that has cost the quorum. Returns false if there is no such change, or if undoing it
    /// would not help; this leader must then step down.
    mutating func undoChangeWithoutQuorum(_ state: inout NodeState, _ effects: inout Effects) -> Bool {
        guard canUndoVoterChange(state), let joint = state.membership.current else { return false }
        let (old, limit) = (joint.voterSets[0], state.timing.electionTimeout.upperBound)
        let (me, now, progress) = (state.me, state.now, progress)
        let answering = old.count { id in
            id == me || progress.contains { $0.peer == id && now - $0.contact.answeredAt < limit }
        }
        guard answering >= VoterQuorum.majority(of: old.count) else { return false }
        let reason = "too few of the new voters \(joint.voterSets[1]) answer: \(silentVoters(state))"
        effects.warn("term \(state.currentTerm): the change of voters is undone, they stay \(old): \(reason)")
        state.settings.reached(.changeUndone)
        membershipWork.undoReason = RaftError(
            .quorumAtRisk, "the change was undone, and the voters are still \(old): \(reason)")
        undoVoterChange(&state, &effects)
        return true
    }

    // MARK: Members with new addresses

    /// Writes the new addresses of members into the log. These members were found only at the address in
    /// ``Configuration/addresses``, which happens when all members move at once and cannot tell each other. Called once
    /// per heartbeat.
    ///
    /// This leader's own address is taken from the same list, but only if the list is right about all other members.
    mutating func writeNewAddresses(_ state: inout NodeState, _ effects: inout Effects) {
        guard !membershipWork.found.isEmpty, let configuration = state.membership.current, transfer == nil,
            !state.isStopping, membershipWork.isIdle, state.commitIndex >= openingIndex, state.isConfigurationCommitted,
            !configuration.isJoint
        else { return }
        let given = state.settings.addresses
        var moved = membershipWork.found
        let isRight = configuration.members.allSatisfy { member in
            member.id == state.me || [nil, member.address, moved[member.id]].contains(given[member.id])
        }
        if isRight { moved[state.me] = given[state.me] }
        membershipWork.found = [:]
        guard let next = MembershipChange.moving(moved, in: bound(configuration, state)) else { return }
        effects.info("term \(state.currentTerm): writes the new addresses of members into the log")
        enter(next, &state, &effects)
    }
}
