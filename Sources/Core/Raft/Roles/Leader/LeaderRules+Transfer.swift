// Transfers leadership, and stops the leader. `Ranking` decides on the transfers that nobody has asked for.

extension LeaderRules {
    /// Whether a round of heartbeats may confirm reads. During a transfer they wait, and continue if it fails.
    var mayConfirmReads: Bool { transfer == nil }

    // MARK: Starting a transfer

    mutating func beginTransfer(
        to requestedTarget: NodeID?, _ call: PendingCompletion, _ state: borrowing NodeState, _ effects: inout Effects
    ) {
        let deadline = state.now + state.timing.electionTimeout.lowerBound
        attempt(TransferRequest(target: requestedTarget, deadline: deadline, call: call), state, &effects)
    }

    /// Called at the end of each step.
    mutating func resumeDeferredTransfer(_ state: borrowing NodeState, _ effects: inout Effects) {
        if let request = deferredTransfer.take() { attempt(request, state, &effects) }
    }

    private mutating func attempt(_ request: TransferRequest, _ state: borrowing NodeState, _ effects: inout Effects) {
        // A request that names no target gets the best voter that it could have named.
        let target = request.target ?? fittestSuccessor(state) { refusal(ofTransferTo: $0.peer, state) == nil }
        guard let refusal = refusal(ofTransferTo: target, state) else {
            if let target { pass(to: target, .asked, request.call, state, &effects) }
            return
        }
        let awaitsState =
            (refusal.code == .targetLags || refusal.code == .noSuccessor)
            && successors(state).contains { isRestoring($0, state) && request.target ?? $0.peer == $0.peer }
        if awaitsState, state.now < request.deadline {
            deferredTransfer = request
        } else {
            effects.add(.fail([request.call], refusal))
        }
    }

    mutating func pass(
        to target: NodeID, _ cause: LeadershipTransfer.Cause, _ call: PendingCompletion?, _ state: borrowing NodeState,
        _ effects: inout Effects
    ) {
        let limit = state.timing.electionTimeout.lowerBound
        transfer = LeadershipTransfer(target: target, cause: cause, deadline: state.now + limit, call: call)
        effects.info("term \(state.currentTerm): transferring leadership to node \(target)\(cause.reason)")
    }

    /// The reason why a requested transfer cannot start; nil if it can. Without a target, it cannot.
    private func refusal(ofTransferTo requestedTarget: NodeID?, _ state: borrowing NodeState) -> RaftError? {
        guard let configuration = state.membership.current, membershipWork.stepDownDeadline == nil else {
            return state.notLeader()
        }
        if requestedTarget == state.me {
            return RaftError(.alreadyLeader, "node \(state.me) leads term \(state.currentTerm) already")
        }
        if let transfer {
            return RaftError(
                .transferInProgress,
                "leadership is already being transferred to node \(transfer.target); try again when that has ended")
        }
        if deferredTransfer != nil {
            return RaftError(
                .transferInProgress, "another transfer waits for its target; try again when that has ended")
        }
        if configuration.isJoint {
            return RaftError(
                .changeInProgress,
                "the voters are changing from \(configuration.voterSets[0]) to \(configuration.voterSets[1]); transfer leadership when that is complete"
            )
        }
        guard let target = requestedTarget else {
            return RaftError(
                .noSuccessor,
                "no other voter can take over leadership: none that may lead answers, has caught up, reaches a majority and accepts commands; the status of node \(state.me) shows why"
            )
        }
        guard configuration.contains(target) else {
            return RaftError(
                .unknownNode, "node \(target) is not a member; members are \(configuration.members.map(\.id))")
        }
        guard configuration.isVoter(target) else {
            return RaftError(.notAVoter, "node \(target) is a learner; promote it first")
        }
        guard !configuration.isWitness(target), position(of: target).map({ progress[$0].isWitness }) != true else {
            return RaftError(.mayNotLead, "node \(target) is a witness: it has no data, so it never leads")
        }
        guard configuration.preference(of: target) != .never else {
            return RaftError(.mayNotLead, "node \(target) is marked never to lead; change its preference first")
        }
        guard let at = position(of: target) else { return nil }
        if state.logShortage == nil, progress[at].facts.isFull == true {
            return RaftError(
                .outOfSpace,
                "the disk of node \(target) is full, so it could not accept commands; make room there first")
        }
        if state.logShortage == nil, progress[at].facts.isTrapped {
            // Clients repeat a call with this code, and the wait or the hang may soon be over.
            return RaftError(
                .overloaded,
                "the program of node \(target) has trapped or hangs, so it could not accept commands; see `raft held list`"
            )
        }
        return unfitness(toLead: progress[at], state)
    }

