/// How followers and learners handle requests from their leader.
enum Following {
    /// Records the leader of this term and the time of contact. Returns false if the term already has another leader.
    ///
    /// - Parameter relay: The relay that has passed the message on. It can do so long after the leader has died, so
    ///   such a message is no contact with the leader.
    private static func follow(
        _ leader: NodeID, through relay: NodeID? = nil, _ state: inout NodeState, _ effects: inout Effects
    ) -> Bool {
        guard state.contradictedCommit == nil else { return false }
        if let known = state.leader, known != leader {
            effects.alarm(
                "term \(state.currentTerm): node \(leader) claims to lead, but node \(known) leads this term. A term can have only one leader: check node \(leader)'s data directory and certificate"
            )
            return false
        }
        if state.leader == nil { effects.info("term \(state.currentTerm): node \(leader) leads") }
        (state.leader, state.lastLeader) = (leader, leader)
        state.restTerm = nil
        state.survey.end()
        guard relay == nil else { return true }
        state.lastLeaderContact = state.now
        state.removedBy = nil
        state.standsBack = false
        state.restorePace()
        if state.electionTimer.deadline != nil { state.resetElectionTimer() }
        return true
    }

    static func append(
        _ request: AppendRequest, _ path: any ReplyPath, _ state: inout NodeState, _ effects: inout Effects
    ) -> Transition {
        guard follow(request.leader, through: request.relay, &state, &effects) else { return .stay }
        if !request.relayTargets.isEmpty { state.settings.reached(.entriesPassedOn) }
        for receiver in request.relayTargets {
            var copy = request
            (copy.stream, copy.sequence) = (receiver.stream, receiver.sequence)
            (copy.relayTargets, copy.relay) = ([], state.me)
            effects.add(.relay(copy, to: receiver.node))
        }
        // The leader does not hear what a relay hears.
        let path = request.relay == nil ? path : state.pathToLeader(request.stream) ?? path
        let waivesNotice = state.mayWaiveNotice(of: request, path)
        func reply(_ outcome: AppendReply.Outcome, in term: Term) -> AddressedReply {
            var reply = AppendReply(term: term, stream: request.stream, sequence: request.sequence, outcome: outcome)
            if case .accepted = outcome { reply.waivesNotice = waivesNotice }
            return AddressedReply(path: path, reply: .append(reply))
        }
        let term = state.currentTerm
        if request.previous.index < state.commitIndex { state.settings.reached(.previousBelowCommit) }
        let matching = LogMatching.match(request, against: state.log, commitIndex: state.commitIndex)
        if request.previous != state.log.last, !matching.isMalformed, let entry = contradiction(in: request, state) {
            if state.isLossProven(at: entry.index, by: request) { state.stopForContradiction(of: entry, &effects) }
            return .stay
        }
        switch matching {
        case .malformed(let fault):
            effects.alarm("append of node \(request.leader) in term \(request.term) ignored: \(fault)")
            return .stay
        case .conflict(let hint):
            state.answer(path, reply(.conflict(previous: request.previous.index, hint: hint), in: term).reply, &effects)
            return .stay
        case .nothingNew:
            // The request may cover entries that are still being written, so the reply waits for the latest write.
            let answer = reply(.accepted(through: request.last.index), in: term)
            let isDurable = state.isTermDurable && request.last.index <= state.durableIndex
            if !request.entries.isEmpty { state.settings.reached(.appendRepeated) }
            if !isDurable { state.settings.reached(.replyHeld) }
            effects.add(isDurable ? .reply(answer) : .replyAfterWrites(answer))
        case .extend(let keep, let batches):
            guard keep.index >= state.commitIndex else {
                effects.alarm(
                    "append of node \(request.leader) in term \(request.term) ignored: it would remove the entries after \(keep), but they are committed through \(state.commitIndex)"
                )
                return .stay
            }
            if keep.index < state.log.last.index {
                state.settings.reached(
                    state.log.term(at: keep.index.next) == state.log.last.term ? .cutOneTerm : .cutManyTerms)
            }
            var configurations: [(LogID, ClusterConfiguration)] = []
            for entry in batches.contains(where: \.mayHoldConfigurations) ? batches.flatMap(\.configurations) : [] {
                guard let configuration = try? ClusterConfiguration(decoding: entry.payload) else {
                    effects.alarm(
                        "append of node \(request.leader) ignored: configuration entry \(entry.id) cannot be decoded; that node may run a newer version"
                    )
                    return .stay
                }
                if let reason = state.incompatibility(with: configuration) {
                    effects.alarm("append of node \(request.leader) ignored at entry \(entry.id): this node \(reason)")
                    return .stay
                }
                configurations.append((entry.id, configuration))
            }
            let answer = reply(.accepted(through: request.last.index), in: term)
            state.noteJoining(&effects)
            state.write(keeping: keep, batches, configurations: configurations, &effects, replies: [answer])
            if !request.traced.isEmpty { state.trace(request.traced, after: keep.index) }
            // The next heartbeat may come only after the new interval, which can be longer than the old election timeout.
            if !configurations.isEmpty, state.electionTimer.deadline != nil { state.resetElectionTimer() }
        }
        state.commit(through: min(request.leaderCommit, request.last.index))
        state.commitAnnounced()
        state.orderApply(&effects)
        if waivesNotice { state.waiver = NoticeWaiver(request, path) }
        return .stay
    }

