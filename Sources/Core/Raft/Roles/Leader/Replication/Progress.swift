internal import DequeModule

/// The leader's view of one peer's log, and the append messages in flight to it. Contains `nextIndex` and `matchIndex`
/// of Raft, Figure 2. Each feature beyond that has a part of its own, with its rules in the file of that part.
///
/// ``violation(logEnd:)`` checks the invariants of its fields after every step. No reply of a peer can break them.
struct Progress: Sendable {
    enum State: Sendable, Equatable {
        /// The point where the logs agree is unknown. Appends go one at a time until one is accepted.
        case probe
        /// The logs agree. Appends follow each other without waiting for answers, up to the window.
        case replicate
        /// The peer needs purged entries, so it receives this snapshot and no appends.
        case snapshot(SnapshotID)
    }

    /// An append message that has not been answered.
    struct Inflight: Sendable {
        let sequence: UInt64
        /// The last entry in the message. Nil if the entries are read from disk, because the end is then unknown here.
        var last: LogIndex?
        var bytes: Int
    }

    let peer: NodeID
    /// The open replication stream; nil while the peer cannot be reached.
    ///
    /// Invariant: without a stream, `state` is `.probe`, `matchIndex` is 0, and nothing is in flight.
    private(set) var stream: StreamID?
    /// Invariant: at most one append is in flight in `.probe`, and none in `.snapshot`.
    private(set) var state = State.probe
    /// The first entry of the next append.
    ///
    /// Invariant: `matchIndex < nextIndex`, and `nextIndex` is at most one above the end of the leader's log.
    private(set) var nextIndex: LogIndex
    /// The last entry that is known to be on the peer's disk. Unknown again for each new stream, because an
    /// acknowledgement may be about an earlier one (D10).
    private(set) var matchIndex: LogIndex = 0
    /// The unanswered appends, oldest first.
    ///
    /// Invariant: their numbers have no gap, and end just below `nextSequence`.
    private(set) var inflight: Deque<Inflight> = []
    /// The sum of the bytes in `inflight`.
    ///
    /// Invariant: it is never negative, and it is 0 when nothing is in flight.
    private(set) var inflightBytes = 0
    private var sendWindow = SendWindow()
    /// Whether entries were held back because the window was full.
    private var wasFull = false
    /// When the latest append was sent.
    private var sentAt: Instant = .zero
    /// The number of the next append message. It never decreases, even when a new stream begins.
    private(set) var nextSequence: UInt64 = 1
    /// When the first unanswered message was sent, or an answer last brought progress.
    private(set) var movedAt: Instant
    /// The log after this entry is kept for the peer. It is the last entry of the snapshot that was sent. Nil once the
    /// peer can continue from the end of the newest snapshot, so that no purge can affect it.
    private(set) var heldIndex: LogIndex?
    /// Whether a snapshot transfer to the peer was started and not ended yet.
    private(set) var hasSnapshotStream = false

    var contact: PeerContact
    var facts = PeerFacts()
    var applied = AppliedProgress()
    var marks = ReadMarks()
    var notice = CommitNotice()
    var relay = Relay()
    var witness = WitnessStatus()
    /// Set from when a voter beside a witness is absent until it is near the end of the log again.
    var standIn: StandIn?
    var presence: Presence

    init(peer: NodeID, nextIndex: LogIndex, now: Instant) {
        self.peer = peer
        self.nextIndex = nextIndex
        movedAt = now
        contact = PeerContact(now: now)
        presence = Presence(now: now)
    }

    /// The first invariant that does not hold for a leader whose log ends at `logEnd`, or nil. It takes constant time.
    func violation(logEnd: LogIndex) -> String? {
        if matchIndex >= nextIndex { return "matchIndex \(matchIndex) is not below nextIndex \(nextIndex)" }
        if nextIndex > logEnd.next { return "nextIndex \(nextIndex) leaves a gap after the log's end \(logEnd)" }
        let count = inflight.count
        if stream == nil, state != .probe || matchIndex > 0 || count > 0 {
            return "without a stream, it is in \(state) with matchIndex \(matchIndex) and \(count) appends in flight"
        }
        if state != .replicate, count > (state == .probe ? 1 : 0) {
            return "\(count) appends are in flight in \(state)"
        }
        if let oldest = inflight.first, oldest.sequence + UInt64(count) != nextSequence {
            return "\(count) appends are in flight from number \(oldest.sequence) on, but the next is \(nextSequence)"
        }
        if inflightBytes < 0 || (count == 0 && inflightBytes > 0) {
            return "\(inflightBytes) bytes are in flight in \(count) appends"
        }
        return nil
    }

