// Sends snapshots to peers that need purged entries, and at a caller's request.

/// A caller that asked to send peers a snapshot of everything applied at that time.
struct SnapshotPush: Sendable {
    let call: PendingSnapshot
    /// The peers that have not answered yet.
    var peers: [NodeID]
    /// The snapshot must end at this entry or later.
    let index: LogIndex
    /// Whether at least one peer has the snapshot.
    var isTaken = false
    /// The streams on which it was sent. A new stream does not receive the answer to an old one, so the snapshot is
    /// sent again.
    var sent: [(peer: NodeID, stream: StreamID)] = []
}

extension LeaderRules {
    /// The log after this entry is kept for peers that receive a snapshot, until they can continue from the newest one.
    var heldIndex: LogIndex? { progress.indices.compactMap { progress[$0].heldIndex }.min() }

    /// A peer that catches up from the log would otherwise need a snapshot after each purge. On a nearly full link, that
    /// transfer leaves it as far behind as before.
    func laggingIndex(_ state: borrowing NodeState) -> LogIndex? {
        let purged = state.log.purged.index
        guard state.snapshots.purgeable > purged, state.logShortage == nil else { return nil }
        // A peer that has not moved since the last snapshot is not waited for again.
        let least = state.snapshots.isPurgedInPart ? purged : purged.next
        var slowest: LogIndex?
        for peer in progress where peer.matchIndex >= least && peer.facts.isFull != true {
            guard peer.contact.hasAnswered(within: state.timing.electionTimeout.upperBound, now: state.now),
                state.log.bytes(after: peer.matchIndex, through: state.log.last.index)
                    <= state.settings.maximumHeldBytes
            else { continue }
            slowest = min(slowest ?? peer.matchIndex, peer.matchIndex)
        }
        return slowest
    }

    /// Whether a peer needs a snapshot, and this leader has failed to replace its unreadable one.
    func isStranded(_ peer: Progress, _ state: borrowing NodeState) -> Bool {
        guard state.snapshots.damaged != nil, state.snapshots.failures.count > 0, peer.stream != nil else {
            return false
        }
        if case .snapshot = peer.state { return true }
        return peer.nextIndex <= state.log.purged.index
    }

    /// Sends a snapshot because the peer's next entry was purged. If a newer one is being built, waits for that
    /// instead, except on a host: there a build can wait for minutes behind those of other groups.
    mutating func sendSnapshot(
        _ at: Int, _ stream: StreamID, _ state: borrowing NodeState, _ effects: inout Effects
    ) {
        let snapshots = state.snapshots
        guard let manifest = snapshots.newest, snapshots.damaged == nil else { return }
        guard snapshots.building == nil || state.settings.environment.share != nil else { return }
        guard !relaySnapshot(manifest, to: at, state, &effects) else { return }
        order(manifest, at, stream, state, &effects)
    }

    private mutating func order(
        _ manifest: SnapshotManifest, _ at: Int, _ stream: StreamID, _ state: borrowing NodeState,
        _ effects: inout Effects
    ) {
        // The peer waits for the next leader, unless an acceptance needs it for a commit.
        guard progress[at].isWitness || !isOutvoted(state.me, state) || sealing.acceptanceIndex != nil else { return }
        effects.info("node \(progress[at].peer) needs a snapshot: sending \(manifest)")
        progress[at].becomeSnapshot(manifest, now: state.now)
        let order = OutgoingSnapshot(
            term: state.currentTerm, leader: state.me, stream: stream,
            manifest: progress[at].isWitness ? manifest.withoutState : manifest,
            isLongWay: state.settings.compressesForDistantMembers && progress[at].contact.isLongWay)
        effects.add(.sendSnapshot(progress[at].peer, order))
    }

    mutating func noteSnapshot(
        _ reply: SnapshotReply, _ at: Int, _ state: borrowing NodeState, _ effects: inout Effects
    ) {
        let peer = progress[at].peer
        switch reply.outcome {
        case .received(let offset):
            progress[at].receivedPiece(now: state.now)
            progress[at].standIn?.receivedSnapshot(through: offset)
            progress[at].presence.received(reply.snapshot, through: offset, now: state.now)
        case .rejected:
            break  // The snapshot transfer continues by itself; TermGate has handled a later term.
        case .unable:
            effects.warn(
                "node \(peer) cannot accept snapshot \(reply.snapshot) at the moment; its own log explains why")
        case .installed(let through):
            guard through <= state.log.last.index else {
                effects.alarm(
                    "node \(peer) claims to hold entry \(through); the log here ends at \(state.log.last)")
                return
            }
            if case .snapshot(reply.snapshot) = progress[at].state {
                effects.info("node \(peer) has everything through \(through); continuing with the log")
            }
            progress[at].installed(through: through, now: state.now)
            finishPushes(peer, reply.snapshot, state, &effects)
        }
    }

    /// Ends snapshot transfers that are complete, and restarts those that failed because of a damaged file.
    mutating func updateSnapshotTransfer(_ at: Int, _ state: borrowing NodeState, _ effects: inout Effects) {
        guard progress[at].heldIndex != nil || progress[at].hasSnapshotStream, let newest = state.snapshots.newest
        else { return }
        if case .snapshot(let id) = progress[at].state {
            if let stream = progress[at].stream, id != newest.id, state.snapshots.damaged == nil,
                state.snapshots.unreadable.contains(id)
            {
                order(newest, at, stream, state, &effects)
            }
            return
        }
        if progress[at].hasSnapshotStream, progress[at].state == .replicate || progress[at].matchIndex > 0 {
            progress[at].endSnapshotStream()
            effects.add(.endSnapshot(progress[at].peer))
        }
        progress[at].release(beyond: newest.last.index)
    }

