internal import Raft

/// Which answers have really arrived at a leader in its term, and when. It is written by the network, not by the leader.
struct AnswerLog {
    private struct Peer {
        /// The first and the last answer of a series without a long gap, in nanoseconds.
        var answers: (first: Int64, last: Int64)
        var hasAnswered = false
        var stream: StreamID?
        var stored: LogIndex = 0
        var storedAt: Int64 = 0
        /// Whether it may have been absent, and has not held every committed entry since.
        var isReturning = false
        var snapshot: (id: SnapshotID, offset: UInt64)?
        /// When it last stored something new, had nothing to store, or returned.
        var advancedAt: Int64
        /// Whether it says that its disk is full, and until when it did.
        var isFull = false
        var fullAt: Int64?
        /// Since when it has said that its writes take seconds, and when it last had done so for long.
        var slowSince: Int64?
        var slowAt: Int64?
    }

    let term: Term
    private let since: Int64
    private var peers = NodeTable<Peer>()
    /// The leader's minimum election timeout in true time, if its clock is as fast as any run makes it, with a margin.
    private var silence: Int64 = 0

    /// How long an answer may wait in the leader's mailbox.
    private static let handling: Int64 = 2_000_000
    /// A member that answers but stores nothing is absent after ten seconds.
    private static let stall: Int64 = 7_000_000_000

    init(term: Term, since: Int64) {
        self.term = term
        self.since = since
    }

    private var unheard: Peer { Peer(answers: (since - Self.handling, since), advancedAt: since) }

    /// Notes the leader's state after a step.
    ///
    /// - Parameter timeout: Its minimum election timeout.
    mutating func look(last: LogIndex, among nodes: [NodeID], timeout: Duration, now: Int64) {
        silence = timeout.nanoseconds / 10 * 7
        for id in nodes where peers[id].map({ $0.stored >= last }) == true { peers[id]!.advancedAt = now }
    }

    /// Notes which members have to catch up after an absence, and which have done so.
    ///
    /// - Parameter unseen: The members that the leader may take for absent although their answers arrive.
    mutating func noteReturns(committed: LogIndex, among nodes: [NodeID], unseen: [NodeID], now: Int64) {
        for id in nodes {
            var peer = peers[id] ?? unheard
            if unseen.contains(id) || mayBeAbsent(peer, now: now) {
                peer.isReturning = true
            } else if peer.isReturning, peer.stored >= committed, now - peer.storedAt >= Self.handling {
                peer.isReturning = false
            } else {
                continue
            }
            peers[id] = peer
        }
    }

    mutating func arrived(_ reply: PeerReply, from id: NodeID, now: Int64) {
        guard reply.term == term else { return }
        var peer = peers[id] ?? unheard
        defer { peers[id] = peer }
        if mayBeAbsent(peer, now: now) { peer.isReturning = true }
        switch reply {
        case .heartbeat(let heartbeat):
            peer.stream = heartbeat.stream
            if heartbeat.isFull || peer.isFull { peer.fullAt = now }
            peer.isFull = heartbeat.isFull
            if isSlow(peer, now: now) { peer.slowAt = now }
            peer.slowSince = heartbeat.writeMilliseconds >= 2000 ? peer.slowSince ?? now : nil
        case .append(let append):
            peer.stream = append.stream
            if case .accepted(let index) = append.outcome, index > peer.stored {
                (peer.stored, peer.advancedAt) = (index, now)
                peer.storedAt = now
            }
        case .snapshot(let snapshot):
            // A snapshot has its own link, which may outlast the stream.
            if snapshot.stream == peer.stream, case .received(let offset) = snapshot.outcome,
                peer.snapshot.map({ $0.id != snapshot.snapshot || $0.offset < offset }) ?? true
            {
                (peer.snapshot, peer.advancedAt) = ((snapshot.snapshot, offset), now)
            }
            return
        case .vote, .readIndex, .forward: return
        }
        if now - peer.answers.last > silence { peer.answers.first = now }
        if now - peer.answers.last > silence * 3 { peer.advancedAt = now }
        (peer.answers.last, peer.hasAnswered) = (now, true)
    }

    /// Whether the leader must know that this member has answered within its election timeout.
    func answers(_ id: NodeID, now: Int64) -> Bool {
        peers[id].map { $0.hasAnswered && !isSilent($0, now: now) } ?? false
    }

    /// Whether no other voter has acknowledged the leader's last entry.
    func isAheadOfVoters(_ leader: NodeStatus) -> Bool {
        term != leader.currentTerm
            || leader.configuration?.voters.contains { peers[$0]?.stored ?? 0 >= leader.last.index } != true
    }

    /// Whether the leader has no right to let a witness stand in for this member.
    func isPresent(_ id: NodeID, now: Int64) -> Bool {
        let peer = peers[id] ?? unheard
        return !peer.isReturning && !mayBeAbsent(peer, now: now)
    }

    private func mayBeAbsent(_ peer: Peer, now: Int64) -> Bool {
        let isFull = peer.isFull || peer.fullAt.map { now - $0 < Self.handling } == true
        let wasSlow = isSlow(peer, now: now) || peer.slowAt.map { now - $0 < Self.handling } == true
        return isSilent(peer, now: now) || isFull || wasSlow || now - peer.advancedAt >= Self.stall
    }

    private func isSlow(_ peer: Peer, now: Int64) -> Bool { peer.slowSince.map { now - $0 >= Self.stall } ?? false }

    private func isSilent(_ peer: Peer, now: Int64) -> Bool {
        now - peer.answers.last > silence || now - peer.answers.first < Self.handling
    }
}