    /// Why a voter cannot take over now. Every handover asks this, whatever its cause.
    private func unfitness(toLead peer: Progress, _ state: borrowing NodeState) -> RaftError? {
        if isOutvoted(peer.peer, state) {
            return RaftError(
                .mayNotLead,
                "the state of node \(peer.peer) differs; wait until it has a matching one. If it gets none, remove it, and add it again with an empty data directory"
            )
        }
        let silence = state.now - peer.contact.answeredAt
        // Without a failure the stream may simply not be open yet. The transfer will find out.
        if peer.stream == nil, let reason = peer.contact.lastFailure {
            return RaftError(.targetSilent, "node \(peer.peer) cannot be reached: \(reason)")
        }
        if silence >= state.timing.electionTimeout.lowerBound {
            return RaftError(
                .targetSilent, "node \(peer.peer) has not answered for \(silence); check whether it is running")
        }
        if isCutOff(peer, state) {
            let missing = missingPeers(of: peer, state) ?? []
            return RaftError(
                .mayNotLead,
                "node \(peer.peer) does not reach the members \(missing), so no majority could elect it; repair the network, or choose another voter"
            )
        }
        // What is unknown until the peer's first answers, the transfer will find out.
        guard let lag = servingLag(of: peer, state), lag != .unknown else { return nil }
        return RaftError(.targetLags, "node \(peer.peer) \(lag.reason(state.settings))")
    }

    // MARK: Choosing a successor

    /// The best of the wanted voters. For a leader that must go, even one that restores its state or should never lead is
    /// better than nobody: an election would only add its timeout to the pause.
    func fittestSuccessor(_ state: borrowing NodeState, where isWanted: (Progress) -> Bool = { _ in true }) -> NodeID? {
        let ranking = ranking(state, where: isWanted)
        return best(of: ranking.candidates, in: ranking)?.id
    }

    /// The voters that could take over, at once or when their state machines have caught up.
    func successors(_ state: borrowing NodeState) -> [Progress] {
        progress.filter { peer in
            guard peer.stream != nil, state.membership.current?.isVoter(peer.peer) == true, !peer.isWitness else {
                return false
            }
            return unfitness(toLead: peer, state).map { $0.code == .targetLags && isRestoring(peer, state) } ?? true
        }
    }

    // MARK: Completing a transfer

    /// Asks the target to start an election, once everything in the log was sent to it.
    ///
    /// The request follows the entries on the same link, so this leader need not wait until they are acknowledged. If the
    /// target lacks some of them all the same, it ignores the request, which is repeated.
    mutating func finishTransfer(_ state: borrowing NodeState, _ effects: inout Effects) {
        guard let current = transfer, !current.isSent, let at = position(of: current.target),
            progress[at].stream != nil, progress[at].hasBeenSent(through: state.log.last.index)
        else { return }
        // The target's first report may have come after the transfer began. A stopping leader has no time to wait for it.
        guard !progress[at].applied.isBehind || state.isStopping || current.cause == .accepted,
            !awaitsSeal(before: current.deadline, state, &effects)
        else { return }
        transfer?.isSent = true
        sendTimeoutNow(at, state, &effects)
    }

    mutating func sendTimeoutNow(_ at: Int, _ state: borrowing NodeState, _ effects: inout Effects) {
        guard let stream = progress[at].stream else { return }
        endLease(state)
        var request = TimeoutNowRequest(term: state.currentTerm, leader: state.me, lastLog: state.log.last)
        request.isRequested = transfer?.cause == .asked || transfer?.cause.criterion == .writes
        effects.add(.timeoutNow(progress[at].peer, stream, request))
    }

