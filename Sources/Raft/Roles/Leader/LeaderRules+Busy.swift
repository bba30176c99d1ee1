// Among many busy groups each write is a batch of its own, so a leader on a host saves messages and steps.
//
// Why it is safe: a heartbeat is sent later, or a message is read later. Raft allows any delay.

/// Lets appends stand in for heartbeats.
struct HeartbeatDelay: Sendable {
    /// In heartbeat intervals: the longest time without any message, and without a heartbeat.
    static let longestSilence = 2
    static let longestDelay = 5
    /// For how many intervals heartbeats stay regular after a read that profits from them.
    static let regularCount = 50

    var latest = Instant.zero
    var regularUntil = Instant.zero
    /// An entry, and when it was appended. A peer that holds it has heard this leader since.
    var mark: (index: LogIndex, at: Instant)?
}

extension LeaderRules {
    /// Whether this leader only replicates commands, and sends them to each peer itself.
    private func hasOnlyWrites(_ state: borrowing NodeState) -> Bool {
        transfer == nil && reads.isEmpty && copies.isEmpty && pushes.isEmpty && membershipWork.isEmpty
            && state.isConfigurationCommitted && state.traces.isEmpty && state.now >= heartbeatDelay.regularUntil
            && progress.indices.allSatisfy { at in
                progress[at].state == .replicate && !progress[at].isWitness && progress[at].relay.entrySender == nil
            }
    }

    /// Heartbeats show members how recent their state is, so that they can serve ``ReadConsistency/noOlderThan(_:)``.
    mutating func keepHeartbeatsRegular(_ state: borrowing NodeState) {
        guard state.settings.environment.share != nil else { return }
        heartbeatDelay.regularUntil = state.now + state.timing.heartbeatInterval * HeartbeatDelay.regularCount
    }

    /// Postpones the next heartbeat once all members have stored a recent entry. Call it before a step's entries are
    /// appended.
    mutating func delayHeartbeat(_ state: borrowing NodeState) {
        if let (index, appendedAt) = heartbeatDelay.mark {
            guard state.durableIndex >= index, progress.indices.allSatisfy({ progress[$0].matchIndex >= index })
            else { return }
            heartbeatDelay.mark = nil
            let timing = state.timing
            let silence = timing.heartbeatInterval * HeartbeatDelay.longestSilence
            if silence * 3 <= timing.electionTimeout.lowerBound, state.membership.leaseWindow == nil,
                hasOnlyWrites(state)
            {
                nextHeartbeat = max(nextHeartbeat, min(appendedAt + silence, heartbeatDelay.latest))
            }
        }
        if !gathered.isEmpty { heartbeatDelay.mark = (state.log.last.index.next, state.now) }
    }

    func unawaited(_ state: borrowing NodeState) -> Unawaited {
        guard !state.isResting, hasOnlyWrites(state) else { return Unawaited() }
        let (durable, last) = (state.durableIndex, state.log.last.index)
        return Unawaited(
            // No commit can follow before a peer answers.
            writes: state.commitIndex <= durable && state.membership.current?.voters.count ?? 0 > 1
                && progress.indices.allSatisfy { progress[$0].matchIndex <= durable },
            // All is sent and committed, and a step follows soon to tell the peers so.
            acknowledgements: state.commitIndex == last && nextNotice != nil
                && progress.indices.allSatisfy { progress[$0].nextIndex > last })
    }
}
