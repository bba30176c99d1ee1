// An idle group on a host rests: its leader sends no heartbeats, and its followers have no election timer.
//
// Why it is safe: no read and no commit relies on it. Both need fresh answers from a quorum, and a group with leases does
// not rest.
//
// Why it makes progress: a follower rests only while its leader's link is open and its leader's host answers. A leader that
// steps down or stops closes its links. A leader wakes for every call, and when a peer's link or host fails; it then needs a
// quorum as usual.

/// How near a leader is to resting.
struct Rest: Sendable {
    static let idleRoundCount = 2

    /// The rounds of heartbeats since anything else has happened.
    var idleCount = 0
    /// The round since which heartbeats tell the peers to rest.
    var firstRound: UInt64?
}

extension LeaderRules {
    func endsRest(_ message: Message) -> Bool {
        switch message {
        case .admin(.triggerSnapshot), .peer(.reply(.heartbeat, _)), .peer(.unreachable):
            false
        case .local(.tick), .local(.durable), .local(.applied), .local(.digested), .local(.snapshotBuilt),
            .local(.commitWaiters), .local(.seals(.standing)), .local(.stateRoom(.price)):
            false
        // Attempts to reach a member that is down.
        case .local(.streamEnded(let peer, let id, _)): position(of: peer).map { progress[$0].stream == id } ?? false
        default: true
        }
    }

    mutating func wake(_ state: inout NodeState) {
        defer { rest = Rest() }
        guard state.isResting else { return }
        state.restTerm = nil
        nextHeartbeat = state.now + state.timing.heartbeatInterval
        // Their hosts have answered for them.
        for at in progress.indices where hasAgreedToRest(progress[at]) {
            progress[at].contact.answered(now: state.now)
            progress[at].presence.restart(now: state.now)
        }
    }

    /// Called once per heartbeat, before it is sent.
    mutating func countIdleRound(_ state: borrowing NodeState) {
        guard var counted = rest, isIdle(state) else {
            rest = Rest()
            return
        }
        counted.idleCount += 1
        if counted.idleCount >= Rest.idleRoundCount, counted.firstRound == nil { counted.firstRound = reads.round }
        rest = counted
    }

    /// Rests once a quorum and every peer that can be reached have stopped their timers.
    mutating func restIfAgreed(_ state: inout NodeState) {
        guard rest?.firstRound != nil else { return }
        guard isIdle(state) else { return wake(&state) }
        guard !state.isResting, progress.allSatisfy({ hasAgreedToRest($0) || isAway($0, state) }),
            isQuorum(state, where: hasAgreedToRest)
        else { return }
        // No report comes during the rest, so the last one must show that nothing is left to apply.
        let last = state.log.last.index
        guard progress.allSatisfy({ $0.applied.hasApplied(through: last) || isAway($0, state) }) else { return }
        state.restTerm = state.currentTerm
    }

    private func hasAgreedToRest(_ peer: Progress) -> Bool {
        peer.stream != nil && rest?.firstRound.map { peer.marks.confirmedRound >= $0 } == true
    }

    /// When it is back, its new stream or its late answers wake this leader.
    private func isAway(_ peer: Progress, _ state: borrowing NodeState) -> Bool {
        if hasAgreedToRest(peer) { return false }
        return peer.stream == nil || state.now - peer.contact.answeredAt >= state.timing.electionTimeout.lowerBound
    }

    /// Whether there is nothing that a later heartbeat would do.
    private func isIdle(_ state: borrowing NodeState) -> Bool {
        guard state.repair == nil, state.seals.stop == nil, !hasUnsealedAnswers(state), !owesShapes(state),
            admission.held.isEmpty, overload(state) == nil,
            progress.allSatisfy({ $0.facts.neededState == nil })
        else { return false }
        // Heartbeats carry the verdict, and bring the digests that it needs.
        let differing = verdicts(about: state.me)?.differing ?? []
        if progress.contains(where: { differing.contains($0.peer) && !isAway($0, state) }) || differing == [state.me] {
            return false
        }
        let last = state.log.last.index
        guard let configuration = state.membership.current, state.commitIndex == last, state.durableIndex == last,
            !configuration.isJoint, state.membership.leaseWindow == nil, state.logShortage == nil, !state.isStopping,
            transfer == nil, reads.isEmpty, copies.isEmpty, pushes.isEmpty, state.preference != .never,
            membershipWork.isIdle, membershipWork.confirmations.isEmpty, membershipWork.catchUps.isEmpty,
            membershipWork.departures.isEmpty, !awaitsOtherHosts(configuration, state)
        else { return false }
        return progress.allSatisfy { peer in
            if isAway(peer, state) { return true }
            let isAwaited =
                configuration.member(peer.peer)?.isPromotedWhenReady == true
                || (peer.facts.zone != nil && configuration.zone(of: peer.peer) != nil)
                || (configuration.preference(of: peer.peer) == .preferred && state.preference != .preferred
                    && state.settings.environment.share?.avoids(peer.peer) != true)
            return peer.matchIndex == last && !peer.needsNotice(ofCommit: last) && !peer.applied.isBehind && !isAwaited
        }
    }
}
