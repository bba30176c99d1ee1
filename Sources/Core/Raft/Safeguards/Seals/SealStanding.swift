/// What a node knows of its replica's ``SealLedger``.
struct SealStanding: Equatable, Sendable {
    /// The first applied entry that has shown something, and that no applied seal covers.
    var unsealedFrom: LogIndex?
    var stop: WriteStop?
    /// See ``SealLedger/copyThrough``.
    var copyThrough: LogIndex = 0
    /// See ``RecordedShapes/lacksOwn``.
    var lacksOwnShapes = false

    /// Whether all that this replica has shown through an entry has met its seal.
    func isSealed(through index: LogIndex) -> Bool { unsealedFrom.map { $0 > index } ?? true }
}

/// What the Applier tells its node about seals and differences.
enum SealEvent: Sendable {
    case standing(SealStanding)
    /// The answer to ``Effect/seal(in:reaching:)``. The seal is nil if none was due.
    case made(Seal?, through: LogIndex, in: Term)
    case differs(StateDifference)
    /// A repair has found where the two states differed.
    case field(String)
    /// The answer to ``Effect/acceptState(through:)``.
    case accepted
    /// The node is about to make its last snapshot, which must hold all its answers.
    case leaving
    /// A state that differs has failed on a later entry, and stays at this one whatever was ordered.
    case stuck(after: LogIndex)
}

extension NodeState {
    mutating func note(_ event: SealEvent, _ effects: inout Effects) {
        switch event {
        case .standing(let standing):
            if standing.stop == nil, seals.stop != nil { differingField = nil }
            seals = standing
        case .made: break  // Only a leader logs seals.
        case .differs(let difference): close(for: difference, &effects)
        case .field(let place): differingField = place
        case .accepted: if repair == .accepting { endRepair(&effects) }
        case .leaving: isLeaving = true
        case .stuck(let index): if repair == .waiting { stuckAfter = index }
        }
    }

    /// Whether the newest snapshot may still turn out to be wrong. The log and the older ones are kept until that is known. A
    /// full disk cannot wait, because it may lack the room for the seal.
    var hasUnsealedSnapshot: Bool {
        guard seals.unsealedFrom != nil, room.ofDisk == nil, let newest = snapshots.newest else { return false }
        return !seals.isSealed(through: newest.last.index)
    }

    /// Whether a stop of writes needs a snapshot of this state. The replay after a restart might not reach it again, even if it
    /// has matched so far.
    var mustKeepStoppedState: Bool {
        seals.copyThrough > snapshots.newest?.last.index ?? 0 && seals.unsealedFrom == nil
            && lastApplied >= seals.copyThrough
    }

    /// What this node tells its leader in each answer to a heartbeat.
    var stateReport: StateReport {
        var report = StateReport(build: build, unsealedFrom: repair == nil ? seals.unsealedFrom : nil)
        report.difference = difference
        report.declaresChange = settings.acceptsChangedReplay
        report.isOffered = repair == .waiting && hasAcceptance
        if seals.stop != nil { report.field = differingField }
        return report
    }

    /// The newest digest that may be compared. An unsealed one could outvote the leader that has answered.
    var comparableDigest: StateDigest? {
        guard repair == nil else { return nil }
        return digests.list.last { seals.isSealed(through: $0.index) }
    }
}

/// What a member tells its leader about its state.
package struct StateReport: Hashable, Sendable {
    /// See ``Configuration/build``; 0 from a member of 0.8.0.
    package var build: UInt64 = 0
    /// See ``SealStanding/unsealedFrom``.
    package var unsealedFrom: LogIndex?
    /// Nil unless the member is closed.
    package var difference: StateDifference?
    /// Whether its release sets ``Configuration/acceptsChangedReplay``.
    package var declaresChange = false
    /// Whether an operator has accepted its state, so that it should lead.
    package var isOffered = false
    /// During a stop of writes: where its replaced state differed.
    package var field: String?

    package init(build: UInt64 = 0, unsealedFrom: LogIndex? = nil) {
        self.build = build
        self.unsealedFrom = unsealedFrom
    }
}