    // MARK: Snapshots requested by callers

    mutating func push(
        to peer: NodeID?, _ call: PendingSnapshot, _ state: inout NodeState, _ effects: inout Effects
    ) {
        func refuse(_ reason: String) {
            effects.add(.fail([call], RaftError(.snapshotFailed, "no snapshot is sent: \(reason)")))
        }
        guard state.snapshots.isEnabled else {
            return refuse(
                "this node builds none, because its state machine does not support them or it has no snapshot store")
        }
        guard state.applyOrdered > 0 else { return refuse("this node has not applied anything yet") }
        guard !isOutvoted(state.me, state) else {
            return refuse("the state of node \(state.me) differs")
        }
        let peers = peer.map { [$0] } ?? progress.map(\.peer)
        guard !peers.isEmpty else { return refuse("node \(state.me) is the only member") }
        for peer in peers {
            guard position(of: peer) != nil else { return refuse("node \(peer) is not another member") }
        }
        // A repair must not wait for more entries: the next one may have trapped, and is passed over only with that member.
        let needed = peer.flatMap { position(of: $0) }.flatMap { progress[$0].facts.neededState }
        let index = min(needed.map { max($0, state.lastApplied) } ?? state.applyOrdered, state.applyOrdered)
        pushes.append(SnapshotPush(call: call, peers: peers, index: index))
        // The build needs no caller of its own: those who wait for the transfer are told if it fails.
        state.snapshots.request(PendingSnapshot { _ in }, through: index)
    }

    /// Asks again for the snapshot of a push, once it can be built. All requests fail together if one of them needs an entry
    /// before which the state machine waits. Called once per heartbeat.
    func renewRequestOfPushes(_ state: inout NodeState) {
        guard state.snapshots.building == nil, !state.snapshots.isWanted else { return }
        let built = state.snapshots.newest?.last.index ?? 0
        let applied = state.lastApplied
        guard pushes.contains(where: { $0.index > built && $0.index <= applied }) else { return }
        state.snapshots.request(PendingSnapshot { _ in }, through: applied)
    }

    mutating func continuePushes(_ state: borrowing NodeState, _ effects: inout Effects) {
        guard !pushes.isEmpty else { return }
        pushes.removeAll { $0.call.isSettled }
        dropDeparted(state, &effects)
        // Those who wait are told when this leader has handed over.
        guard !isOutvoted(state.me, state) else { return }
        guard let newest = state.snapshots.newest, state.snapshots.damaged == nil else { return }
        for push in pushes.indices where newest.last.index >= pushes[push].index {
            for peer in pushes[push].peers {
                guard let at = position(of: peer), let stream = progress[at].stream, !progress[at].facts.isIncompatible,
                    progress[at].witness.isKnown, !pushes[push].sent.contains(where: { $0 == (peer, stream) })
                else { continue }
                pushes[push].sent.removeAll { $0.peer == peer }
                pushes[push].sent.append((peer, stream))
                order(newest, at, stream, state, &effects)
            }
        }
    }

    /// Stops waiting for peers that are no longer members.
    private mutating func dropDeparted(_ state: borrowing NodeState, _ effects: inout Effects) {
        for push in pushes.indices {
            guard let gone = pushes[push].peers.first(where: { position(of: $0) == nil }) else { continue }
            let here = pushes[push].peers.filter { position(of: $0) != nil }
            pushes[push].peers = here
            guard here.isEmpty else { continue }
            if pushes[push].isTaken, let newest = state.snapshots.newest {
                effects.add(.succeedSnapshot([pushes[push].call], newest))
            } else {
                let error = RaftError(.snapshotFailed, "node \(gone) was removed before it had the snapshot")
                effects.add(.fail([pushes[push].call], error))
            }
        }
        pushes.removeAll { $0.peers.isEmpty }
    }

    private mutating func finishPushes(
        _ peer: NodeID, _ id: SnapshotID, _ state: borrowing NodeState, _ effects: inout Effects
    ) {
        guard let newest = state.snapshots.newest else { return }
        for push in pushes.indices where pushes[push].sent.contains(where: { $0.peer == peer }) {
            pushes[push].peers.removeAll { $0 == peer }
            pushes[push].isTaken = true
            if pushes[push].peers.isEmpty { effects.add(.succeedSnapshot([pushes[push].call], newest)) }
        }
        pushes.removeAll { $0.peers.isEmpty }
    }

    /// Fails the calls that waited for a snapshot that could not be built.
    mutating func failPushes(awaiting error: RaftError, _ state: borrowing NodeState, _ effects: inout Effects) {
        let built = state.snapshots.newest?.last.index ?? 0
        let calls: [PendingCall] = pushes.filter { $0.index > built }.map(\.call)
        pushes.removeAll { $0.index > built }
        if !calls.isEmpty { effects.add(.fail(calls, error)) }
    }

    mutating func failPushes(_ state: borrowing NodeState, _ effects: inout Effects) {
        let calls: [PendingCall] = pushes.map(\.call)
        pushes = []
        if !calls.isEmpty { effects.add(.fail(calls, state.notLeader())) }
    }
}
