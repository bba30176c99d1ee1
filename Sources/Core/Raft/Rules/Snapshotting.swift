/// Decides when to build a snapshot, how much of the log to purge, and when old snapshots go. The same in every role.
enum Snapshotting {
    /// Requests a snapshot of everything that is committed so far.
    static func trigger(_ call: PendingSnapshot, _ state: inout NodeState, _ effects: inout Effects) {
        if state.snapshots.isEnabled {
            state.snapshots.request(call, through: state.applyOrdered)
        } else {
            effects.add(.fail([call], unable("its state machine does not support them, or it has no snapshot store")))
        }
    }

    /// Ignores events that do not concern snapshots.
    static func handle(_ event: Message.LocalEvent, _ state: inout NodeState, _ effects: inout Effects) {
        switch event {
        case .snapshotBuilt(let manifest) where state.repair != nil && state.settings.sealsAnswers:
            // It was too late to abort it.
            effects.add(.fail(state.snapshots.end(manifest.id), unable("its state differs")))
            effects.add(.discardSnapshot(manifest.id))
        case .snapshotBuilt(let manifest):
            state.snapshots.provisional = state.snapshots.damaged == nil ? manifest.id : nil
            let callers = state.snapshots.end(manifest.id)
            state.snapshots.succeeded(now: state.now)
            state.record(manifest)
            effects.add(.succeedSnapshot(callers, manifest))
            effects.info("built \(manifest)")
        case .snapshotFailed(let id, let error):
            let callers = state.snapshots.end(id)
            state.snapshots.failed(now: state.now, &state.random)
            state.snapshots.failures = (state.snapshots.failures.count + 1, error.message)
            if error.isFaultOfSnapshot { state.snapshots.problem = error.message }
            effects.add(.fail(callers, error))
            effects.warn("snapshot \(id) could not be built: \(error.message)")
        case .snapshotUnreadable(let id, let error):
            state.snapshots.noteDamage(id)
            state.snapshotRecipient = nil
            effects.alarm("snapshot \(id) cannot be read and is being replaced: \(error.message)")
        case .logUnreadable(let index):
            // Nothing is kept for peers, which could not be sent these entries anyway.
            guard case .none = state.repair, state.snapshots.damaged == nil, index > state.log.purged.index,
                index <= min(state.snapshots.newest?.last.index ?? 0, state.lastApplied),
                let term = state.log.term(at: index)
            else { break }
            state.snapshots.provisional = nil
            state.purge(through: LogID(term: term, index: index), &effects)
        case .snapshotInstalled(let manifest):
            effects.info("the state machine continues from \(manifest)")
            if state.repair == .installing(manifest.id) { state.endRepair(&effects) }
        default:
            break
        }
    }

    private static func unable(_ reason: String) -> RaftError {
        RaftError(.snapshotFailed, "this node builds no snapshots: \(reason)")
    }

    /// Handles a piece that was stored for a leader that this node no longer follows, so no reply is needed. A complete
    /// snapshot is used if it certainly belongs to this log. Otherwise it stays on disk for the next start, which
    /// compares it with the log again.
    static func finishAbandonedPiece(_ piece: SnapshotPieceResult, _ state: inout NodeState, _ effects: inout Effects) {
        let manifest = piece.manifest
        switch piece.outcome {
        case .written: break
        case .failed(let error):
            state.snapshots.receiver.end(manifest.id)
            effects.warn("\(manifest) could not be received: \(error.message)")
        case .durable:
            state.snapshots.receiver.end(manifest.id)
            let last = manifest.last
            guard last.index <= state.commitIndex, let term = state.log.term(at: last.index) else { return }
            if term == last.term { state.record(manifest) } else { effects.add(.discardSnapshot(manifest.id)) }
        }
    }

    /// Builds a snapshot, purges the log and removes old snapshots if it is time. Called at the end of each step.
    ///
    /// - Parameters:
    ///   - held: The log after this entry is kept for a peer that receives a snapshot.
    ///   - lagging: The log after this entry is kept for a peer that catches up from it.
    static func maintain(
        _ state: inout NodeState, keepingLogAfter held: LogIndex?, lagging: LogIndex? = nil, _ effects: inout Effects
    ) {
        guard state.snapshots.isEnabled else { return }
        guard case .none = state.repair else {
            let calls = state.snapshots.takeRequests()
            if !calls.isEmpty { effects.add(.fail(calls, unable("its state differs"))) }
            return
        }
        build(&state, &effects)
        // The log and the older snapshots are all that is left of a snapshot that cannot be read.
        guard state.snapshots.damaged == nil, !state.hasUnsealedSnapshot else { return }
        state.snapshots.provisional = nil
        purge(&state, held: held, lagging: lagging, &effects)
        prune(&state, &effects)
    }

    /// Keeps the newest snapshot, and its predecessor as a fallback if the log continues from that. A transfer or a backup of
    /// an older one has opened it, and can read it to its end.
    private static func prune(_ state: inout NodeState, _ effects: inout Effects) {
        guard state.snapshots.isPruningDue, let newest = state.snapshots.newest else { return }
        // After an installation, the state machine may not have opened its snapshot yet.
        guard state.lastApplied >= state.log.purged.index else { return }
        state.snapshots.isPruningDue = false
        let needed = state.snapshots.hasLargePredecessor ? newest.last : state.log.purged
        effects.add(.pruneSnapshots(endingBefore: needed.index))
    }

