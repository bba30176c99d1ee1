// Handles requests and replies of peers, and sends them entries and heartbeats.

extension LeaderRules {
    func position(of peer: NodeID) -> Int? { progress.firstIndex { $0.peer == peer } }

    mutating func answer(
        _ request: PeerRequest, _ path: any ReplyPath, _ state: inout NodeState, _ effects: inout Effects
    ) -> Transition {
        switch request {
        case .append, .heartbeat, .snapshot:
            effects.alarm(
                "term \(state.currentTerm): node \(request.sender) claims to lead this term, and so does this node. A term can have only one leader: check node \(request.sender)'s data directory and certificate"
            )
        case .vote(let request):
            _ = Voting.answer(request, path, &state, &effects)  // It has voted for itself in this term.
        case .timeoutNow:
            state.settings.reached(.timeoutNowIgnored)
        case .readIndex(let request):
            answer(request, path, &state, &effects)
        case .forward:
            break  // Already converted into a proposal by ForwardReceiver.
        }
        return .stay
    }

    mutating func note(
        _ reply: PeerReply, _ from: NodeID, _ state: borrowing NodeState, _ effects: inout Effects
    ) {
        guard let at = position(of: from) else { return }
        switch reply {
        case .append(let reply):
            guard reply.stream == progress[at].stream else {
                return state.settings.reached(.replyOfOldStream)
            }
            let isAwaited = progress[at].isAwaited(reply.sequence)
            if !isAwaited { state.settings.reached(.replyNotAnswer) }
            progress[at].recordContact(now: state.now)
            switch reply.outcome {
            case .accepted(let through):
                guard through <= state.log.last.index else {
                    effects.alarm("node \(from) acknowledged entry \(through); the log here ends at \(state.log.last)")
                    return
                }
                _ = progress[at].accepted(sequence: reply.sequence, through: through, now: state.now)
            case .conflict(let previous, let hint):
                let possibleMatch = state.log.terms.lastPossibleMatch(with: hint)
                if !isAwaited { state.settings.reached(.lateRefusal) }
                if possibleMatch.index.next < previous { state.settings.reached(.backUpOverTerms) }
                progress[at].refused(
                    sequence: reply.sequence, previous: previous, possibleMatch: possibleMatch.index, now: state.now)
            case .rejected:
                break  // For this term it cannot happen; for a later one TermGate has handled it.
            }
        case .heartbeat(let reply):
            guard reply.stream == progress[at].stream, reply.round <= reads.round else { return }
            progress[at].recordContact(now: state.now)
            progress[at].confirm(round: reply.round)
            let hasMoved = progress[at].zone != reply.zone
            let wasWitness = progress[at].isWitness
            progress[at].heartbeatAnswered(reply, now: state.now)
            // A witness applies no commands, so their version does not matter to it.
            if progress[at].isWitness != wasWitness { checkVersions(at, state, &effects) }
            if !reply.reached.isEmpty { survey.note(reply.reached, by: from) }
            if hasMoved, let configuration = state.membership.current { noteZones(configuration, state) }
            progress[at].note(mark: reply.mark)
            progress[at].note(isFull: reply.isFull)
            hasNewRound = true
            if let digest = reply.digest { compare(digest, of: from, &effects) }
        case .snapshot(let reply):
            guard reply.stream == progress[at].stream else { return }
            progress[at].recordContact(now: state.now)
            noteSnapshot(reply, at, state, &effects)
        case .readIndex, .forward:
            break  // A late answer from when this node was a follower.
        case .vote:
            state.settings.reached(.lateVoteReply)  // From the election that this node has won.
        }
    }

    /// Logs when a peer is lost, and then each new reason why it cannot be reached. It does not repeat the same reason
    /// for every attempt.
    mutating func streamEnded(
        _ at: Int, _ id: StreamID, _ reason: String, now: Instant, _ effects: inout Effects
    ) {
        if progress[at].stream == id {
            effects.warn("lost the connection to node \(progress[at].peer): \(reason)")
        } else if progress[at].stream == nil, progress[at].lastFailure != reason {
            effects.warn("node \(progress[at].peer) cannot be reached: \(reason)")
        } else {
            return
        }
        progress[at].streamEnded(reason)
        let carrier = progress[at].peer
        for other in progress.indices where progress[other].carrier == carrier && !progress[other].inflight.isEmpty {
            progress[other].lostCarrier(now: now)
        }
    }

