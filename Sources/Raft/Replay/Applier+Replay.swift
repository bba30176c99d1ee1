internal import Logging

// Marks the state regularly, and checks at the next start that the log still leads to it.

extension Applier {
    /// From this size of its snapshot on, the fingerprints of a state would be much of a start.
    private static var largeStateBytes: UInt64 { 64 << 10 }

    func checkReplayAndMark(_ start: ApplierStart) throws(RaftError) {
        // The same program is never refused, and its earlier mark still holds.
        let needsNoWait =
            logger != nil && isSameProgram
            && start.snapshots.contains { $0.last == lastAppliedID && $0.byteCount >= Self.largeStateBytes }
            && CodedState.of(machine)?.isIndependentCopy == true
        try checkReplay(start, comparesLater: needsNoWait)
        markRegularly(isDue: !needsNoWait)
    }

    /// Whether this build has made the earlier mark.
    private var isSameProgram: Bool {
        guard let check = settings.environment.replayCheck, let mark = check.earlier else { return false }
        return !check.build.isEmpty && check.build == mark.build && settings.applicationVersion == mark.version
    }

    /// Applies the log through the marked entry, which is committed because it was applied.
    ///
    /// This is part of the start. So a program that is refused has not voted, raised a version or made a snapshot, and the
    /// earlier one can take its place.
    private func checkReplay(_ start: ApplierStart, comparesLater: Bool) throws(RaftError) {
        guard let check = settings.environment.replayCheck, let mark = check.earlier, machine.lastApplied == nil else {
            return
        }
        // The mark of an outvoted state is wrong, and the state is about to be replaced.
        guard settings.environment.past != .outvoted else { return }
        let (first, last) = (lastAppliedID.index.next, mark.entry.index)
        guard first <= last, last <= start.logEnd.index, trapped.nextIndex.map({ $0 > last }) ?? true,
            traps?.refusal(of: .savingState) == nil, traps?.refusal(of: .digestingState) == nil,
            !settings.skippedEntries.contains(where: { (first...last).contains($0.index) }),
            try reader.readNow(from: last, through: last, maximumBytes: 1).last == mark.entry
        else { return }
        guard let before = comparesLater ? StateFingerprint(fields: [:]) : fingerprint(for: check) else { return }
        while lastAppliedID.index < last {
            let next = lastAppliedID.index.next
            let batch = try reader.readNow(
                from: next, through: min(last, runEnd(from: next)), maximumBytes: settings.maximumApplyBytes)
            apply([batch], calls: [], mayWait: false)
            if let failure { throw failure }
        }
        if comparesLater { return compareLater(with: mark, since: first, check) }
        guard let fields = fingerprint(for: check)?.differences(from: mark.state, start: before) else { return }
        check.state.withLock { $0.compared = mark.entry }
        guard !fields.isEmpty else { return }
        let finding = mark.finding(fields, since: first, in: settings.applicationVersion)
        // A refusal would keep all members down after a power cut, and there is no earlier program to go back to.
        if isSameProgram { return start.findings.withLock { $0.warnings.append("\(finding). \(sameProgramAdvice)") } }
        guard !settings.acceptsChangedReplay, settings.comparesCodableStates else {
            return start.findings.withLock { $0.warnings.append(finding) }
        }
        let cause =
            settings.applicationVersion < mark.version
            ? "Version \(mark.version) has applied them differently. If you go back from it, accept the new state"
            : "Either `apply` has changed for old entries, or it is not deterministic. Nothing was changed, so the earlier program still starts"
        throw RaftError(
            .stateMachine,
            "\(finding). \(cause). To accept the new state, set acceptsChangedReplay, or remove the file `applied` from the data directory: see docs/library/change-your-program.md"
        )
    }

    /// Compares a copy of the state on the snapshots' thread.
    private func compareLater(with mark: ReplayMark, since first: LogIndex, _ check: ReplayCheck) {
        guard let builder else { return }
        // Only an independent copy gets here.
        nonisolated(unsafe) let copy: Any = machine
        builder.betweenBuilds { [traps, logger] in
            guard !builder.hasStopped, let state = try? traps.runOnState(.savingState, { check.fingerprint(copy) })
            else { return }
            let fields = state.differences(from: mark.state, start: StateFingerprint(fields: [:]))
            check.state.withLock { $0.compared = mark.entry }
            guard !fields.isEmpty else { return }
            logger?.warning("\(mark.finding(fields, since: first, in: mark.version)). \(sameProgramAdvice)")
        }
    }

    /// Nil if the program has trapped in that. It may call the state machine's digest.
    private func fingerprint(for check: ReplayCheck) -> StateFingerprint? {
        guard traps?.refusal(of: .digestingState) == nil else { return nil }
        return try? traps.runOnState(.savingState) { check.fingerprint(machine) }
    }

    /// Marks the state every second, or as often as half a percent of the time allows.
    private func markRegularly(isDue: Bool = true) {
        guard settings.environment.replayCheck != nil, failure == nil, !isClosed else { return }
        let began = loop.now
        if isDue { markState() }
        // A host may have thousands of states.
        let factor = settings.environment.share == nil ? 1 : 60
        let pause = min(max(.seconds(1), (loop.now - began) * 200) * factor, .seconds(300))
        loop.after(pause, Block { [weak self] in self?.onLoop { $0.markRegularly() } })
    }

    /// - Parameter isReplaced: whether the state has come from a snapshot, perhaps of an entry that is marked already.
    func markState(isReplaced: Bool = false) {
        guard let check = settings.environment.replayCheck, failure == nil else { return }
        let entry = lastAppliedID
        guard check.state.withLock({ exchange(&$0.marked, with: entry) }) != entry || isReplaced else { return }
        // A state in files is not replayed.
        let state = machine.lastApplied == nil ? fingerprint(for: check) : nil
        check.state.withLock { $0.isSmall = state?.valueCount ?? .max <= ReplayCheck.maximumValueCount }
        guard let state, !state.fields.isEmpty, entry != .zero else { return }
        check.save(ReplayMark(entry: entry, version: settings.applicationVersion, build: check.build, state: state))
    }
}

private let sameProgramAdvice =
    "The program is the same, so `apply` is not deterministic; TestCluster names the command"

extension ReplayMark {
    fileprivate func finding(_ fields: [String], since first: LogIndex, in ownVersion: UInt32) -> String {
        let names = fields.prefix(8).map { $0.isEmpty ? "the state" : $0 }.joined(separator: ", ")
        return
            "entries \(first) to \(entry.index) lead to another state in this program (version \(ownVersion)) than they did before (version \(version)); it differs in: \(names)"
    }
}
