// Logs the seals that the Applier makes: at a heartbeat, before a record of effects or messages, and before a handover.

/// What a leader remembers about seals and stops of writes.
struct SealWork: Sendable {
    /// The seals that are not in the log yet.
    var waiting: [Seal] = []
    /// Whether the Applier owes an answer.
    var isAsked = false
    /// The last entry for which it has answered in this term.
    var answeredThrough: LogIndex = 0
    /// The last entry of this term that may need a seal.
    var lastAnswering: LogIndex = 0
    /// The last note of this term that has begun or ended a stop, until it is applied.
    var noted: (index: LogIndex, stop: WriteStop?)?
    /// Operators who wait for the commit of that note.
    var callers: [PendingCompletion] = []
    /// The entry that accepts this leader's state, until it is committed.
    var acceptanceIndex: LogIndex?
    var hasLoggedShapes = false
    /// When the next ``SealNote/digest`` may follow the last one.
    var digestNote: (next: Instant, pause: Duration)?
}

extension LeaderRules {
    /// Called once per heartbeat.
    mutating func sealAnswers(_ state: borrowing NodeState, _ effects: inout Effects) {
        // A member may have shown something where this leader has not, or does not remember.
        var wanted = state.seals.unsealedFrom ?? 0
        for peer in progress {
            guard let index = peer.facts.state.unsealedFrom, index <= state.lastApplied, isInContact(peer.peer, state)
            else { continue }
            wanted = max(wanted, index)
        }
        if wanted > 0 { askForSeal(reaching: wanted, state, &effects) }
    }

    private mutating func askForSeal(reaching wanted: LogIndex, _ state: borrowing NodeState, _ effects: inout Effects)
    {
        guard !sealing.isAsked, state.repair == nil else { return }
        sealing.isAsked = true
        effects.add(.seal(in: state.currentTerm, reaching: wanted))
    }

    mutating func note(_ event: SealEvent, _ state: inout NodeState, _ effects: inout Effects) {
        guard case .made(let seal, let through, state.currentTerm) = event else { return state.note(event, &effects) }
        sealing.isAsked = false
        sealing.answeredThrough = through
        if let seal { sealing.waiting.append(seal) }
    }

    /// Called at the end of a step, before its proposals are appended.
    @inline(never)
    mutating func appendSeals(_ state: inout NodeState, _ effects: inout Effects) {
        // The successor that was asked to campaign would have a shorter log than this voter.
        guard transfer?.isSent != true, !membershipWork.hasRequestedElection else { return }
        for var seal in exchange(&sealing.waiting, with: []) {
            seal.isDuringStop = writeStop(state) != nil
            append(.seal(seal), &state, &effects)
        }
    }

    func append(_ note: SealNote, _ state: inout NodeState, _ effects: inout Effects) {
        appendBlank(noting: note.encoded, &state, &effects)
    }

    private func mayLogNote(_ state: borrowing NodeState) -> Bool {
        winsSplits(state) && transfer == nil && !membershipWork.hasRequestedElection
            && membershipWork.stepDownDeadline == nil && !knowsOfFullDisk(state)
    }

    /// Whether ``logShapes(_:_:)`` has something to do.
    func owesShapes(_ state: borrowing NodeState) -> Bool {
        state.seals.lacksOwnShapes && !sealing.hasLoggedShapes && mayLogNote(state)
    }

    /// Called once per heartbeat.
    mutating func logShapes(_ state: inout NodeState, _ effects: inout Effects) {
        guard owesShapes(state), let shapes = state.settings.environment.shapes?.own else { return }
        sealing.hasLoggedShapes = true
        if shapes.count < state.settings.maximumCommandBytes { append(.shapes(shapes[...]), &state, &effects) }
    }

    /// Lets all members take a digest of one entry, if a difference is known and no member has lost yet. By their
    /// ``DigestPace``, those of a large state could take minutes to meet. Called once per heartbeat.
    mutating func askForDigests(_ state: inout NodeState, _ effects: inout Effects) {
        guard !codedStates.differing.isEmpty else {
            sealing.digestNote = nil
            return
        }
        guard mayLogNote(state), sealing.digestNote.map({ state.now >= $0.next }) ?? true,
            !codedStates.differing.contains(where: { isOutvoted($0, state) })
        else { return }
        append(.digest, &state, &effects)
        let pause = min(sealing.digestNote.map { $0.pause * 2 } ?? .seconds(2), RepairPause.lengths.upperBound)
        sealing.digestNote = (state.now + pause, pause)
    }

    /// Whether no other member may have this leader's answers, once it has stopped.
    ///
    /// In a rollout with a declared change it cannot rely on the other members of its build, which may be stopping too. The new
    /// ones would then accept a state that contradicts it.
    func mayHoldOnlyState(_ state: borrowing NodeState) -> Bool {
        guard state.settings.sealsAnswers, state.snapshots.isEnabled else { return false }
        guard differingMembers(state).isEmpty else { return true }
        return progress.contains { $0.facts.state.declaresChange && $0.facts.state.build != state.build }
    }

    /// Whether a handover still waits for the seal of this leader's last answers. A leader that cannot apply them in half of the
    /// time goes all the same.
    mutating func awaitsSeal(before deadline: Instant, _ state: borrowing NodeState, _ effects: inout Effects) -> Bool {
        guard state.settings.sealsAnswers, state.membership.current?.policy.version ?? .first >= .seals,
            max(sealing.lastAnswering, state.seals.unsealedFrom ?? 0) > sealing.answeredThrough,
            state.repair == nil, state.logShortage == nil, !hasStalledDisk(state),
            deadline - state.now > state.timing.electionTimeout.lowerBound / 2
        else { return false }
        if state.lastApplied >= sealing.lastAnswering { askForSeal(reaching: 0, state, &effects) }
        return true
    }

    /// Whether a member has applied all entries, and still waits for a seal.
    func hasUnsealedAnswers(_ state: borrowing NodeState) -> Bool {
        let last = state.log.last.index
        return state.seals.unsealedFrom != nil
            || progress.contains { peer in
                peer.facts.state.unsealedFrom != nil && peer.applied.hasApplied(through: last)
                    && isInContact(peer.peer, state)
            }
    }
}
