/// What a leader has told a peer about the commit index.
struct CommitNotice: Sendable {
    /// Through which entry the peer knows that all is committed.
    var toldIndex: LogIndex = 0
    /// When to tell it more in a heartbeat, if no append does so before; nil if there is nothing to tell.
    var tellAt: Instant?

    mutating func told(committedThrough index: LogIndex) { toldIndex = max(toldIndex, index) }
}

extension LeaderRules {
    /// Tells peers soon what is committed, if no append does so before. Their watches and their readers wait for that.
    mutating func tellCommitted(_ state: borrowing NodeState, _ effects: inout Effects) {
        // On a host, an acknowledgement may have waited for this notice; see ``Unawaited``.
        let planned = state.settings.environment.share == nil ? nil : nextNotice
        nextNotice = nil
        for at in progress.indices {
            guard min(progress[at].matchIndex, state.commitIndex) > progress[at].notice.toldIndex,
                !progress[at].isWitness
            else {
                progress[at].notice.tellAt = nil
                continue
            }
            let due =
                progress[at].notice.tellAt ?? planned ?? state.now
                + (state.settings.environment.share?.noticeDelay ?? Self.noticeDelay)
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
