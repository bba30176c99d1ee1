// Finds out whether appends without an answer are lost or only slow.
//
// The leader cannot tell by waiting, and a second copy would make a slow link slower. So it sends an empty append that
// follows them on the same stream. The peer accepts that if they have arrived. Otherwise it refuses it, and gets them again.

extension LeaderRules {
    /// Called once per heartbeat.
    mutating func checkUnanswered(_ at: Int, _ state: borrowing NodeState, _ effects: inout Effects) {
        let isOverdue = !progress[at].inflight.isEmpty && state.now - progress[at].movedAt > appendTimeout(at, state)
        guard isOverdue || state.settings.shouldInject(.earlyProbe) else { return }
        state.settings.reached(.probedAgain)
        // A probe from this leader would overtake what a relay passes on.
        guard progress[at].relay.entrySender == nil else { return progress[at].lostRelay(now: state.now) }
        guard isOverdue, !progress[at].facts.isIncompatible, let stream = progress[at].stream,
            let last = progress[at].inflight.last?.last, last > progress[at].matchIndex,
            let term = state.log.term(at: last)
        else { return progress[at].becomeProbe(now: state.now) }
        let probe = AppendRequest(
            term: state.currentTerm, leader: state.me, stream: stream, sequence: progress[at].nextSequence,
            previous: LogID(term: term, index: last), leaderCommit: state.commitIndex, entries: [])
        progress[at].sentProbe(after: last, now: state.now)
        effects.add(.append(progress[at].peer, stream, OutgoingAppend(request: probe)))
    }

    private func appendTimeout(_ at: Int, _ state: borrowing NodeState) -> Duration {
        let roundTrip = progress[at].contact.roundTrip.shortest ?? .zero
        let usual = max(state.timing.electionTimeout.lowerBound, roundTrip * 2)
        // A relay that answers, and has not acknowledged the entries either, is probably still receiving them.
        guard let relay = progress[at].relay.entrySender, isInContact(relay, state), let sender = position(of: relay),
            let awaited = progress[at].inflight.first?.last, progress[sender].matchIndex < awaited
        else { return usual }
        return usual * 4
    }
}
