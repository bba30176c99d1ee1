// Changes the cluster's configuration through the log, one change at a time (Raft §6; dissertation §4).

extension LeaderRules {
    // MARK: Requests

    mutating func changeMembership(_ order: PendingMembershipChange, _ state: inout NodeState, _ effects: inout Effects)
    {
        guard let configuration = state.membership.current else { return }
        if let refusal = refusal(of: order, state) {
            effects.add(.fail([order.call], refusal))
            return
        }
        let correction = self.correction(by: order.request, state)
        if case .refused(let error)? = correction { return effects.add(.fail([order.call], error)) }
        let corrected: ClusterConfiguration? = if case .next(let next)? = correction { next } else { nil }
        if let next = corrected ?? relaxed(for: order, state) {
            membershipWork.relaxing.append(.init(call: order.call, deadline: order.timeout.map { state.now + $0 }))
            return enter(next, &state, &effects)
        }
        let isRedirection = if case .redirect? = order.request.membership { true } else { false }
        if !state.isConfigurationCommitted, !(isRedirection && configuration.isJoint) {
            // An uncommitted configuration that only binds incarnations is invisible to callers: the request waits for
            // it.
            guard state.membership.currentID != state.membership.membersID, membershipWork.deferredChange == nil else {
                let error = RaftError(
                    .changeInProgress,
                    "the change of entry \(state.membership.currentID) is not committed yet; wait until it is")
                effects.add(.fail([order.call], error))
                return
            }
            membershipWork.deferredChange = .init(order: order, deadline: order.timeout.map { state.now + $0 })
            return
        }
        let request = order.request.promotingByDefault(state.settings.promotesLearners)
        var obstacle: VoteObstacle?
        let outcome = MembershipChange.outcome(of: request, in: bound(configuration, state)) { learner in
            obstacle = self.obstacle(toVoteOf: learner, state)
            return obstacle?.error
        }
        let waiting = MembershipWork.Waiting(call: order.call, deadline: order.timeout.map { state.now + $0 })
        switch outcome {
        case .refused(let error):
            // A redirection cannot wait, because the change that it redirects goes on.
            if obstacle?.isBrief == true, !isRedirection, awaitLearner(order, orRefuseWith: error, state) { return }
            effects.add(.fail([order.call], error))
        case .unchanged:
            if case .redirect(let voters)? = order.request.membership {
                if let refusal = lackOfData(among: voters) { return effects.add(.fail([order.call], refusal)) }
                if let next = MembershipChange.end(of: configuration, requestedVoters: voters.sorted()) {
                    if !order.isForced, let refusal = lostQuorum(of: next, state) {
                        state.settings.reached(.changeRefusedForQuorum)
                        return effects.add(.fail([order.call], refusal))
                    }
                    if let refusal = lostZones(from: configuration, to: next, isForced: order.isForced, state) {
                        return effects.add(.fail([order.call], refusal))
                    }
                }
                redirect(to: voters, waiting, &effects)
            } else if case .add(let learner, _, _)? = order.request.membership, order.isBlocking {
                confirmUnchanged(waiting, learner: learner, state, &effects)
            } else {
                confirmUnchanged(waiting, learner: nil, state, &effects)
            }
        case .next(let next):
            if !order.isForced, next.voterSets != configuration.voterSets, let refusal = lostQuorum(of: next, state) {
                state.settings.reached(.changeRefusedForQuorum)
                return effects.add(.fail([order.call], refusal))
            }
            if next.isJoint, let refusal = lackOfData(among: next.voterSets[1]) {
                return effects.add(.fail([order.call], refusal))
            }
            if let refusal = lostZones(from: configuration, to: next, isForced: order.isForced, state) {
                return effects.add(.fail([order.call], refusal))
            }
            if let refusal = refusalToRaise(configuration, to: next, state) {
                return effects.add(.fail([order.call], refusal))
            }
            membershipWork.change = waiting
            if case .add(let learner, _, _)? = order.request.membership, order.isBlocking {
                membershipWork.adding = learner
            }
            // A requested address replaces one that was only discovered.
            if case .changeAddress(let id, _)? = order.request.membership { membershipWork.found[id] = nil }
            enter(next, &state, &effects)
        }
    }

