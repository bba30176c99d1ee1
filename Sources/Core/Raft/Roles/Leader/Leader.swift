/// The actor for the leader role. It holds the node's state while this node leads, with the progress of each peer and
/// the pending calls.
///
/// The Supervisor starts it when a candidate wins an election. It ends when it sees a higher term, loses contact with
/// the quorum, or the node stops.
actor Leader: RoleActor {
    nonisolated let name = NodeRole.leader
    // Unchecked: a step never begins within another one.
    @exclusivity(unchecked) var rules = LeaderRules()
    let runner = RoleRunner<LeaderRules>()
    private let loop: any Loop
    nonisolated var unownedExecutor: UnownedSerialExecutor { loop.asUnownedSerialExecutor() }

    init(loop: any Loop) { self.loop = loop }

    func receive(_ messages: inout [Message], now: Instant, _ executor: EffectExecutor) -> NextRole? {
        let next = runner.step(&rules, &messages, now: now)
        runner.perform(with: executor)
        return next
    }
}

// What a leader does with each message.
extension LeaderRules {
    mutating func handle(_ message: Message, _ state: inout NodeState, _ effects: inout Effects) -> Transition {
        notePause(state)
        if rest != nil, endsRest(message) { wake(&state) }
        switch message {
        case .client(let request): return serve(request, &state, &effects)
        case .admin(let request): return administer(request, &state, &effects)
        case .peer(let event): return checkTerm(message, &state, &effects) ?? receive(event, &state, &effects)
        case .local(let event): return note(event, &state, &effects)
        }
    }

    private mutating func serve(
        _ request: Message.ClientRequest, _ state: inout NodeState, _ effects: inout Effects
    ) -> Transition {
        switch request {
        case .propose(let proposal):
            propose(proposal, state, &effects)
        case .read(let call, let consistency):
            read(call, consistency, &state, &effects)
        case .awaitCopies(let zones, let call):
            copies.append((max(state.commitIndex, openingIndex), zones, call))
        }
        return .stay
    }

    private mutating func administer(
        _ request: Message.AdminRequest, _ state: inout NodeState, _ effects: inout Effects
    ) -> Transition {
        switch request {
        case .initialize(_, let call):
            Housekeeping.refuseInitialize(call, state, &effects)
        case .transfer(let target, let call):
            beginTransfer(to: target, call, state, &effects)
        case .changeMembership(let order):
            changeMembership(order, &state, &effects)
        case .triggerSnapshot(let call):
            Snapshotting.trigger(call, &state, &effects)
        case .pushSnapshot(let peer, let call):
            push(to: peer, call, &state, &effects)
        case .resumeWrites(let call):
            resumeWrites(call, &state, &effects)
        case .acceptState(let call):
            state.requestAcceptance(call, &effects)
        case .stop(let call):
            return stop(call, &state, &effects)
        }
        return .stay
    }

    private mutating func receive(
        _ event: Message.PeerEvent, _ state: inout NodeState, _ effects: inout Effects
    ) -> Transition {
        switch event {
        case .request(let request, let path):
            return answer(request, path, &state, &effects)
        case .reply(let reply, let from):
            note(reply, from, state, &effects)
        case .removed where membershipWork.stepDownDeadline != nil && membershipWork.hasRequestedElection:
            // A member refuses this leader only after it has stopped following it, so the successor's election has
            // begun.
            return .handOver(state.passiveRole)
        case .removed, .connectionBroke, .found, .unreachable:
            break  // A leader relies on its quorum and on its replication streams instead.
        case .outgrown(let member):
            state.stopAsOutgrown(knownBy: member, &effects)
            return .become(state.passiveRole)
        case .rejoining(let peer, let incarnation):
            noteRejoining(peer, incarnation, state)
        case .rejoinQuestion(let peer, let token):
            noteRejoinQuestion(peer, token: token, &state, &effects)
        case .foundElsewhere(let peer, let address):
            membershipWork.found[peer] = address
        }
        return .stay
    }

