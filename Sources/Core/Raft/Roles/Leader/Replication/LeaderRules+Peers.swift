// Handles requests and replies of peers, and sends them entries and heartbeats.

extension LeaderRules {
    func position(of peer: NodeID) -> Int? { progress.indices.first { progress[$0].peer == peer } }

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
            keepHeartbeatsRegular(state)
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
            progress[at].contact.answered(now: state.now)
            switch reply.outcome {
            case .accepted(let through):
                guard through <= state.log.last.index else {
                    effects.alarm("node \(from) acknowledged entry \(through); the log here ends at \(state.log.last)")
                    return
                }
                _ = progress[at].accepted(sequence: reply.sequence, through: through, now: state.now)
                progress[at].notice.acknowledged(through: through, isWaived: reply.waivesNotice, now: state.now)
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
            progress[at].contact.answered(now: state.now)
            progress[at].marks.confirm(round: reply.round)
            let hasMoved = progress[at].facts.zone != reply.zone
            let wasWitness = progress[at].isWitness
            progress[at].heartbeatAnswered(reply, now: state.now)
            if state.settings.environment.share?.isNear(from) == true {
                progress[at].contact.roundTrip.noteNear(now: state.now)
            }
            // A witness applies no commands, so their version does not matter to it.
            if progress[at].isWitness != wasWitness { checkVersions(at, state, &effects) }
            if !reply.reached.isEmpty { survey.note(reply.reached, by: from) }
            if hasMoved, let configuration = state.membership.current { noteZones(configuration, state) }
            progress[at].marks.note(mark: reply.mark)
            progress[at].facts.isFull = reply.isFull
            progress[at].facts.isTrapped = reply.isTrapped
            progress[at].facts.neededState = reply.neededState
            progress[at].facts.state = reply.state
            progress[at].facts.isBacklogged = reply.isBacklogged
            progress[at].facts.pauseMilliseconds = reply.pauseMilliseconds
            progress[at].facts.capacity = reply.capacity
            progress[at].facts.declinesLeadership = reply.declinesLeadership
            progress[at].facts.failedLinkCount = Int(reply.failedLinkCount)
            progress[at].facts.writeTime = .milliseconds(reply.writeMilliseconds)
            progress[at].presence.noteWriteTime(
                .milliseconds(reply.writeMilliseconds), ofLeader: state.writeTime, now: state.now)
            noteApplied(reply, at, state)
            if let missing = reply.missingPeers {
                progress[at].facts.missingPeers = missing
                progress[at].facts.roundTrips = reply.roundTrips
            }
            hasNewRound = true
            if reply.state.difference != nil { forgetDigests(of: from) }
            if let digest = reply.digest { compare(digest, of: from, &effects) }
        case .snapshot(let reply):
            guard reply.stream == progress[at].stream else { return }
            progress[at].contact.answered(now: state.now)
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
        } else if progress[at].stream == nil, progress[at].contact.lastFailure != reason {
            effects.warn("node \(progress[at].peer) cannot be reached: \(reason)")
        } else {
            return
        }
        progress[at].streamEnded(reason)
        relayWasLost(progress[at].peer, now: now)
    }

    mutating func replicate(_ at: Int, _ state: borrowing NodeState, _ effects: inout Effects) {
        guard let stream = progress[at].stream, progress[at].witness.isKnown, !progress[at].facts.isIncompatible
        else { return }
        let last = progress[at].isWitness ? lastForWitness(state) : state.log.last.index
        let leavesOutCommands = progress[at].isWitness
        updateSnapshotTransfer(at, state, &effects)
        if progress[at].awaitsRelay { return }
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
            if phase == .replicate, progress[at].facts.isBacklogged {
                // An outvoted peer applies nothing until it gets a snapshot, for which this leader may have to commit first.
                guard let needed = progress[at].facts.neededState, needed > state.commitIndex else { return }
            }
            guard var window = progress[at].window(state.settings) else { return state.settings.reached(.windowFull) }
            if state.settings.shouldInject(.shortAppend) { window = 1 }
            var request = AppendRequest(
                term: state.currentTerm, leader: state.me, stream: stream, sequence: progress[at].nextSequence,
                previous: LogID(term: previousTerm, index: previousIndex), leaderCommit: state.commitIndex, entries: [])
            request.isLongWay = state.settings.compressesForDistantMembers && progress[at].contact.isLongWay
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
                progress[at].notice.told(committedThrough: min(state.commitIndex, request.last.index))
                if phase == .replicate, progress[at].relay.distantZone != 0 {
                    request.relayTargets = relay(request, through: at, bytes: bytes, state)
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

    /// Numbers the zones that are not this leader's own. A zone that a member has named counts before it is recorded, so
    /// that a new member in a distant zone can get its first snapshot from a relay.
    mutating func noteZones(_ configuration: ClusterConfiguration, _ state: borrowing NodeState) {
        let own = configuration.zoneID(of: state.me) ?? state.settings.zone.map(ZoneID.init)
        let zones = progress.map { configuration.zoneID(of: $0.peer) ?? $0.facts.zone.map(ZoneID.init) }
        let distant = own == nil ? [] : Set(zones.compactMap(\.self)).filter { $0 != own }.sorted()
        for at in progress.indices {
            // A witness that was removed still gets the entries up to its removal.
            if configuration.contains(progress[at].peer) {
                progress[at].witness.isRecorded = configuration.isWitness(progress[at].peer)
            }
            progress[at].relay.distantZone = (distant.firstIndex { $0 == zones[at] } ?? -1) + 1
        }
    }

    mutating func broadcastHeartbeat(_ state: borrowing NodeState, _ effects: inout Effects) {
        for at in progress.indices { sendHeartbeat(at, state, &effects) }
    }

    mutating func sendHeartbeat(
        _ at: Int, tellsStored: Bool = false, _ state: borrowing NodeState, _ effects: inout Effects
    ) {
        guard let stream = progress[at].stream else { return }
        if progress[at].contact.roundTrip.sent(round: reads.round, now: state.now), isLinkFilled(to: at, state) {
            progress[at].contact.roundTrip.noteQueued()
        }
        var heartbeat = HeartbeatRequest(
            term: state.currentTerm, leader: state.me, stream: stream, round: reads.round,
            commit: min(progress[at].matchIndex, state.commitIndex), leaderCommit: state.commitIndex,
            freshMark: progress[at].marks.fresh.mark, freshIndex: progress[at].marks.fresh.index)
        heartbeat.asksWhoIsReached = survey.isOpen
        if tellsStored {
            heartbeat.stored = state.storedIndexes.list
            heartbeat.missingLinks = missingLinks(state)
        }
        heartbeat.rests = rest?.firstRound != nil
        heartbeat.outvoted = losingDigest(of: progress[at].peer, state)
        heartbeat.snapshotFor = snapshotRecipient(of: progress[at].peer)
        progress[at].notice.told(committedThrough: min(progress[at].lastForNotice, state.commitIndex))
        effects.add(.heartbeat(progress[at].peer, stream, heartbeat))
    }

}