    /// Repeats the request to start an election, because it may have been lost. A duplicate is harmless: it belongs to
    /// an old term.
    mutating func repeatTimeoutNow(_ state: borrowing NodeState, _ effects: inout Effects) {
        reconsiderSuccessor(state)
        let target = if let transfer { transfer.isSent ? transfer.target : nil } else { membershipWork.successor }
        guard let target, let at = position(of: target) else { return }
        // The first request may have gone to a process that has ended since. The next one has yet to replay its log.
        let applied = progress[at].applied
        guard applied.hasReported && !applied.isBehind || transfer == nil || state.isStopping else { return }
        state.settings.reached(.timeoutNowRepeated)
        sendTimeoutNow(at, state, &effects)
    }

    // MARK: Ending a transfer

    mutating func fail(_ failed: LeadershipTransfer, _ state: inout NodeState, _ effects: inout Effects) {
        transfer = nil
        state.settings.reached(.transferFailed)
        state.settings.reached(.transferTimedOut)
        if failed.cause.criterion != nil { leadership.failedAt = state.now }
        let target = position(of: failed.target).map { progress[$0] }
        var shortfall = "is \(target?.lag(behind: state.log.last.index) ?? 0) entries behind"
        if let target, target.applied.isBehind, let lag = servingLag(of: target, state) {
            shortfall = lag.reason(state.settings)
        }
        let reason =
            failed.isSent
            ? "node \(failed.target) was asked to start an election but did not win in time"
            : "node \(failed.target) did not catch up in time; it \(shortfall)"
        effects.warn("term \(state.currentTerm): leadership transfer failed: \(reason); this node remains the leader")
        if let call = failed.call {
            effects.add(
                .fail([call], RaftError(.transferTimedOut, "\(reason); node \(state.me) remains the leader")))
        }
    }

    /// Ends the transfer when this node stops leading. It has succeeded if the target was asked to start an election
    /// and a later term has begun.
    mutating func endTransfer(_ state: borrowing NodeState, _ effects: inout Effects) {
        if let request = deferredTransfer.take() { effects.add(.fail([request.call], state.notLeader())) }
        guard let ended = transfer.take() else { return }
        if ended.isSent, state.currentTerm > leadership.term {
            state.settings.reached(.transferSucceeded)
            if ended.cause.criterion == .permission { state.settings.reached(.neverLeaderHandedOver) }
            if ended.cause == .outranked(.health, .full) { state.settings.reached(.fullLeaderHandedOver) }
            if ended.cause.criterion == .preference { state.settings.reached(.leadershipMovedToPreferred) }
            if let call = ended.call { effects.add(.succeed(call)) }
        } else if let call = ended.call {
            state.settings.reached(.transferFailed)
            let error = RaftError(
                .transferFailed,
                ended.isSent
                    ? "node \(state.me) lost its leadership after node \(ended.target) was asked to start an election; check which node leads"
                    : "leadership was lost before it could be transferred; check which node leads",
                outcome: ended.isSent ? .unknown : .nothingHappened)
            effects.add(.fail([call], error))
        }
    }

    /// Stops the node, after transferring leadership if another member can take it. Without a call the last reference
    /// to the node is gone. Nothing would keep it alive during a transfer, so it stops at once.
    mutating func stop(
        _ call: PendingCompletion?, _ state: inout NodeState, _ effects: inout Effects
    ) -> Transition {
        state.isStopping = true
        guard let call else { return .become(.stopped(nil)) }
        state.stopRequests.append(call)
        // A transfer that still waits for its target's state machine must not keep out a voter that can serve.
        if let waiting = transfer, !waiting.isSent, let at = position(of: waiting.target), progress[at].applied.isBehind
        {
            fail(waiting, &state, &effects)
        }
        if transfer == nil, let target = fittestSuccessor(state) {
            pass(to: target, .stopping, nil, state, &effects)
        }
        return transfer == nil ? .become(.stopped(nil)) : .stay
    }
}
