// Decides whether a peer has caught up, which means that it can serve. A blocking add, every promotion and every handover
// ask this one rule.
//
// Why it is safe: it only delays or refuses changes of voters and transfers. No commit, read or vote relies on it.

/// Why a peer cannot serve yet.
enum ServingLag: Equatable {
    /// It has not told on this stream how far its log and its state are.
    case unknown
    case receivesSnapshot
    /// Its log lacks this many entries.
    case log(UInt64)
    /// Its log is near the end, but its state machine restores a snapshot, replays the log, or is slow.
    case state(lastApplied: LogIndex)

    /// Whether the next reply may end it. A request waits a little for that, because the leader's knowledge is older than
    /// what a caller may have seen at the peer.
    var mayBeOutdated: Bool {
        switch self {
        case .unknown, .state: true
        case .receivesSnapshot, .log: false
        }
    }

    /// Completes a sentence that begins with the node.
    func reason(_ settings: borrowing Configuration) -> String {
        switch self {
        case .unknown: "has not reported how far it is; try again soon"
        case .receivesSnapshot: "is receiving a snapshot; wait until that is complete"
        case .log(let count):
            "is \(count) entries behind; at most \(settings.maximumReplicationLag) are allowed (maximumReplicationLag)"
        case .state(let index):
            "has applied only the entries through \(index); wait until it has restored its state and applied its log"
        }
    }
}

extension LeaderRules {
    /// How far a peer may be behind this leader in time. Under load, every peer is always a little behind.
    static let toleratedLag = Duration.seconds(1)

    /// Nil if the peer can serve: its log is near the end, and its state machine is about as far as this leader's.
    func servingLag(of peer: Progress, _ state: borrowing NodeState) -> ServingLag? {
        if case .snapshot = peer.state { return .receivesSnapshot }
        let isLogKnown = peer.matchIndex > 0
        if isLogKnown, !isNearEnd(peer, state) { return .log(peer.lag(behind: state.log.last.index)) }
        if peer.applied.isBehind { return .state(lastApplied: peer.applied.lastApplied ?? 0) }
        return isLogKnown && peer.applied.hasReported ? nil : .unknown
    }

    func isRestoring(_ peer: Progress, _ state: borrowing NodeState) -> Bool {
        if case .state? = servingLag(of: peer, state) { true } else { false }
    }

    /// Whether the peer holds all but the latest entries. Under load a distant peer lacks everything that is on its way, so
    /// what was committed a second ago is enough.
    func isNearEnd(_ peer: Progress, _ state: borrowing NodeState) -> Bool {
        if peer.lag(behind: state.log.last.index) <= UInt64(state.settings.maximumReplicationLag) { return true }
        return rounds.commitIndex(at: state.now - Self.toleratedLag).map { peer.matchIndex >= $0 } ?? false
    }

    /// Compares what a peer has applied with what this leader had applied a second earlier.
    ///
    /// A count of entries would say nothing, because one entry may take a microsecond or a minute. Nor would the commit
    /// index: if all state machines are busy, a successor is no worse than this leader.
    mutating func noteApplied(_ reply: HeartbeatReply, _ at: Int, _ state: borrowing NodeState) {
        let moment = state.now - Self.toleratedLag - (progress[at].contact.roundTrip.shortest ?? .zero)
        let due = moment > leadership.since ? rounds.lastApplied(at: moment) : nil
        let lastApplied = progress[at].isWitness ? nil : reply.lastApplied
        progress[at].applied.reported(lastApplied, due: due ?? leadership.appliedAtElection)
    }

    /// How long a change of voters waits for a learner that is nearly ready. One that keeps up needs no longer for an entry.
    func learnerTimeout(_ state: borrowing NodeState) -> Duration {
        max(Self.toleratedLag, state.timing.electionTimeout.lowerBound)
    }
}
