/// Decides which sessions a leader ends, because their replies take too much memory together. Pure.
///
/// Each session has room for replies of its own, and borrows what it needs beyond that. The ``SessionTable`` limits the sum
/// only from ``ClusterVersion/limitedReplies`` on, and knows neither time nor settings. So the leader also frees what idle
/// sessions borrow, and enforces a smaller budget, with entries that every release applies alike. A session that borrows
/// nothing is never ended here.
struct SharedReplyBudget {
    /// A caller that waits repeats its command far more often than this.
    static let silenceLimit = Duration.seconds(30)
    private static let interval = Duration.milliseconds(100)

    private let ownBytes: Int
    private let sharedBytes: Int
    private var silences: [SessionID: SessionSilence] = [:]
    private var term = LogID.zero.term
    private var nextCheck = Instant.zero

    init(_ settings: Configuration) {
        ownBytes = settings.maximumSessionReplyBytes
        sharedBytes = settings.maximumSharedReplyBytes
    }

    /// What silent sessions may go on borrowing. An idle client never acknowledges its last replies, and they must not fill
    /// the budgets of all groups of a host.
    private var idleBytes: Int { sharedBytes / 64 }

    func needsCheck(replyBytes: Int) -> Bool { sharedBytes > 0 && replyBytes > idleBytes }

    /// Returns the entries to propose, which only the leader of `term` may do.
    mutating func endings(among sessions: @autoclosure () -> [SessionSummary], in term: Term, now: Instant)
        -> [SessionOperation]
    {
        guard now >= nextCheck else { return [] }
        nextCheck = now + Self.interval
        let borrowers = sessions().filter { $0.replyBytes > ownBytes }.sorted { $0.lastActive < $1.lastActive }
        noteActivity(of: borrowers, in: term, now: now)

        var borrowedBytes = borrowers.reduce(0) { $0 + $1.replyBytes - ownBytes }
        var endings: [SessionOperation] = []
        for session in borrowers {
            let silence = silences[session.id].map { now - $0.since } ?? .zero
            if borrowedBytes > idleBytes, silence >= Self.silenceLimit {
                endings.append(.expire(session.id, unheardSince: session.lastActive))
            } else if borrowedBytes > sharedBytes {
                // A busy client would always get ahead of an expiry.
                endings.append(.close(session.id))
            } else {
                break
            }
            borrowedBytes -= session.replyBytes - ownBytes
        }
        return endings
    }

    private mutating func noteActivity(of sessions: [SessionSummary], in term: Term, now: Instant) {
        // Clients cannot be heard while there is no leader, so each term counts their silence anew.
        let earlier = term == self.term ? silences : [:]
        self.term = term
        silences = [:]
        for session in sessions {
            silences[session.id] = SessionSilence(of: session, after: earlier[session.id], now: now)
        }
    }
}
