/// The progress of a closed node towards another state.
///
/// Its own snapshots may come from the wrong state, so it neither uses, builds nor sends any. Its log is not in doubt: it
/// keeps every entry, acknowledges and votes. It applies nothing, so that the leader's snapshot is not behind its state.
enum StateRepair: Hashable, Sendable {
    case waiting
    case installing(SnapshotID)
    /// Its own state was accepted, and the Applier is being told.
    case accepting
}

/// Spaces the repairs of one member. A state that goes wrong again and again must not keep the leader busy with snapshots.
struct RepairPause: Sendable {
    static let lengths = Duration.seconds(30)...Duration.seconds(600)

    private var last: (at: Instant, build: UInt64, copyThrough: LogIndex)?
    private var length = Self.lengths.lowerBound

    /// Returns whether a repair may begin now, and notes it if so. Another build has no pause, nor has the copy for a stop.
    ///
    /// - Parameter copyThrough: see ``SealLedger/copyThrough``.
    mutating func begins(for build: UInt64, copyThrough: LogIndex, now: Instant) -> Bool {
        if let last, last.build == build, now - last.at < length * 4 {
            if copyThrough <= last.copyThrough {
                guard now - last.at >= length else { return false }
                length = min(length * 2, Self.lengths.upperBound)
            }
        } else {
            length = Self.lengths.lowerBound
        }
        last = (now, build, copyThrough)
        return true
    }
}

extension NodeState {
    /// - Parameter digest: the one that has lost. It is void if the state was replaced since.
    mutating func noteOutvoted(_ digest: StateDigest, _ effects: inout Effects) {
        guard repair == nil,
            // A verdict does not name the scope, of which a node has only one.
            digests.list.contains(where: { $0.index == digest.index && $0.value == digest.value })
        else { return }
        var difference = StateDifference("has another state than the others after entry \(digest.index)")
        difference.outlastsRestart = true
        close(for: difference, &effects)
    }

    /// The entry that a snapshot must include to replace the state; nil if none is wanted at the moment.
    var neededState: LogIndex? {
        guard repair == .waiting, snapshots.isEnabled, snapshots.building == nil else { return nil }
        return max(stuckAfter ?? applyOrdered, snapshots.newest?.last.index ?? 0, 1)
    }

    func isRepaired(by manifest: SnapshotManifest) -> Bool { neededState.map { manifest.last.index >= $0 } ?? false }

    /// Records the snapshot that replaces the state, and lets all earlier ones go.
    ///
    /// A program keeps them until it has restored the new one, which another of its releases may have written. The server needs
    /// their room for the restore.
    mutating func recordRepair(_ manifest: SnapshotManifest, _ effects: inout Effects) {
        repair = .installing(manifest.id)
        let keepsEarlier = !settings.environment.trustsMajority
        if let own = snapshots.newest, own.last == manifest.last, own.id != manifest.id {
            snapshots.noteDamage(own.id)
            if !keepsEarlier { effects.add(.discardSnapshot(own.id)) }
        }
        record(manifest)
        snapshots.mayPurge(through: manifest.last.index)
        if !keepsEarlier { effects.add(.pruneSnapshots(endingBefore: manifest.last.index)) }
    }

    mutating func endRepair(_ effects: inout Effects) {
        let isAccepted = repair.take() == .accepting
        stuckAfter = nil
        difference = nil
        if let call = acceptance.take() {
            let text = "node \(me) has got a matching state from another member, so nothing was accepted"
            effects.add(isAccepted ? .succeed(call) : .fail([call], RaftError(.invalidConfiguration, text)))
        }
        if !isAccepted, !settings.environment.trustsMajority, let restored = snapshots.newest {
            // The store keeps its newest snapshot, so this also removes an own one of the same entry.
            effects.add(.pruneSnapshots(endingBefore: restored.last.index.next))
        }
        let newest = digests.newest
        digests = LocalDigests()
        // The digest of a `Codable` state follows later, so this one is of the replaced state.
        if let newest, newest.scope == 0 || isAccepted { digests.note(newest) }
        effects.add(.setGate(.repaired))
        // A leader orders them at the end of its step, with their callers.
        if leader != me { orderApply(&effects) }
    }
}

extension LeaderRules {
    /// Whether this leader's state decides where no majority of its own build does. It must have matched all seals for that.
    func winsSplits(_ state: borrowing NodeState) -> Bool {
        state.settings.sealsAnswers && state.repair == nil && state.lastApplied >= openingIndex
            && state.membership.current?.policy.version ?? .first >= .seals
    }

    /// The digest with which a member has lost; nil if there is none.
    func losingDigest(of member: NodeID, _ state: borrowing NodeState) -> StateDigest? {
        guard let comparison = verdicts(about: member), let configuration = state.membership.current else { return nil }
        let voters = configuration.voters.filter { !configuration.isWitness($0) }
        let others = progress.filter { $0.facts.state.build != state.build }.map(\.peer)
        var jury = StateComparison.Jury(voters: voters, leader: state.me)
        jury.ofLeadersBuild = voters.filter { !others.contains($0) }
        // A state machine's own digest may be computed in another way by each build.
        let spansBuilds = states.differing.isEmpty
        guard spansBuilds || !others.contains(member) else { return nil }
        if winsSplits(state) {
            let copies = DataCopies(configuration, progress, state)
            jury.awaited = jury.ofLeadersBuild.filter { id in
                !copies.isSilent(id) && position(of: id).map { progress[$0].facts.isClosed } != true
            }
        }
        return comparison.losingDigest(of: member, jury)
    }

    /// The comparison that may outvote a member; nil if none has found a difference.
    func verdicts(about member: NodeID) -> StateComparison? {
        if !states.differing.isEmpty { return states }
        return codedStates.differing.isEmpty ? nil : codedStates.comparison(of: member)
    }

    /// Drops the digests of a closed member, so that they outvote nobody.
    mutating func forgetDigests(of member: NodeID) {
        states.forget(member)
        codedStates.forget(member)
    }

    /// Sends a snapshot to each peer that asks for one, and notices if this node needs one. Called once per heartbeat.
    mutating func repairStates(_ state: inout NodeState, _ effects: inout Effects) {
        if let digest = losingDigest(of: state.me, state) { state.noteOutvoted(digest, &effects) }
        reviewWriteStop(&state, &effects)
        guard state.repair == nil else { return forgetDigests(of: state.me) }
        for at in progress.indices {
            guard let needed = progress[at].facts.neededState, needed <= state.applyOrdered else { continue }
            let peer = progress[at].peer
            let report = progress[at].facts.state
            // A push of a later state does not count: it may wait for an entry that has trapped.
            let index = max(needed, state.lastApplied)
            let isUnderWay = pushes.contains { $0.peers.contains(peer) && $0.index <= index }
            // An operator waits for the end of an acceptance.
            if report.isOffered { repairPauses[peer] = nil }
            guard progress[at].stream != nil, !isUnderWay,
                repairPauses[peer, default: RepairPause()]
                    .begins(for: report.build, copyThrough: state.seals.copyThrough, now: state.now)
            else { continue }
            push(to: peer, PendingSnapshot { _ in }, &state, &effects)
        }
    }
}