    /// Defers a change of voters, so that each later step tries it again. Returns false if it cannot wait any longer.
    private mutating func awaitLearner(
        _ order: PendingMembershipChange, orRefuseWith refusal: RaftError, _ state: borrowing NodeState
    ) -> Bool {
        let end = order.learnerDeadline ?? state.now + learnerTimeout(state)
        guard state.now < end, membershipWork.deferredChange == nil else { return false }
        var order = order
        order.learnerDeadline = end
        membershipWork.deferredChange = .init(
            order: order, deadline: order.timeout.map { state.now + $0 }, refusal: refusal)
        return true
    }

    /// The next configuration, if the request asks for fewer copies while other changes must wait for a commit.
    ///
    /// This change is made even then, or the loss of a zone with the leader could never be overcome. No vote changes,
    /// so every quorum stays the same, whatever is not committed yet.
    private func relaxed(for order: PendingMembershipChange, _ state: borrowing NodeState) -> ClusterConfiguration? {
        guard case .durableZones(let count) = order.request, let configuration = state.membership.current,
            state.commitIndex < openingIndex || !state.isConfigurationCommitted
        else { return nil }
        return MembershipChange.loweringCopies(to: count, in: configuration)
    }

    private func refusal(of order: PendingMembershipChange, _ state: borrowing NodeState) -> RaftError? {
        if let refusal = order.request.refusalOfText(needsPorts: state.settings.environment.needsPorts) {
            return refusal
        }
        if let refusal = order.request.refusalOfAddress(state.settings) { return refusal }
        if case .standby = order.request, state.settings.environment.share != nil {
            return RaftError(.invalidConfiguration, "groups on hosts have no standbys; use `raft group replace-host`")
        }
        if let transfer {
            return RaftError(
                .notLeader, "node \(state.me) is transferring leadership to node \(transfer.target); try again there",
                leader: LeaderHint(
                    id: transfer.target, address: state.membership.current?.address(of: transfer.target)))
        }
        if membershipWork.stepDownDeadline != nil { return state.notLeader() }
        let needsNoCommit =
            order.request == .durableZones(1) || relaxed(for: order, state) != nil
            || correction(by: order.request, state) != nil
        guard state.commitIndex >= openingIndex || (needsNoCommit && hasOpened) else {
            return RaftError(
                .notCommittedInTerm,
                "node \(state.me) leads term \(state.currentTerm) and has not committed an entry of it yet; try again soon"
            )
        }
        if case .allowLeases(.some(let window))? = order.request.membership,
            let reason = state.settings.unfitness(ofLeaseWindow: window)
        {
            return RaftError(.invalidConfiguration, reason)
        }
        let (current, members) = (state.membership.currentID, state.membership.membersID)
        if let seen = order.ifUnchangedSince, seen != current, seen != members {
            return RaftError(
                .membershipChanged,
                "the members have changed: they are those of entry \(members), not of \(seen); check them before you retry (\(state.membership.current?.members.map(\.id) ?? []))"
            )
        }
        return nil
    }

    private mutating func redirect(
        to voters: [NodeID], _ waiting: MembershipWork.Waiting, _ effects: inout Effects
    ) {
        if let earlier = membershipWork.change {
            let error = RaftError(
                .changeRedirected, "the change was redirected: it ends with voters \(voters.sorted())",
                outcome: .unknown)
            effects.add(.fail([earlier.call], error))
        }
        membershipWork.change = waiting
        membershipWork.requestedVoters = voters.sorted()
    }

    private struct VoteObstacle {
        let error: RaftError
        /// Whether the learner may be merely a round trip behind.
        let isBrief: Bool
    }

    /// The reason why a learner cannot become a voter; nil if it can.
    func unfitness(of learner: NodeID, _ state: borrowing NodeState) -> RaftError? {
        obstacle(toVoteOf: learner, state)?.error
    }