    mutating func streamStarted(
        _ id: StreamID, nextIndex: LogIndex, now: Instant, incarnation: Incarnation = Incarnation(rawValue: 0),
        versions: SupportedVersions? = nil, isWitness: Bool? = false
    ) {
        stream = id
        matchIndex = 0
        contact.streamStarted()
        facts.streamStarted(incarnation, versions)
        applied = AppliedProgress()
        notice = CommitNotice()
        // The peer may run another release now.
        relay.isAble = false
        witness.isClaimed = isWitness == true
        witness.isKnown = isWitness != nil
        self.nextIndex = nextIndex
        state = .probe
        clearInflight()
        movedAt = now
    }

    mutating func streamEnded(_ reason: String) {
        stream = nil
        contact.streamEnded(reason)
        facts.versions = nil
        matchIndex = 0
        relay.snapshotSender = nil
        sendWindow.restart()
        state = .probe
        clearInflight()
    }

    /// Whether the peer has everything through `last`, the end of the log, or will have it before any later message of
    /// this leader.
    func hasBeenSent(through last: LogIndex) -> Bool {
        matchIndex == last
            || (state == .replicate && nextIndex == last.next && inflight.last?.last != nil && !awaitsRelay)
    }

    /// The number of entries, in a log that ends with `last`, that the peer is not known to hold.
    func lag(behind last: LogIndex) -> UInt64 { last.rawValue - min(last, matchIndex).rawValue }

    mutating func becomeSnapshot(_ manifest: SnapshotManifest, now: Instant) {
        state = .snapshot(manifest.id)
        heldIndex = manifest.last.index
        hasSnapshotStream = true
        relay.snapshotSender = nil
        clearInflight()
        movedAt = now
    }

    /// The peer gets a snapshot from a relay. The log after `least` is kept until it has it.
    mutating func becomeSnapshot(_ manifest: SnapshotManifest, from sender: NodeID, least: LogIndex, now: Instant) {
        becomeSnapshot(manifest, now: now)
        (heldIndex, hasSnapshotStream, relay.snapshotSender) = (least, false, sender)
    }

    /// The peer has received more of a snapshot.
    mutating func receivedPiece(now: Instant) { movedAt = now }

    /// Notes that the peer holds everything through `index`, which is committed: it has installed a snapshot or was
    /// already past it.
    mutating func installed(through index: LogIndex, now: Instant) {
        presence.stored(through: index, now: now)
        applied.storedSnapshot(through: index)
        if index > matchIndex {
            matchIndex = index
            movedAt = now
        }
        // A late answer may be about an earlier snapshot.
        if case .snapshot = state, matchIndex >= heldIndex ?? 0 {
            state = .probe
            relay.snapshotSender = nil
        }
        if state == .probe, inflight.isEmpty { nextIndex = matchIndex.next }
        nextIndex = max(nextIndex, matchIndex.next)
    }

    mutating func endSnapshotStream() { hasSnapshotStream = false }

    /// Gives up sending a snapshot. Returns whether one was being sent.
    mutating func abandonSnapshot() -> Bool {
        heldIndex = nil
        relay.snapshotSender = nil
        defer { hasSnapshotStream = false }
        return hasSnapshotStream
    }

    /// Stops keeping the log for the peer once it holds everything through `index`.
    mutating func release(beyond index: LogIndex) {
        if matchIndex >= index { heldIndex = nil }
    }

    mutating func heartbeatAnswered(_ reply: HeartbeatReply, now: Instant) {
        contact.roundTrip.answered(round: reply.round, now: now)
        if facts.zone != reply.zone { facts.zone = reply.zone }
        relay.isAble = reply.acceptsRelayed
        facts.changedZone = reply.hasChangedZone ? reply.zone : nil
        facts.hasAnsweredHeartbeat = true
        witness.isClaimed = reply.isWitness
        witness.isKnown = true
    }

    /// - Parameter sender: The relay that passes the entries on; nil if they are sent directly.
    mutating func sent(last: LogIndex?, bytes: Int, by sender: NodeID? = nil, now: Instant) {
        if sender != nil || inflight.isEmpty { relay.entrySender = sender }
        if inflight.isEmpty {
            movedAt = now
            sendWindow.restart()
        }
        sentAt = now
        inflight.append(Inflight(sequence: nextSequence, last: last, bytes: bytes))
        nextSequence += 1
        inflightBytes += bytes
        if state == .replicate, let last { nextIndex = last.next }
    }

    /// Notes what was read from disk for an append message, so that the next one can follow it.
    mutating func wasRead(sequence: UInt64, last: LogIndex, bytes: Int) {
        guard let newest = inflight.last, newest.sequence == sequence, newest.last == nil else { return }
        inflightBytes += bytes - newest.bytes
        inflight[inflight.count - 1] = Inflight(sequence: sequence, last: last, bytes: bytes)
        if state == .replicate { nextIndex = max(nextIndex, last.next) }
    }

