// Relays: what several members of a distant zone need crosses the long way once. The leader sends entries to one of them,
// the relay, which passes them on within its zone (``EntryRelay``). A relay also sends its own snapshot to a member that
// needs one.
//
// Why it is safe: a relay only transports. The receiver checks the term and the previous entry as for any append, and
// answers the leader itself. The leader counts nothing before that answer. A relayed message does not restart the receiver's
// election timer, because it may arrive long after the leader has died. A relayed snapshot holds only committed entries.
//
// Why it makes progress: when a relay fails or is slow, the leader sends directly for a while.

/// How a peer is reached through other members of its zone.
struct Relay: Sendable {
    /// Which distant zone the peer is in, as a number above 0; 0 if it is near, or if zones are not known.
    var distantZone = 0
    /// Whether the peer has said that it can take part.
    var isAble = false
    /// The relay that passes entries on to the peer, while some of them are unanswered.
    var entrySender: NodeID?
    /// The relay that sends its snapshot to the peer.
    var snapshotSender: NodeID?
    /// After a relay has failed, the leader sends directly until this moment.
    fileprivate var pausedUntil: Instant = .zero

    /// Below this, what a relay saves is less than what it costs.
    fileprivate static let minimumBytes = 1 << 10

    /// Whether a relay may be the reason why the peer stores nothing: one is sending a snapshot, or has just failed.
    func mayBeAtFault(now: Instant) -> Bool { snapshotSender != nil || now < pausedUntil }
}

extension Progress {
    /// Whether entries are under way to the peer through a relay. Nothing may be sent past them: an append that arrives
    /// before them would be refused.
    var awaitsRelay: Bool { relay.entrySender != nil && !inflight.isEmpty }

    /// What a relay was to send is lost. It is sent again, and more directly for a while.
    mutating func lostRelay(now: Instant) {
        relay.pausedUntil = now + .seconds(10)
        relay.snapshotSender = nil
        becomeProbe(now: now)
    }

    /// Gives up a relay whose snapshot does not get on.
    mutating func checkRelayedSnapshot(_ timing: ClusterTiming, now: Instant) {
        guard relay.snapshotSender != nil else { return }
        if now - movedAt > max(timing.electionTimeout.upperBound * 4, .seconds(10)) { lostRelay(now: now) }
    }

    @inline(__always)
    private func mayUse(_ other: Progress, now: Instant) -> Bool {
        relay.distantZone != 0 && relay.distantZone == other.relay.distantZone && peer != other.peer && relay.isAble
            && other.relay.isAble && !isWitness && !other.isWitness && now >= relay.pausedUntil
    }

    /// Whether `other` may pass on this append, which begins with `next`.
    fileprivate mutating func canGet(
        _ next: LogIndex, bytes: Int, through other: Progress, _ settings: borrowing Configuration, now: Instant
    ) -> Bool {
        guard mayUse(other, now: now), stream != nil, state == .replicate, nextIndex == next, !facts.isBacklogged,
            awaitsRelay ? relay.entrySender == other.peer : bytes >= Relay.minimumBytes
        else { return false }
        return window(settings).map { $0 >= bytes } ?? false
    }

    /// Whether `other` may send its snapshot. Not if the leader has begun to send one itself.
    fileprivate func canGetSnapshot(from other: Progress, now: Instant) -> Bool {
        mayUse(other, now: now) && !hasSnapshotStream && other.stream != nil && other.contact.steadySince != nil
    }
}

extension LeaderRules {
    /// Chooses the peers in the zone of a relay that need the same entries, and counts those as sent.
    mutating func relay(
        _ request: AppendRequest, through sender: Int, bytes: Int, _ state: borrowing NodeState
    ) -> [AppendRequest.RelayTarget] {
        var receivers: [AppendRequest.RelayTarget] = []
        let next = request.previous.index.next
        for at in progress.indices where at != sender {
            guard progress[at].canGet(next, bytes: bytes, through: progress[sender], state.settings, now: state.now),
                let stream = progress[at].stream
            else { continue }
            receivers.append(.init(node: progress[at].peer, stream: stream, sequence: progress[at].nextSequence))
            progress[at].sent(last: request.last.index, bytes: bytes, by: progress[sender].peer, now: state.now)
        }
        return receivers
    }

    /// Asks a relay to send its snapshot to a peer. Returns false if none can.
    mutating func relaySnapshot(
        _ manifest: SnapshotManifest, to at: Int, _ state: borrowing NodeState, _ effects: inout Effects
    ) -> Bool {
        let sender = progress.first { other in
            progress[at].canGetSnapshot(from: other, now: state.now)
                && !progress.contains { $0.relay.snapshotSender == other.peer } && !isOutvoted(other.peer, state)
        }?.peer
        guard let sender else { return false }
        effects.info("node \(progress[at].peer) needs a snapshot: asking node \(sender), its neighbour, to send one")
        progress[at].becomeSnapshot(manifest, from: sender, least: state.log.purged.index, now: state.now)
        return true
    }

    /// The peer to which a relay is to send its snapshot. Every heartbeat repeats that.
    func snapshotRecipient(of sender: NodeID) -> HeartbeatRequest.Recipient? {
        guard let at = progress.indices.first(where: { progress[$0].relay.snapshotSender == sender }),
            let stream = progress[at].stream, let least = progress[at].heldIndex
        else { return nil }
        return .init(node: progress[at].peer, stream: stream, least: least)
    }

    mutating func relayWasLost(_ sender: NodeID, now: Instant) {
        for at in progress.indices where progress[at].relay.entrySender == sender && progress[at].awaitsRelay {
            progress[at].lostRelay(now: now)
        }
    }
}