    private mutating func note(
        _ event: Message.LocalEvent, _ state: inout NodeState, _ effects: inout Effects
    ) -> Transition {
        switch event {
        case .durable(let id):
            _ = state.finishWrites(through: id, &effects)
        case .applied(let index):
            state.noteApplied(through: index)
        case .digested(let digest):
            state.digests.note(digest)
            if state.repair == nil { compare(digest, of: state.me, &effects) }
        case .seals(let event):
            note(event, &state, &effects)
        case .streamStarted(let peer, let id, let incarnation, let versions, let isWitness):
            if let at = position(of: peer) {
                progress[at].streamStarted(
                    id, nextIndex: state.log.last.index.next, now: state.now, incarnation: incarnation,
                    versions: versions, isWitness: isWitness)
                checkVersions(at, state, &effects)
                sendHeartbeat(at, tellsStored: true, state, &effects)
            }
        case .streamEnded(let peer, let id, let reason):
            noteStoredIndexes(&state)
            if let at = position(of: peer) { streamEnded(at, id, reason, now: state.now, &effects) }
        case .appendRead(let read):
            if let at = position(of: read.peer), progress[at].stream == read.stream {
                progress[at].wasRead(sequence: read.sequence, last: read.last, bytes: read.bytes)
            }
        case .tick:
            return tick(&state, &effects)
        case .overslept(let duration):
            // A sole voter stays leader, because nobody else can lead. It handles the overdue tick, or the clock would
            // report the same delay again at once.
            guard state.membership.current?.isSoleVoter(state.me) != true else { return tick(&state, &effects) }
            state.settings.reached(.leaderOverslept)
            effects.warn(
                "term \(state.currentTerm): this node did not run for \(duration) and steps down; another leader may have been elected"
            )
            return .become(state.passiveRole)
        case .campaign:
            break  // It leads already.
        case .writeFailed(let error), .applyFailed(let error):
            return .become(.stopped(error))
        case .logRoom(let shortage):
            state.noteLogRoom(shortage, &effects)
        case .stateRoom(let change):
            state.noteRoom(change, &effects)
        case .commitWaiters(let arePresent):
            state.hasCommitWaiters = arePresent
        case .wrote(let count, let member):
            origins.note(count, near: member)
        case .paused(let duration):
            state.pauses.note(duration, now: state.now)
        case .snapshotFailed(_, let error):
            Snapshotting.handle(event, &state, &effects)
            failPushes(awaiting: error, state, &effects)
        case .snapshotBuilt, .snapshotUnreadable, .logUnreadable, .snapshotInstalled:
            Snapshotting.handle(event, &state, &effects)
        case .snapshotPiece(let piece):
            Snapshotting.finishAbandonedPiece(piece, &state, &effects)
        }
        return .stay
    }

    private func checkTerm(_ message: Message, _ state: inout NodeState, _ effects: inout Effects) -> Transition? {
        TermGate.check(
            message, isPassive: false,
            hearsLeader: { hasQuorumContact(within: $0.timing.electionTimeout.lowerBound, $0) }, &state, &effects)
    }

    /// Acts once on everything that the messages of this step made possible.
    mutating func endStep(_ state: inout NodeState, _ effects: inout Effects) {
        if !hasOpened { openIfReady(&state, &effects) }
        if rest != nil { delayHeartbeat(state) }
        if !admission.held.isEmpty { admitHeld(state, &effects) }
        state.holdsProposals = !admission.held.isEmpty
        if hasOpened, !gathered.isEmpty { appendGathered(&state, &effects) }
        if !sealing.waiting.isEmpty { appendSeals(&state, &effects) }
        guard let configuration = state.membership.current else { return }
        reviewStandIns(configuration, state)
        if let index = Commitment.index(configuration, progress: progress, state) {
            state.commit(through: index)
            streak.noteCommit(now: state.now)
        }
        if sealing.noted != nil { settleNotes(&state, &effects) }
        admission.applies.note(commitTime: admission.commits.commitTime, state)
        state.orderApply(&effects) { proposals.take(through: $0) }
        admission.commits.note(byteCount: proposals.byteCount, state)
        releaseReads(configuration, &state, &effects)
        if !state.membership.isComplete || !membershipWork.isEmpty || !state.isVoter {
            advanceMembership(&state, &effects)
        }
        resumeDeferredTransfer(state, &effects)
        continuePushes(state, &effects)
        settleCopies(configuration, state, &effects)
        nextAppend = nil
        if !state.traces.isEmpty { noteTracedCopies(&state, &effects) }
        for at in progress.indices { replicate(at, state, &effects) }
        tellCommitted(state, &effects)
        finishTransfer(state, &effects)
        handLeadershipOn(state, &effects)
        if rest != nil { restIfAgreed(&state) }
    }
}