    /// Notes that the peer holds everything through `index`. Returns whether that is more than before.
    ///
    /// An answer to an append that is no longer in flight still tells the truth about the peer's log. But it must not
    /// open the window: otherwise each duplicated answer would add one more append, forever.
    mutating func accepted(sequence: UInt64, through index: LogIndex, now: Instant) -> Bool {
        let bytes = inflightBytes
        let isAnswer = take(through: sequence)
        if isAnswer, state == .replicate {
            sendWindow.acknowledged(
                bytes - inflightBytes, roundTrip: contact.roundTrip.shortest, wasFull: wasFull, now: now)
            wasFull = false
        }
        if isAnswer, state == .probe {
            state = .replicate
            nextIndex = matchIndex.next
        }
        let isNew = index > matchIndex
        if isNew {
            movedAt = now
            matchIndex = index
            presence.stored(through: index, now: now)
        }
        nextIndex = max(nextIndex, matchIndex.next)
        return isNew
    }

    /// Notes that the peer did not hold entry `previous`. An answer to a superseded question is ignored, so that it
    /// cannot move progress back (R46, R47).
    ///
    /// If another answer has meanwhile shown that the peer does hold `previous`, the refused append is still lost and
    /// must be sent again.
    mutating func refused(sequence: UInt64, previous: LogIndex, possibleMatch: LogIndex, now: Instant) {
        guard take(through: sequence) else { return }
        let next = max(min(previous, possibleMatch.next), matchIndex.next)
        becomeProbe(now: now)
        nextIndex = next
    }

    /// Whether the append with this number is still unanswered.
    func isAwaited(_ sequence: UInt64) -> Bool {
        guard let newest = inflight.last, let oldest = inflight.first else { return false }
        return oldest.sequence <= sequence && sequence <= newest.sequence
    }

    /// Removes this append and all earlier ones from those in flight. Returns false if it was not in flight.
    private mutating func take(through sequence: UInt64) -> Bool {
        guard isAwaited(sequence) else { return false }
        while let first = inflight.first, first.sequence <= sequence {
            inflight.removeFirst()
            inflightBytes -= first.bytes
        }
        return true
    }

    /// Searches again for the point where the logs agree, starting from the last entry that is known to match.
    mutating func becomeProbe(now: Instant) {
        if state == .replicate || matchIndex > 0 { nextIndex = matchIndex.next }
        state = .probe
        clearInflight()
        movedAt = now
    }

    /// Replaces the appends in flight, which end with `last`, by an empty probe that follows them. Their bytes may still
    /// be on the way.
    mutating func sentProbe(after last: LogIndex, now: Instant) {
        let bytes = inflightBytes
        becomeProbe(now: now)
        nextIndex = last.next
        sent(last: last, bytes: bytes, now: now)
    }

    private mutating func clearInflight() {
        inflight.removeAll(keepingCapacity: true)
        inflightBytes = 0
    }

    /// How many bytes of entries may be sent; nil if none.
    mutating func window(_ settings: borrowing Configuration) -> Int? {
        switch state {
        case .snapshot: return nil
        case .probe:
            return inflight.isEmpty ? min(settings.maximumAppendBytes, Self.probeBytes) : nil
        case .replicate:
            let maximumBytes = min(settings.maximumInflightBytes, sendWindow.maximumBytes)
            guard inflight.count < settings.maximumInflightAppends, inflightBytes < maximumBytes else {
                wasFull = true
                return nil
            }
            // The end of entries that are read from disk is unknown until they are read.
            if let newest = inflight.last, newest.last == nil { return nil }
            return min(settings.maximumAppendBytes, maximumBytes - inflightBytes)
        }
    }

    /// How long entries of this size wait for others before they are sent; nil if they are sent at once.
    ///
    /// Two appends in flight keep a short connection busy. A third waits until it is large enough, because many small
    /// appends in flight become many small batches on the peer. (hashicorp/raft reduced its default from 130 to 2.) To a
    /// distant peer a small append follows after a sixteenth of the round trip.
    func pause(beforeSending bytes: Int, now: Instant) -> Pause? {
        if inflight.count < 2 || bytes >= Self.worthwhileBytes { return nil }
        guard contact.isFarAway, let roundTrip = contact.roundTrip.shortest else { return .untilAnswered }
        let moment = sentAt + roundTrip / 16
        return moment <= now ? nil : .until(moment)
    }

    enum Pause: Equatable {
        case untilAnswered
        case until(Instant)
    }

    private static let probeBytes = 16 << 10
    static let worthwhileBytes = 64 << 10
}
