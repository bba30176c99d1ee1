/// What a leader has told a peer about the commit index, and what the peer wants to be told.
///
/// Every append and heartbeat carries that index. A notice is an extra heartbeat for a peer that should not wait for the next
/// of them. A peer gets notices unless it sends a ``NoticeWaiver``. The indexes only grow on one stream, so acknowledgements
/// may arrive in any order.
struct CommitNotice: Sendable {
    /// Through which entry the peer knows that all is committed.
    private(set) var toldIndex: LogIndex = 0
    /// The last entry that the peer has acknowledged with a waiver.
    private var waivedIndex: LogIndex = 0
    /// The last entry that it has acknowledged without one.
    private var wantedIndex: LogIndex = 0
    /// When to tell it more in a heartbeat, if no append does so before; nil if there is nothing to tell.
    var tellAt: Instant?

    mutating func told(committedThrough index: LogIndex) { toldIndex = max(toldIndex, index) }

    mutating func acknowledged(through index: LogIndex, isWaived: Bool, now: Instant) {
        if isWaived {
            waivedIndex = max(waivedIndex, index)
            return
        }
        // The peer withdraws a waiver, so someone there is waiting already.
        if index > toldIndex, index <= waivedIndex { tellAt = now }
        wantedIndex = max(wantedIndex, index)
    }

    func isWaived(through index: LogIndex) -> Bool { index <= waivedIndex && wantedIndex <= toldIndex }
}

extension Progress {
    /// The last entry whose commit a heartbeat can tell this peer.
    ///
    /// A distant peer is told of entries that are still on their way; see ``AnnouncedCommit``. The acknowledgement of a
    /// near one is worth the wait, because it may waive the notice. A witness applies nothing, and so can wait too.
    var lastForNotice: LogIndex {
        state == .replicate && applied.lastApplied != nil && contact.isLongWay ? nextIndex.previous : matchIndex
    }

    /// A distant peer gets notices in spite of its waiver, because a withdrawal would take a long round trip.
    func needsNotice(ofCommit commitIndex: LogIndex) -> Bool {
        guard min(lastForNotice, commitIndex) > notice.toldIndex else { return false }
        return !notice.isWaived(through: matchIndex) || contact.isLongWay
    }
}

extension LeaderRules {
    /// Tells peers soon what is committed, if no append does so before. Their watches and their readers wait for that.
    mutating func tellCommitted(_ state: borrowing NodeState, _ effects: inout Effects) {
        // On a host, an acknowledgement may have waited for this notice; see ``Unawaited``.
        let planned = state.settings.environment.share == nil ? nil : nextNotice
        nextNotice = nil
        for at in progress.indices {
            guard progress[at].needsNotice(ofCommit: state.commitIndex), !progress[at].isWitness else {
                progress[at].notice.tellAt = nil
                continue
            }
            let due =
                progress[at].notice.tellAt ?? planned ?? state.now
                + (state.settings.environment.share?.noticeDelay ?? streak.noticeDelay)
            if due <= state.now {
                progress[at].notice.tellAt = nil
                sendHeartbeat(at, state, &effects)
            } else {
                progress[at].notice.tellAt = due
                nextNotice = earliest(nextNotice, due)
            }
        }
    }
}