    /// A learner must answer and be able to serve. The configuration must bind its incarnation, and it must hold that
    /// configuration.
    private func obstacle(toVoteOf learner: NodeID, _ state: borrowing NodeState) -> VoteObstacle? {
        func lags(_ reason: String, isBrief: Bool = false) -> VoteObstacle {
            VoteObstacle(error: RaftError(.learnerLags, "node \(learner) \(reason)"), isBrief: isBrief)
        }
        guard learner != state.me else { return nil }
        let contact = position(of: learner).map { progress[$0].contact }
        // A new leader may commit with its neighbours before the first answer of a distant learner can arrive.
        let isAwaited = contact.map { awaitsFirstAnswer($0, state) } ?? false
        guard let at = position(of: learner), progress[at].stream != nil else {
            let reason = contact?.lastFailure
            return lags(
                "cannot be reached\(reason.map { ": \($0)" } ?? ""); an unreachable voter would only weaken the cluster",
                isBrief: isAwaited)
        }
        if let reason = state.membership.current.flatMap({ incompatibility(of: progress[at], $0) }) {
            return lags(reason)
        }
        // A connection can stay open for seconds after the peer's host has died.
        guard isInContact(learner, state) else {
            return lags(
                "\(silence(of: learner, state)); an unreachable voter would only weaken the cluster", isBrief: isAwaited
            )
        }
        if let reason = lackOfRoom(at: at, state) { return lags(reason) }
        if let lag = servingLag(of: progress[at], state) {
            return lags(lag.reason(state.settings), isBrief: lag.mayBeOutdated)
        }
        let isBound = state.membership.current?.member(learner)?.incarnation != nil
        guard isBound, progress[at].matchIndex >= state.membership.currentID.index else {
            return lags(
                "does not hold the current configuration (entry \(state.membership.currentID)) yet; wait until it does",
                isBrief: isBound || progress[at].facts.incarnation != nil)
        }
        return nil
    }

    /// Whether a peer has neither answered nor failed in this term, and may just be far away.
    func awaitsFirstAnswer(_ contact: PeerContact, _ state: borrowing NodeState) -> Bool {
        !contact.hasAnswered && contact.lastFailure == nil
            && state.now - leadership.since < state.timing.electionTimeout.lowerBound
    }

    // MARK: After a commit

    /// Takes the next step of a change once the previous one is committed. Called once per step.
    mutating func advanceMembership(_ state: inout NodeState, _ effects: inout Effects) {
        if state.isConfigurationCommitted, state.commitIndex >= openingIndex {
            step(&state, &effects)
        } else if let requestedVoters = membershipWork.requestedVoters,
            requestedVoters == state.membership.current?.voterSets[0], canUndoVoterChange(state)
        {
            state.settings.reached(.changeRedirected)
            undoVoterChange(&state, &effects)
        }
        notifyRemoved(state, &effects)
        settleConfirmations(state, &effects)
        settleCatchUps(state, &effects)
    }

    private mutating func step(_ state: inout NodeState, _ effects: inout Effects) {
        guard let configuration = state.membership.current, membershipWork.stepDownDeadline == nil else { return }
        while let relaxing = membershipWork.relaxing.popLast() { effects.add(.succeed(relaxing.call)) }
        if configuration.isJoint {
            let known = bound(configuration, state)
            guard transfer == nil,
                let next = MembershipChange.end(of: known, requestedVoters: membershipWork.requestedVoters)
            else { return }
            // This is the last point at which the change can still be undone.
            guard lostQuorum(of: next, state) == nil else { return }
            // A new voter may have said only now that it is a witness.
            if let refusal = next.voterSets.compactMap(lackOfData).first {
                membershipWork.undoReason = refusal
                return undoVoterChange(&state, &effects)
            }
            if membershipWork.requestedVoters.take() != nil { state.settings.reached(.changeRedirected) }
            return enter(next, &state, &effects)
        }
        finishChange(state, &effects)
        guard configuration.isVoter(state.me) else { return leave(state, &effects) }
        if let deferred = membershipWork.deferredChange.take() {
            var order = deferred.order
            order.timeout = deferred.deadline.map { $0 - state.now }
            changeMembership(order, &state, &effects)
        }
        // One entry binds every member that is waiting for it. The change may have bound them already.
        guard state.isConfigurationCommitted, transfer == nil, waitsForBinding(configuration, state) else { return }
        enter(bound(configuration, state), &state, &effects)
    }

    private mutating func finishChange(_ state: borrowing NodeState, _ effects: inout Effects) {
        let undoReason = membershipWork.undoReason.take()
        guard let change = membershipWork.change.take() else { return }
        if let undoReason {
            effects.add(.fail([change.call], undoReason))
        } else if let learner = membershipWork.adding.take() {
            membershipWork.catchUps.append(.init(learner: learner, waiting: change))
        } else {
            effects.add(.succeed(change.call))
        }
    }