    mutating func replicate(_ at: Int, _ state: borrowing NodeState, _ effects: inout Effects) {
        guard let stream = progress[at].stream, !progress[at].isIncompatible else { return }
        let last = progress[at].isWitness ? lastForWitness(state) : state.log.last.index
        let leavesOutCommands = progress[at].isRecordedWitness
        updateSnapshotTransfer(at, state, &effects)
        if progress[at].awaitsCarrier { return }
        while true {
            // Read single fields, because copying the whole struct (about thirty words) is slow.
            let (phase, nextIndex) = (progress[at].state, progress[at].nextIndex)
            if case .snapshot = phase { return }
            // A probe may be empty. Any other append must carry entries.
            guard phase == .probe || nextIndex <= last else { return }
            let previousIndex = nextIndex.previous
            guard let previousTerm = state.log.term(at: previousIndex) else {
                return sendSnapshot(at, stream, state, &effects)
            }
            guard var window = progress[at].window(state.settings) else { return state.settings.reached(.windowFull) }
            if state.settings.shouldInject(.shortAppend) { window = 1 }
            var request = AppendRequest(
                term: state.currentTerm, leader: state.me, stream: stream, sequence: progress[at].nextSequence,
                previous: LogID(term: previousTerm, index: previousIndex), leaderCommit: state.commitIndex, entries: [])
            request.isLongWay = state.settings.compressesForDistantMembers && progress[at].isFarAway
            if var entries = state.log.entries(from: nextIndex, through: last, maximumBytes: window) {
                if leavesOutCommands { entries = entries.map(\.withoutCommands) }
                if phase == .replicate || !state.settings.shouldInject(.emptyProbe) { request.entries = entries }
                if entries.isEmpty { state.settings.reached(.emptyProbe) }
                if !state.traces.isEmpty {
                    let traced = state.traces.entries(from: nextIndex, through: request.last.index)
                    request.traced = Array(traced.prefix(TracedEntries.maximumSentCount))
                }
                let bytes = request.byteCount
                if phase == .replicate, transfer == nil,
                    let pause = progress[at].pause(beforeSending: bytes, now: state.now)
                {
                    if case .until(let moment) = pause { nextAppend = earliest(nextAppend, moment) }
                    return
                }
                progress[at].sent(last: request.last.index, bytes: bytes, now: state.now)
                progress[at].told(committedThrough: min(state.commitIndex, request.last.index))
                if phase == .replicate, progress[at].distantZone != 0 {
                    request.passOn = neighbours(of: at, get: request, bytes: bytes, state)
                }
                effects.add(.append(progress[at].peer, stream, OutgoingAppend(request: request)))
            } else {
                // Entries can be read from disk only once they are durable there.
                let through = min(last, state.durableIndex)
                state.settings.reached(.readForPeer)
                progress[at].sent(last: nil, bytes: window, now: state.now)
                effects.add(
                    .append(
                        progress[at].peer, stream,
                        OutgoingAppend(
                            request: request, readThrough: through, isForWitness: leavesOutCommands)))
            }
            if phase == .probe { return }
        }
    }

    private func lastForWitness(_ state: borrowing NodeState) -> LogIndex {
        state.membership.current.map { DataCopies($0, progress, state).limit } ?? 0
    }

    /// Chooses the peers in the same distant zone that need the same entries, and counts those as sent.
    private mutating func neighbours(
        of carrier: Int, get request: AppendRequest, bytes: Int, _ state: borrowing NodeState
    ) -> [AppendRequest.Neighbour] {
        var neighbours: [AppendRequest.Neighbour] = []
        for at in progress.indices where at != carrier {
            guard
                progress[at].canGet(
                    request.previous.index.next, bytes: bytes, throughNeighbourOf: progress[carrier], state.settings,
                    now: state.now), let stream = progress[at].stream
            else { continue }
            neighbours.append(
                .init(node: progress[at].peer, stream: stream, sequence: progress[at].nextSequence))
            progress[at].sent(last: request.last.index, bytes: bytes, by: progress[carrier].peer, now: state.now)
        }
        return neighbours
    }

    /// Numbers the zones that are not this leader's own. A zone that a member has named counts before it is recorded, so
    /// that a new member in a distant zone can get its first snapshot from a neighbour.
    mutating func noteZones(_ configuration: ClusterConfiguration, _ state: borrowing NodeState) {
        let own = configuration.zone(of: state.me) ?? state.settings.zone
        let zones = progress.map { configuration.zone(of: $0.peer) ?? $0.zone }
        let distant = own == nil ? [] : Set(zones.compactMap(\.self)).subtracting([own ?? ""]).sorted()
        for at in progress.indices {
            // A witness that was removed still gets the entries up to its removal.
            if configuration.contains(progress[at].peer) {
                progress[at].isRecordedWitness = configuration.isWitness(progress[at].peer)
            }
            progress[at].distantZone = (distant.firstIndex { $0 == zones[at] } ?? -1) + 1
        }
    }

    mutating func broadcastHeartbeat(_ state: borrowing NodeState, _ effects: inout Effects) {
        for at in progress.indices { sendHeartbeat(at, state, &effects) }
    }

    mutating func sendHeartbeat(_ at: Int, _ state: borrowing NodeState, _ effects: inout Effects) {
        guard let stream = progress[at].stream else { return }
        progress[at].heartbeatSent(round: reads.round, now: state.now)
        var heartbeat = HeartbeatRequest(
            term: state.currentTerm, leader: state.me, stream: stream, round: reads.round,
            commit: min(progress[at].matchIndex, state.commitIndex), leaderCommit: state.commitIndex,
            freshMark: progress[at].fresh.mark, freshIndex: progress[at].fresh.index)
        heartbeat.asksWhoIsReached = survey.isOpen
        let helper = progress[at].peer
        if let helped = progress.first(where: { $0.helper == helper }), let stream = helped.stream,
            let least = helped.heldIndex
        {
            heartbeat.snapshotFor = .init(node: helped.peer, stream: stream, least: least)
        }
        progress[at].told(committedThrough: heartbeat.commit)
        effects.add(.heartbeat(progress[at].peer, stream, heartbeat))
    }

    /// Tells peers soon what is committed, if no append does so before. Their watches and their readers wait for that.
    mutating func tellCommitted(_ state: borrowing NodeState, _ effects: inout Effects) {
        nextNotice = nil
        for at in progress.indices {
            guard min(progress[at].matchIndex, state.commitIndex) > progress[at].toldIndex, !progress[at].isWitness
            else {
                progress[at].tellAt = nil
                continue
            }
            let due = progress[at].tellAt ?? state.now + Self.noticeDelay
            if due <= state.now {
                progress[at].tellAt = nil
                sendHeartbeat(at, state, &effects)
            } else {
                progress[at].tellAt = due
                nextNotice = earliest(nextNotice, due)
            }
        }
    }
}