    /// The last entry that the request names within the commit index, if that is not the committed one. If it is, so are all
    /// before it (Log Matching property).
    private static func contradiction(in request: AppendRequest, _ state: borrowing NodeState) -> LogID? {
        let commitIndex = state.knownCommit
        var entry = request.previous
        if let batch = request.entries.last(where: { $0.firstIndex <= commitIndex }) {
            entry = batch[Int(min(commitIndex, batch.lastIndex).distance(above: batch.firstIndex))].id
        }
        return state.contradicts(entry) ? entry : nil
    }

    /// Handles one piece of a snapshot (Raft, Figure 13).
    static func snapshot(
        _ request: SnapshotRequest, _ path: any ReplyPath, _ state: inout NodeState, _ effects: inout Effects
    ) -> Transition {
        guard follow(request.leader, through: request.relay, &state, &effects) else { return .stay }
        let manifest = request.manifest
        let (offset, end) = (request.offset, request.end)
        guard manifest.last.term <= request.term, manifest.configurationID.index <= manifest.last.index,
            offset <= end, end <= manifest.byteCount, offset < end || manifest.byteCount == 0
        else {
            effects.alarm(
                "\(manifest) of node \(request.leader) in term \(request.term) refused: its last entry is newer than the leader's term, its configuration is newer than its last entry, or bytes \(offset) to \(end) are not part of it; check that node's data directory"
            )
            return .stay
        }
        if state.contradicts(manifest) {
            state.stopForContradiction(of: manifest.last, &effects)
            return .stay
        }
        if !state.isRepaired(by: manifest), commitIfHeld(manifest, &state, &effects) {
            if state.snapshots.receiver.id == manifest.id {
                state.snapshots.receiver.end(manifest.id)
                effects.add(.endReceipt(manifest.id))
            }
            answerPosition(
                manifest.id, request.stream, path, isRelayed: request.relay != nil, &state, &effects)
            return .stay
        }
        guard state.snapshots.isEnabled else {
            effects.alarm(
                "\(manifest) of node \(request.leader) refused: this node's state machine does not support snapshots, or the node has no snapshot store"
            )
            answer(.unable, manifest.id, request.stream, path, &state, &effects)
            return .stay
        }
        if let reason = state.incompatibility(with: manifest.configuration) {
            effects.alarm("\(manifest) of node \(request.leader) refused: this node \(reason)")
            answer(.unable, manifest.id, request.stream, path, &state, &effects)
            return .stay
        }
        guard manifest.byteCount <= UInt64(clamping: state.settings.maximumSnapshotBytes) else {
            effects.alarm(
                "\(manifest) of node \(request.leader) refused: this node accepts at most \(state.settings.maximumSnapshotBytes) bytes (maximumSnapshotBytes); raise the limit and restart the node, or reduce the size of the state"
            )
            answer(.unable, manifest.id, request.stream, path, &state, &effects)
            return .stay
        }
        guard request.isIntact else {
            effects.warn("\(manifest): bytes \(offset) to \(end) do not match their checksum and are requested again")
            answer(.received(through: offset), manifest.id, request.stream, path, &state, &effects)
            return .stay
        }
        switch state.snapshots.receiver.take(request) {
        case .write(let begins):
            if begins { effects.info("receiving \(manifest) from node \(request.leader)") }
            // Record first that this node has joined. That must be durable before the snapshot is, because a restart
            // continues from any snapshot that it finds.
            state.noteJoining(&effects)
            effects.add(.receiveSnapshot(SnapshotPiece(request: request, begins: begins, path: path)))
        case .ask(let offset):
            answer(.received(through: offset), manifest.id, request.stream, path, &state, &effects)
        case .drop:
            break
        }
        return .stay
    }