    /// Begins to step down after the removal of this leader's vote is committed. It informs every member and accepts no
    /// more proposals, so only the seal of its last answers may follow.
    ///
    /// It then commits its whole log, so that every caller gets an answer, and tells the best voter that has the whole
    /// log to campaign. It repeats that with each heartbeat, because under load a single request often arrives while
    /// that voter still lacks an entry.
    private mutating func leave(_ state: borrowing NodeState, _ effects: inout Effects) {
        membershipWork.stepDownDeadline = state.now + state.timing.electionTimeout.lowerBound
        effects.info("term \(state.currentTerm): this leader is no longer a voter and is about to step down")
        broadcastHeartbeat(state, &effects)
    }

    /// Hands leadership to a successor once the successor holds the whole log and all of it is committed. By then every
    /// caller here has its answer, and the cluster need not wait for an election timeout. This leader ends when it sees
    /// the next term or when its time runs out. Called at the end of each step.
    ///
    /// During the first heartbeat interval only the best successor will do. After that, the best of those that already
    /// hold the whole log is chosen.
    mutating func handLeadershipOn(_ state: borrowing NodeState, _ effects: inout Effects) {
        let last = state.log.last.index
        guard let stepDownDeadline = membershipWork.stepDownDeadline, membershipWork.successor == nil, transfer == nil,
            state.commitIndex == last, !awaitsSeal(before: stepDownDeadline, state, &effects)
        else { return }
        let (now, timing) = (state.now, state.timing)
        let isPatient = stepDownDeadline - now > timing.electionTimeout.lowerBound - timing.heartbeatInterval
        let canAnyServe = successors(state).contains { isResponsive($0, now, timing) && !isRestoring($0, state) }
        let successor = fittestSuccessor(state) { peer in
            isResponsive(peer, now, timing) && (isPatient || peer.matchIndex == last)
                && !(canAnyServe && isRestoring(peer, state))
        }
        guard let successor, let at = position(of: successor), progress[at].matchIndex == last else { return }
        state.settings.reached(.leaverPassedOn)
        effects.info("term \(state.currentTerm): steps down in favour of node \(successor)")
        membershipWork.successor = successor
        membershipWork.hasRequestedElection = true
        sendTimeoutNow(at, state, &effects)
    }

    /// Clears the successor if it no longer answers, so that another one is chosen. A successor that still answers has
    /// not started a later term, and is asked again (see `repeatTimeoutNow`). Called once per heartbeat.
    mutating func reconsiderSuccessor(_ state: borrowing NodeState) {
        guard let successor = membershipWork.successor else { return }
        let peer = position(of: successor).map { progress[$0] }
        if peer.map({ $0.stream != nil && isResponsive($0, state.now, state.timing) }) != true {
            membershipWork.successor = nil
        }
    }

    private func isResponsive(_ peer: Progress, _ now: Instant, _ timing: ClusterTiming) -> Bool {
        now - peer.contact.answeredAt <= timing.heartbeatInterval * 2
    }

    /// Tells removed members that their removal is final, and then ends their streams. If that is impossible, the
    /// streams end after a timeout.
    private mutating func notifyRemoved(_ state: borrowing NodeState, _ effects: inout Effects) {
        guard !membershipWork.departures.isEmpty else { return }
        for at in membershipWork.departures.indices {
            let departure = membershipWork.departures[at]
            guard departure.configuration <= state.commitIndex else { continue }
            if departure.endsAt == nil {
                membershipWork.departures[at].endsAt = state.now + state.timing.electionTimeout.upperBound
            }
            guard let peer = position(of: departure.peer), !departure.isTold,
                progress[peer].matchIndex >= departure.configuration
            else { continue }
            sendHeartbeat(peer, state, &effects)
            membershipWork.departures[at].isTold = true
            membershipWork.departures[at].endsAt = state.now + state.timing.heartbeatInterval
        }
    }