    private static func build(_ state: inout NodeState, _ effects: inout Effects) {
        let applied = state.lastApplied
        if state.snapshots.requestedThrough > applied, let shortage = state.room.ofState ?? state.room.trap {
            // These callers would hold up the snapshot that makes room, or that repairs a member.
            effects.add(.fail(state.snapshots.takeRequests(), shortage))
        }
        // After an installation, wait until the state machine has switched to the new snapshot.
        guard state.snapshots.building == nil, applied >= state.log.purged.index, !state.isStopping else { return }
        // The caller may have seen entries applied that the state machine has not reported to this node yet.
        guard applied >= state.snapshots.requestedThrough else { return }
        let isWanted = state.snapshots.isWanted
        let newest = state.snapshots.newest
        let from = newest?.last.index ?? 0
        if isWanted, state.snapshots.damaged == nil {
            if let newest, from >= applied {
                effects.add(.succeedSnapshot(state.snapshots.takeRequests(), newest))
                return
            }
            if applied == 0 {
                effects.add(.fail(state.snapshots.takeRequests(), unable("it has not applied anything yet")))
                return
            }
        }
        // A start from an older snapshot is behind the damaged one, and a snapshot of that state would not replace it.
        guard state.snapshots.mayBegin(state.now), applied > 0, applied >= from else { return }
        // Snapshots that follow each other faster than seals would never allow a purge.
        guard isWanted || !state.hasUnsealedSnapshot else { return }
        guard
            isWanted || state.lastSkipped(through: applied) > from || makesRoom(state) || state.mustKeepStoppedState
                || state.settings.snapshotPolicy.isDue(
                    entries: applied.distance(above: from), bytes: state.log.bytes(after: from, through: applied),
                    stateBytes: newest?.byteCount ?? 0, age: state.now - state.snapshots.since,
                    chance: (newest?.id.number ?? 0) ^ state.snapshots.builder.rawValue,
                    buildTime: state.snapshots.buildTime)
        else { return }
        let number = state.random.next()
        let id = SnapshotID(
            builder: state.snapshots.builder,
            number: state.settings.environment.replayCheck?.stamp?.stamping(number) ?? number)
        state.snapshots.begin(id, now: state.now)
        effects.add(.buildSnapshot(id))
    }

    /// Whether a node with a budget is short of room, and a snapshot would let it purge a part of its log.
    private static func makesRoom(_ state: borrowing NodeState) -> Bool {
        guard state.logShortage != nil, state.stateBudget != nil else { return false }
        let bytes = state.log.bytes(after: state.snapshots.newest?.last.index ?? 0, through: state.lastApplied)
        return bytes > state.settings.maximumKeptBytes
    }

    /// Purges only what a durable snapshot covers, what the state machine has applied, and what no peer needs.
    private static func purge(_ state: inout NodeState, held: LogIndex?, lagging: LogIndex?, _ effects: inout Effects) {
        var target = min(state.snapshots.purgeable, state.lastApplied)
        guard target > state.log.purged.index else { return }
        // The next build may rehearse these entries. Its start purges them.
        if state.settings.environment.isApplication, state.settings.environment.replayCheck?.isStopping == true {
            return
        }
        if let lagging, lagging < target {
            // Once per snapshot, and not after each of the peer's answers: a purge is a write to the log.
            if state.snapshots.isPurgedInPart { return }
            state.snapshots.isPurgedInPart = true
            state.settings.reached(.logKeptForLaggingPeer)
            target = lagging
        }
        if let held, held < target,
            state.log.bytes(after: held, through: state.log.last.index) <= state.settings.maximumHeldBytes
        {
            target = held
        }
        guard target > state.log.purged.index, let term = state.log.term(at: target) else { return }
        state.purge(through: LogID(term: term, index: target), &effects)
    }
}

extension NodeState {
    /// Notes a durable snapshot, and how much of the log it makes unnecessary.
    mutating func record(_ manifest: SnapshotManifest) {
        let last = manifest.last.index
        let byEntries = last.advanced(by: -settings.maximumKeptEntries)
        let byBytes = log.index(before: last, maximumBytes: settings.maximumKeptBytes)
        snapshots.note(manifest, purgeable: max(byEntries, byBytes, lastSkipped(through: last)), now: now)
    }

    /// The last entry of the log that this node skips; 0 if there is none. It is purged as soon as possible: a member that
    /// is added later does not skip it, and must get a snapshot instead.
    func lastSkipped(through index: LogIndex) -> LogIndex {
        let passed = room.lastPassed <= index ? room.lastPassed : 0
        guard !settings.skippedEntries.isEmpty else { return passed }
        return settings.skippedEntries.filter { $0.index <= index && log.term(at: $0.index) == $0.term }.map(\.index)
            .reduce(passed, max)
    }
}