    /// Answers the leader once a piece was stored or has failed. After the last piece, installs the snapshot. The reply
    /// is created here because it contains the current term.
    static func pieceStored(
        _ piece: SnapshotPieceResult, _ state: inout NodeState, _ effects: inout Effects
    ) -> Transition {
        let manifest = piece.manifest
        switch piece.outcome {
        case .written(let offset):
            answer(.received(through: offset), manifest.id, piece.stream, piece.path, &state, &effects)
            if piece.isRelayed, let path = state.pathToLeader(piece.stream),
                state.snapshots.receiver.isReportDue(now: state.now)
            {
                answer(.received(through: offset), manifest.id, piece.stream, path, &state, &effects)
            }
        case .failed(let error):
            state.snapshots.receiver.end(manifest.id)
            effects.warn("\(manifest) could not be received: \(error.message)")
            answer(.unable, manifest.id, piece.stream, piece.path, &state, &effects)
        case .durable:
            state.snapshots.receiver.end(manifest.id)
            if state.contradicts(manifest) { state.stopForContradiction(of: manifest.last, &effects) }
            if state.contradictedCommit != nil {
                effects.add(.discardSnapshot(manifest.id))
            } else if commitIfHeld(manifest, &state, &effects) {
                if state.isRepaired(by: manifest) {
                    state.replaceState(with: manifest, &effects)
                } else {
                    // The log has caught up with the snapshot meanwhile.
                    state.record(manifest)
                }
                answerPosition(
                    manifest.id, piece.stream, piece.path, isRelayed: piece.isRelayed, &state, &effects)
            } else {
                effects.info("installing \(manifest); the log ended at \(state.log.last)")
                let reply = SnapshotReply(
                    term: state.currentTerm, stream: piece.stream, snapshot: manifest.id,
                    outcome: .installed(through: manifest.last.index))
                let paths =
                    [piece.path] + (piece.isRelayed ? [state.pathToLeader(piece.stream)].compactMap(\.self) : [])
                state.install(
                    manifest, &effects, replies: paths.map { AddressedReply(path: $0, reply: .snapshot(reply)) })
            }
        }
        return .stay
    }

    /// Returns whether the log already holds everything in the snapshot. If it does, commits that and orders it to be
    /// applied, because a leader's snapshot contains only committed entries.
    private static func commitIfHeld(
        _ manifest: SnapshotManifest, _ state: inout NodeState, _ effects: inout Effects
    ) -> Bool {
        let last = manifest.last
        if last.index <= state.commitIndex { return true }
        guard state.log.term(at: last.index) == last.term else { return false }
        state.commit(through: last.index)
        state.orderApply(&effects)
        return true
    }

    private static func answer(
        _ outcome: SnapshotReply.Outcome, _ id: SnapshotID, _ stream: StreamID, _ path: any ReplyPath,
        _ state: inout NodeState, _ effects: inout Effects
    ) {
        let reply = SnapshotReply(term: state.currentTerm, stream: stream, snapshot: id, outcome: outcome)
        state.answer(path, .snapshot(reply), &effects)
    }

    /// Reports the commit index once it is durable, so that the leader can continue with the log from there.
    private static func answerPosition(
        _ id: SnapshotID, _ stream: StreamID, _ path: any ReplyPath, isRelayed: Bool, _ state: inout NodeState,
        _ effects: inout Effects
    ) {
        let index = state.commitIndex
        let reply = SnapshotReply(
            term: state.currentTerm, stream: stream, snapshot: id, outcome: .installed(through: index))
        for path in [path, isRelayed ? state.pathToLeader(stream) : nil].compactMap(\.self) {
            let answer = AddressedReply(path: path, reply: .snapshot(reply))
            effects.add(state.isTermDurable && index <= state.durableIndex ? .reply(answer) : .replyAfterWrites(answer))
        }
    }