    private mutating func settleCatchUps(_ state: borrowing NodeState, _ effects: inout Effects) {
        guard !membershipWork.catchUps.isEmpty else { return }
        let waiting = membershipWork.catchUps
        membershipWork.catchUps = []
        for catchUp in waiting {
            if state.membership.current?.contains(catchUp.learner) != true {
                let error = RaftError(
                    .unknownNode, "node \(catchUp.learner) was removed before it had caught up", outcome: .unknown)
                effects.add(.fail([catchUp.waiting.call], error))
            } else if state.membership.current?.isVoter(catchUp.learner) == true
                || isReadyForCallers(catchUp.learner, state)
            {
                effects.add(.succeed(catchUp.waiting.call))
            } else if let at = position(of: catchUp.learner), progress[at].facts.isIncompatible,
                let reason = unfitness(of: catchUp.learner, state)
            {
                // It will not catch up before somebody updates it.
                let error = RaftError(
                    reason.code, "node \(catchUp.learner) is a learner now, but gets no entries: \(reason.message)",
                    outcome: .unknown)
                effects.add(.fail([catchUp.waiting.call], error))
            } else if let at = position(of: catchUp.learner), let reason = lackOfRoom(at: at, state) {
                let error = RaftError(
                    .learnerLags, "node \(catchUp.learner) is a learner now, but \(reason)", outcome: .unknown)
                effects.add(.fail([catchUp.waiting.call], error))
            } else {
                membershipWork.catchUps.append(catchUp)
            }
        }
    }

    /// Whether a new member could be promoted, and has applied its own admission. Until then it serves nothing; see
    /// ``StateFloor``.
    private func isReadyForCallers(_ learner: NodeID, _ state: borrowing NodeState) -> Bool {
        let admission = state.membership.currentID.index
        return position(of: learner).map { progress[$0].applied.hasApplied(through: admission) } != false
            && unfitness(of: learner, state) == nil
    }

    // MARK: Time

    /// Ends calls whose deadline has passed, and streams to members that have left.
    mutating func tickMembership(_ state: borrowing NodeState, _ effects: inout Effects) {
        func isOver(_ waiting: MembershipWork.Waiting) -> Bool { waiting.deadline.map { state.now >= $0 } ?? false }
        if let change = membershipWork.change, isOver(change) {
            let error = RaftError(
                .deadlineExceeded, "the change is not committed yet, but continues", outcome: .unknown)
            effects.add(.fail([change.call], error))
            membershipWork.change = nil
            membershipWork.adding = nil
        }
        if let deferred = membershipWork.deferredChange, let deadline = deferred.deadline, state.now >= deadline {
            let error = RaftError(
                .deadlineExceeded,
                "the change was not begun, because the configuration of entry \(state.membership.currentID) is not committed yet; check which members answer, and try again",
                outcome: .nothingHappened)
            effects.add(.fail([deferred.order.call], deferred.refusal ?? error))
            membershipWork.deferredChange = nil
        }
        for relaxing in membershipWork.relaxing where isOver(relaxing) {
            let error = RaftError(
                .deadlineExceeded, "the change is not committed yet, but continues", outcome: .unknown)
            effects.add(.fail([relaxing.call], error))
        }
        membershipWork.relaxing.removeAll(where: isOver)
        for catchUp in membershipWork.catchUps where isOver(catchUp.waiting) {
            let reason = unfitness(of: catchUp.learner, state)?.message ?? "it has not caught up"
            let error = RaftError(
                .deadlineExceeded, "node \(catchUp.learner) is a learner now, but \(reason)", outcome: .unknown)
            effects.add(.fail([catchUp.waiting.call], error))
        }
        membershipWork.catchUps.removeAll { isOver($0.waiting) }
        for confirmation in membershipWork.confirmations where isOver(confirmation.waiting) {
            let error = RaftError(.deadlineExceeded, "no majority has confirmed that node \(state.me) still leads")
            effects.add(.fail([confirmation.waiting.call], error))
        }
        membershipWork.confirmations.removeAll { isOver($0.waiting) }
        let gone = membershipWork.departures.filter { departure in
            guard let at = position(of: departure.peer), progress[at].stream != nil else { return true }
            return departure.endsAt.map { state.now >= $0 } ?? false
        }.map(\.peer)
        if !gone.isEmpty {
            drop(gone)
            effects.add(.setStreams(to: progress.map(\.peer)))
        }
    }

