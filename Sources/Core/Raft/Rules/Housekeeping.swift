/// Messages that all roles except the leader handle alike: results of the node's own disk and state machine, and calls
/// that only a leader can serve.
enum Housekeeping {
    /// Returns nil if the role must handle the message itself.
    static func handle(_ message: Message, _ state: inout NodeState, _ effects: inout Effects) -> Transition? {
        switch message {
        case .client(let request): serve(request, &state, &effects)
        case .admin(let request): administer(request, &state, &effects)
        case .peer(let event): receive(event, &state, &effects)
        case .local(let event): note(event, &state, &effects)
        }
    }

    private static func serve(
        _ request: Message.ClientRequest, _ state: inout NodeState, _ effects: inout Effects
    ) -> Transition? {
        switch request {
        case .propose(let proposal):
            forward(proposal, state, &effects)
        case .read(let call, .local):
            effects.add(.serveReads([call], at: 0))
        case .read(let call, .atLeast(let index)):
            state.awaitIndex(index, call, &effects)
        case .read(let call, .noOlderThan(let age)):
            guard let index = state.freshness.index(noOlderThan: age, now: state.now, state.settings) else {
                return nil
            }
            state.settings.reached(.staleReadServed)
            effects.add(.serveReads([call], at: index))
        case .read:
            return nil
        case .awaitCopies(_, let call):
            effects.add(.fail([call], state.notLeader()))
        }
        return .stay
    }

    private static func administer(
        _ request: Message.AdminRequest, _ state: inout NodeState, _ effects: inout Effects
    ) -> Transition? {
        switch request {
        case .initialize:
            return nil
        case .acceptState(let call):
            state.requestAcceptance(call, &effects)
        case .transfer(_, let call), .resumeWrites(let call):
            effects.add(.fail([call], state.notLeader()))
        case .changeMembership(let order):
            effects.add(.fail([order.call], state.notLeader()))
        case .pushSnapshot(_, let call):
            effects.add(.fail([call], state.notLeader()))
        case .triggerSnapshot(let call):
            Snapshotting.trigger(call, &state, &effects)
        case .stop(let call):
            state.isStopping = true
            if let call { state.stopRequests.append(call) }
            return .become(.stopped(nil))
        }
        return .stay
    }

    private static func receive(
        _ event: Message.PeerEvent, _ state: inout NodeState, _ effects: inout Effects
    ) -> Transition? {
        switch event {
        case .request(.readIndex(let request), let path):
            state.refuse(request, path, &effects)
        case .request, .reply(.readIndex, _), .found:
            return nil
        case .reply:
            break  // From an earlier time as leader or candidate.
        case .connectionBroke(let peer):
            if peer == state.leader { state.endRest() }
            return nil
        case .unreachable(let member, let address, let reason):
            state.unreachable.note(member, at: address, reason)
        case .foundElsewhere, .rejoining, .rejoinQuestion:
            break  // The leader changes the configuration.
        case .removed(let member):
            noteRemoval(by: member, &state, &effects)
        case .outgrown(let member):
            state.stopAsOutgrown(knownBy: member, &effects)
        }
        return .stay
    }

    private static func note(
        _ event: Message.LocalEvent, _ state: inout NodeState, _ effects: inout Effects
    ) -> Transition? {
        switch event {
        case .durable(let id):
            if state.finishWrites(through: id, &effects) { state.orderApply(&effects) }
        case .applied(let index):
            state.noteApplied(through: index)
            state.orderApply(&effects)
        case .digested(let digest):
            // A witness lacks the data, so its state differs from that of the others.
            if !state.settings.environment.isWitness { state.digests.note(digest) }
        case .seals(let event):
            state.note(event, &effects)
        case .writeFailed(let error), .applyFailed(let error):
            return .become(.stopped(error))
        case .logRoom(let shortage):
            state.noteLogRoom(shortage, &effects)
        case .stateRoom(let change):
            state.noteRoom(change, &effects)
        case .commitWaiters(let arePresent):
            state.hasCommitWaiters = arePresent
        case .paused(let duration):
            state.pauses.note(duration, now: state.now)
        case .wrote:
            break  // Only a leader follows the writes.
        case .streamStarted, .streamEnded, .appendRead:
            break  // From an earlier time as leader.
        case .snapshotBuilt, .snapshotFailed, .snapshotUnreadable, .logUnreadable, .snapshotInstalled:
            Snapshotting.handle(event, &state, &effects)
        case .campaign, .tick, .overslept, .snapshotPiece:
            return nil
        }
        return .stay
    }

    /// Forwards a proposal to the current leader. A proposal that another member has forwarded is refused instead.
    private static func forward(_ proposal: Proposal, _ state: borrowing NodeState, _ effects: inout Effects) {
        guard proposal.forward != nil, let leader = state.leaderHint, leader.id != state.me else {
            return effects.add(.fail([proposal.call], state.notLeader()))
        }
        // A leader that is cut off would leave the caller without a result. Nothing has happened yet, so the caller can ask
        // another node.
        if let contact = state.lastLeaderContact, !state.isResting,
            state.now - contact > state.timing.heartbeatInterval * 4
        {
            let error = RaftError(
                .notLeader, "node \(leader.id) leads, but has been silent for \(state.now - contact); try again soon")
            return effects.add(.fail([proposal.call], error))
        }
        effects.add(.forward(leader, proposal))
    }

    /// Records that this node was removed. The member that reports it knows the removal as committed. The report holds
    /// until a leader contacts this node again.
    static func noteRemoval(by member: NodeID, _ state: inout NodeState, _ effects: inout Effects) {
        guard state.removedBy == nil else { return }
        state.removedBy = member
        // On a host this is the end of every move, and the host removes the replica itself.
        guard state.settings.environment.share == nil else { return }
        effects.warn(
            "node \(member) reports that this node was removed from the cluster; it no longer starts elections. Stop it, or add it again with an empty data directory"
        )
    }

    static func refuseInitialize(_ call: PendingCompletion, _ state: borrowing NodeState, _ effects: inout Effects) {
        effects.add(
            .fail(
                [call],
                RaftError(
                    .alreadyInitialized,
                    "node \(state.me) already belongs to a cluster: its log ends at \(state.log.last), in term \(state.currentTerm). Change members through the leader instead"
                )))
    }
}