    static func heartbeat(
        _ request: HeartbeatRequest, _ path: any ReplyPath, _ state: inout NodeState, _ effects: inout Effects
    ) -> Transition {
        guard follow(request.leader, &state, &effects) else { return .stay }
        // The leader caps this index at what this follower has acknowledged on the stream, so the two logs agree up to
        // there.
        if request.commit > state.commitIndex { state.settings.reached(.commitByHeartbeat) }
        state.commit(through: request.commit)
        state.learnCommit(through: request.leaderCommit)
        state.orderApply(&effects)
        if !request.stored.isEmpty, let loss = state.learn(request.stored, from: request.leader) {
            return .become(.stopped(loss))
        }
        if path.isReusable { state.leaderPath = (request.stream, path) }
        if request.rests, state.settings.environment.share != nil { state.restTerm = state.currentTerm }
        state.floor?.leaderCommit = request.leaderCommit
        if let digest = request.outvoted { state.noteOutvoted(digest, &effects) }
        relaySnapshot(request, &state, &effects)
        state.freshness.heard(request.freshMark, index: request.freshIndex)
        state.compareState(&effects)
        var reply = HeartbeatReply(
            term: state.currentTerm, stream: request.stream, round: request.round, isRejected: false,
            mark: state.freshness.mark(now: state.now, spacing: state.markSpacing), isFull: state.room.ofDisk != nil,
            digest: state.comparableDigest,
            zone: state.namedZone,
            acceptsRelayed: path.isReusable)
        reply.hasChangedZone = state.zoneSetting == .changed
        reply.isWitness = state.settings.environment.isWitness
        reply.isTrapped = state.room.trap != nil
        reply.neededState = state.neededState
        reply.state = state.stateReport
        reply.lastApplied = state.lastApplied
        reply.pauseMilliseconds = state.pauses.longestMilliseconds(now: state.now)
        if let budget = state.stateBudget {
            (reply.isBacklogged, reply.capacity) = (state.isBacklogged, state.isVoter ? 0 : budget.capacity)
        }
        reply.declinesLeadership = state.isOnProbation
        if reply.declinesLeadership { reply.failedLinkCount = state.failedLinkCount }
        reply.writeMilliseconds = UInt16(min(state.writeTime, .seconds(60)) / .milliseconds(1))
        if state.settings.environment.share == nil, state.isVoter {
            var watch = state.linkWatch
            watch.heard(request, state, &effects)
            if request.missingLinks != nil {
                reply.missingPeers = watch.links?.missing
                reply.roundTrips = watch.roundTrips
            }
            state.linkWatch = watch
        }
        if request.asksWhoIsReached, state.isVoter {
            var probe = state.reach
            probe.ask(state, &effects)
            reply.reached = probe.reached(state)
            state.reach = probe
        }
        state.answer(path, .heartbeat(reply), &effects)
        return .stay
    }

    /// Sends this node's own snapshot to a member of its zone that needs one, because the leader is far away from both.
    private static func relaySnapshot(_ request: HeartbeatRequest, _ state: inout NodeState, _ effects: inout Effects) {
        guard request.snapshotFor != state.snapshotRecipient else { return }
        state.stopRelayingSnapshot(&effects)
        guard let recipient = request.snapshotFor, state.snapshots.isEnabled, state.repair == nil else { return }
        guard let newest = state.snapshots.newest, state.snapshots.damaged == nil,
            newest.last.index >= recipient.least
        else {
            if !state.snapshots.isWanted, state.snapshots.building == nil {
                state.snapshots.request(PendingSnapshot { _ in }, through: max(recipient.least, state.applyOrdered))
            }
            return
        }
        state.snapshotRecipient = recipient
        state.settings.reached(.snapshotSentForLeader)
        effects.info("node \(recipient.node) needs a snapshot: sending \(newest) for node \(request.leader)")
        effects.add(
            .sendSnapshot(
                recipient.node,
                OutgoingSnapshot(
                    term: request.term, leader: request.leader, stream: recipient.stream, manifest: newest,
                    relay: state.me)))
    }
}