    /// Ends all pending calls when this node stops leading. The next leader may finish a change that this one started.
    mutating func endMembership(_ state: borrowing NodeState, _ effects: inout Effects) {
        if let order = membershipWork.deferredChange?.order { effects.add(.fail([order.call], state.notLeader())) }
        let unconfirmed = membershipWork.confirmations.map(\.waiting.call)
        if !unconfirmed.isEmpty { effects.add(.fail(unconfirmed, state.notLeader())) }
        var late = membershipWork.catchUps.map(\.waiting.call)
        late += [membershipWork.change].compactMap { $0?.call } + membershipWork.relaxing.map(\.call)
        membershipWork = MembershipWork()
        guard !late.isEmpty else { return }
        let error = RaftError(
            .outcomeUnknown,
            "node \(state.me) lost its leadership before the change was complete; the next leader completes or undoes it. Check the members before you retry",
            outcome: .unknown, leader: state.leader == state.me ? nil : state.leaderHint)
        effects.add(.fail(late, error))
    }

    // MARK: The configuration in use

    /// Appends a configuration. It takes effect immediately (Raft §6).
    mutating func enter(_ wanted: ClusterConfiguration, _ state: inout NodeState, _ effects: inout Effects) {
        let next = wanted.continuing(state.membership.current)
        let id = LogID(term: state.currentTerm, index: state.log.last.index.next)
        var builder = EntryBatch.Builder(first: id.index, term: id.term)
        builder.append(.configuration, next.encoded)
        guard let batch = builder.finish() else { return }
        effects.info("term \(state.currentTerm): configuration \(id): \(next)")
        state.write(keeping: state.log.last, [batch], configurations: [(id, next)], &effects)
        follow(next, since: id.index, state, &effects)
    }

    /// Opens a stream to each new member. Streams to removed members stay open for a while.
    private mutating func follow(
        _ configuration: ClusterConfiguration, since index: LogIndex, _ state: borrowing NodeState,
        _ effects: inout Effects
    ) {
        let peers = configuration.members.map(\.id).filter { $0 != state.me }
        // A removed member that is added again before its stream has ended gets a new stream, because it has a new
        // incarnation.
        let back = membershipWork.departures.map(\.peer).filter(peers.contains)
        if !back.isEmpty {
            drop(back)
            effects.add(.setStreams(to: progress.map(\.peer)))
        }
        for peer in progress.map(\.peer) where !peers.contains(peer) {
            if !membershipWork.departures.contains(where: { $0.peer == peer }) {
                membershipWork.departures.append(.init(peer: peer, configuration: index))
            }
        }
        membershipWork.departures.sort { $0.peer < $1.peer }
        for peer in peers where position(of: peer) == nil {
            progress.append(Progress(peer: peer, nextIndex: state.log.last.index.next, now: state.now))
        }
        progress.sort { $0.peer < $1.peer }
        noteZones(configuration, state)
        // The version may rise as soon as the last member of an older release is removed, while its stream is still open.
        for at in progress.indices where !peers.contains(progress[at].peer) && !progress[at].facts.isIncompatible {
            checkVersions(at, state, &effects)
        }
        effects.add(.setStreams(to: progress.map(\.peer)))
    }

    private mutating func drop(_ peers: [NodeID]) {
        progress.removeAll { peers.contains($0.peer) }
        membershipWork.departures.removeAll { peers.contains($0.peer) }
    }

    /// Whether this leader knows the incarnation of another member that the configuration does not bind yet. Its own
    /// incarnation is bound together with the others, because a lone member cannot be confused with another. Also true
    /// for members that an earlier release has bound without a history id.
    private func waitsForBinding(_ configuration: ClusterConfiguration, _ state: borrowing NodeState) -> Bool {
        if configuration.historyID == nil, configuration.members.contains(where: { $0.incarnation != nil }) {
            return true
        }
        return configuration.members.contains { member in
            member.incarnation == nil && member.id != state.me
                && position(of: member.id).map { progress[$0].facts.incarnation != nil } == true
        }
    }

    /// The configuration with the incarnations of all members that this leader knows: its own, and those of the peers
    /// it has reached.
    func bound(_ configuration: ClusterConfiguration, _ state: borrowing NodeState) -> ClusterConfiguration {
        guard configuration.members.contains(where: { $0.incarnation == nil }) else { return configuration }
        let (me, own) = (state.me, state.incarnation)
        return configuration.binding { id in
            id == me ? own : position(of: id).flatMap { progress[$0].facts.incarnation }
        }
    }
}
