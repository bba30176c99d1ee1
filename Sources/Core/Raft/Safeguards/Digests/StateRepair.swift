/// The progress of a node that replaces its outvoted state with the leader's.
///
/// Its own snapshots may come from the wrong state, so it neither uses, builds nor sends any. Its log is not in doubt: it
/// keeps every entry, acknowledges and votes. It applies nothing, so that the leader's snapshot is not behind its state.
enum StateRepair: Hashable, Sendable {
    case waiting
    case installing(SnapshotID)

    /// A state that goes wrong again and again must not keep the leader busy with snapshots.
    static let pause = Duration.seconds(30)
}

extension NodeState {
    /// - Parameter digest: the one that has lost. It is void if the state was replaced since.
    mutating func noteOutvoted(_ digest: StateDigest, _ effects: inout Effects) {
        guard settings.replacesOutvotedState, snapshots.isEnabled, repair == nil,
            // A verdict does not name the scope, of which a node has only one.
            digests.list.contains(where: { $0.index == digest.index && $0.value == digest.value })
        else { return }
        repair = .waiting
        floor = StateFloor(.outvoted, logEnd: log.last.index)
        effects.add(.setGate(.outvoted))
        if snapshots.building != nil { effects.add(.abortBuild) }
        stopRelayingSnapshot(&effects)
        let advice =
            settings.environment.isApplication
            ? "`apply` has changed without a new version, or is not deterministic" : "check its build and its memory"
        effects.alarm(
            "the state of this node after entry \(digest.index) differs from that of most members; it serves nothing until the leader's snapshot has replaced it. If this happens again, \(advice)"
        )
    }

    /// The entry that a snapshot must include to replace the state; nil if none is wanted at the moment.
    var neededState: LogIndex? {
        guard repair == .waiting, snapshots.building == nil else { return nil }
        return max(applyOrdered, snapshots.newest?.last.index ?? 0, 1)
    }

    func isRepaired(by manifest: SnapshotManifest) -> Bool { neededState.map { manifest.last.index >= $0 } ?? false }

    /// Records the snapshot that replaces the state, and lets all earlier ones go.
    ///
    /// An application keeps them until it has restored the new one, which another release of the program may have written. The
    /// server needs their room for the restore.
    mutating func recordRepair(_ manifest: SnapshotManifest, _ effects: inout Effects) {
        repair = .installing(manifest.id)
        let keepsEarlier = settings.environment.isApplication
        if let own = snapshots.newest, own.last == manifest.last, own.id != manifest.id {
            snapshots.noteDamage(own.id)
            if !keepsEarlier { effects.add(.discardSnapshot(own.id)) }
        }
        record(manifest)
        snapshots.mayPurge(through: manifest.last.index)
        if !keepsEarlier { effects.add(.pruneSnapshots(endingBefore: manifest.last.index)) }
    }

    mutating func endRepair(_ effects: inout Effects) {
        repair = nil
        if settings.environment.isApplication, let restored = snapshots.newest {
            // The store keeps its newest snapshot, so this also removes an own one of the same entry.
            effects.add(.pruneSnapshots(endingBefore: restored.last.index.next))
        }
        let newest = digests.newest
        digests = LocalDigests()
        // The digest of a `Codable` state follows later, so this one is of the replaced state.
        if let newest, newest.scope == 0 { digests.note(newest) }
        effects.add(.setGate(.repaired))
        // A leader orders them at the end of its step, with their callers.
        if leader != me { orderApply(&effects) }
    }
}

extension LeaderRules {
    /// The digest with which a member has lost against a majority of the voters, or in a ``TieBreak``; nil if there is none.
    func losingDigest(of member: NodeID, _ state: borrowing NodeState) -> StateDigest? {
        guard let comparison = verdicts(about: member, state), let configuration = state.membership.current else {
            return nil
        }
        if let verdict = tieBreak.verdict, verdict.member == member { return verdict.digest }
        return comparison.losingDigest(of: member, voters: configuration.votersWithState)
    }

    /// The comparison that may outvote a member; nil if none has found a difference, and during a rollout.
    func verdicts(about member: NodeID, _ state: borrowing NodeState) -> StateComparison? {
        if !states.differing.isEmpty { return isInRollout(state) ? nil : states }
        guard !codedStates.differing.isEmpty, state.settings.replacesOutvotedState, !isInRollout(state) else {
            return nil
        }
        return codedStates.comparison(of: member)
    }

    /// Sends a snapshot to each peer that asks for one, and notices if this node needs one. Called once per heartbeat.
    mutating func repairStates(_ state: inout NodeState, _ effects: inout Effects) {
        if let digest = losingDigest(of: state.me, state) { state.noteOutvoted(digest, &effects) }
        breakTie(state, &effects)
        for at in progress.indices {
            guard let needed = progress[at].facts.neededState, needed <= state.applyOrdered else { continue }
            let (peer, now) = (progress[at].peer, state.now)
            // A push of a later state does not count: it may wait for an entry that has trapped.
            let index = max(needed, state.lastApplied)
            let isUnderWay = pushes.contains { $0.peers.contains(peer) && $0.index <= index }
            guard progress[at].stream != nil, !isUnderWay,
                states.repairedAt[peer].map({ now - $0 >= StateRepair.pause }) ?? true
            else { continue }
            states.repairedAt[peer] = now
            push(to: peer, PendingSnapshot { _ in }, &state, &effects)
        }
    }
}
