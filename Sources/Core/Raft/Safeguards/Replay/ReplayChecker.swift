internal import Logging

/// Notices that the log leads to another state than it did before a restart.
///
/// While the node runs, this type regularly saves a ``ReplayMark``: the last applied entry with a fingerprint of the state.
/// At the next start it applies the log through that entry, which is committed because it was applied, and compares the
/// fingerprints. A difference means that `apply` has changed for old entries, or is not deterministic.
///
/// The comparison is part of the start. So a program that is refused has not voted, raised a version or made a snapshot, and
/// the earlier one can take its place.
struct ReplayChecker {
    /// From this size of its snapshot on, the fingerprints of a state would take much of a start's time.
    private static let largeStateBytes: UInt64 = 64 << 10

    private let check: ReplayCheck
    /// The ``Configuration/applicationVersion`` of this program.
    private let version: UInt32

    /// Nil if the node keeps no marks.
    init?(_ settings: Configuration) {
        guard let check = settings.environment.replayCheck else { return nil }
        self.check = check
        version = settings.applicationVersion
    }

    /// Whether this build has made the earlier mark.
    private var isSameProgram: Bool { check.isOfSameProgram(version: version) }

    /// Whether this build has written a snapshot.
    func isOfThisProgram(_ contents: borrowing SnapshotContents) -> Bool { check.stamp?.isOn(contents.id) ?? false }

    // MARK: Comparing

    /// Checks the earlier mark, and begins to make new ones. Call it when the state machine was opened.
    ///
    /// - Parameter firstTrap: the first entry ahead at which this replica has trapped.
    /// - Throws: if the program must not start.
    func begin(_ start: ApplierStart, firstTrap: LogIndex?, in applier: isolated some ApplierContext) throws(RaftError)
    {
        let restored = applier.lastAppliedID.index
        let inherited = isSameProgram ? check.earlier?.origin : nil
        check.state.withLock { $0.origin = min(inherited ?? restored, restored) }
        let comparesLater = mayCompareLater(start, in: applier)
        if let mark = check.earlier, try canReplay(to: mark, start, firstTrap: firstTrap, in: applier) {
            if comparesLater {
                try compareLater(with: mark, in: applier)
            } else if let warning = try compareNow(with: mark, in: applier) {
                start.findings.withLock { $0.warnings.append(warning) }
            }
        }
        markRegularly(isDue: !comparesLater, in: applier)
    }

    /// The same program is never refused, and its earlier mark still holds. So its start need not wait for the fingerprint
    /// of a large state. A trial has no logger, and no node that could close later.
    private func mayCompareLater(_ start: ApplierStart, in applier: isolated some ApplierContext) -> Bool {
        guard applier.logger != nil, isSameProgram else { return false }
        let restored = applier.lastAppliedID
        let isLarge = start.snapshots.contains { $0.last == restored && $0.byteCount >= Self.largeStateBytes }
        return isLarge && CodedState.of(applier.machine)?.isIndependentCopy == true
    }

    private func canReplay(
        to mark: ReplayMark, _ start: ApplierStart, firstTrap: LogIndex?, in applier: isolated some ApplierContext
    ) throws(RaftError) -> Bool {
        // A state in files is not replayed.
        guard applier.machine.lastApplied == nil else { return false }
        // The mark of an outvoted state is wrong, and the state is about to be replaced.
        guard applier.settings.environment.past != .outvoted else { return false }
        let first = applier.lastAppliedID.index.next
        let last = mark.entry.index
        guard first <= last, last <= start.logEnd.index else { return false }
        // The start must not run code that has trapped before.
        if let firstTrap, firstTrap <= last { return false }
        let traps = applier.traps
        guard traps?.refusal(of: .savingState) == nil, traps?.refusal(of: .digestingState) == nil else { return false }
        // Skipping an entry is meant to change the state.
        if applier.settings.skippedEntries.contains(where: { (first...last).contains($0.index) }) { return false }
        return try applier.reader.readNow(from: last, through: last, maximumBytes: 1).last == mark.entry
    }

    /// Returns false if a state that has failed a seal cannot go on. The node then starts closed.
    private func replay(to mark: ReplayMark, in applier: isolated some ApplierContext) throws(RaftError) -> Bool {
        while applier.lastAppliedID.index < mark.entry.index {
            do { try applier.applyFromLog(notBeyond: mark.entry.index, mayWait: false) } catch {
                guard applier.failure == nil, applier.gate.isOutvoted else { throw error }
                return false
            }
        }
        return true
    }

    /// Returns a warning about a difference that is accepted, and throws for any other.
    private func compareNow(with mark: ReplayMark, in applier: isolated some ApplierContext) throws(RaftError)
        -> String?
    {
        let first = applier.lastAppliedID.index.next
        guard let before = fingerprint(in: applier) else { return nil }
        guard try replay(to: mark, in: applier), let after = fingerprint(in: applier) else { return nil }
        let fields = after.differences(from: mark.state, start: before)
        check.state.withLock { $0.compared = mark.entry }
        guard !fields.isEmpty else { return nil }

        let finding = mark.finding(fields, since: first, in: version)
        let settings = applier.settings
        // There is no earlier program to go back to. The node runs, so that it can get the state of another member.
        if isSameProgram {
            if settings.sealsAnswers { applier.gate.close(for: .inReplay(finding), telling: applier.node) }
            return "\(finding). \(sameProgramAdvice)"
        }
        if settings.acceptsChangedReplay || !settings.comparesCodableStates { return finding }
        let cause =
            version < mark.version
            ? "Version \(mark.version) has applied them differently. If you go back from it, accept the new state"
            : "Either `apply` has changed for old entries, or it is not deterministic. Nothing was changed, so the earlier program still starts"
        throw RaftError(
            .stateMachine,
            "\(finding). \(cause). To accept the new state, set acceptsChangedReplay: see docs/library/change-your-program.md"
        )
    }

    /// Replays the log now, and compares a copy of the state on the snapshots' thread.
    private func compareLater(with mark: ReplayMark, in applier: isolated some ApplierContext) throws(RaftError) {
        let first = applier.lastAppliedID.index.next
        guard try replay(to: mark, in: applier), let builder = applier.builder else { return }
        // Only an independent copy gets here.
        nonisolated(unsafe) let copy: any StateMachine = applier.machine
        let isReplicated = applier.settings.sealsAnswers
        builder.betweenBuilds {
            [check, traps = applier.traps, logger = applier.logger, gate = applier.gate, node = applier.node] in
            guard !builder.hasStopped, let state = try? traps.runOnState(.savingState, { check.fingerprint(copy) })
            else { return }
            let fields = state.differences(from: mark.state, start: StateFingerprint(fields: [:]))
            check.state.withLock { $0.compared = mark.entry }
            guard !fields.isEmpty else { return }
            let finding = mark.finding(fields, since: first, in: mark.version)
            if isReplicated { gate.close(for: .inReplay(finding), telling: node) }
            logger?.warning("\(finding). \(sameProgramAdvice)")
        }
    }

    /// Nil if the program has trapped in encoding its state or in its digest. A fingerprint may need either.
    private func fingerprint(in applier: isolated some ApplierContext) -> StateFingerprint? {
        guard applier.traps?.refusal(of: .digestingState) == nil else { return nil }
        return try? applier.traps.runOnState(.savingState) { check.fingerprint(applier.machine) }
    }

    // MARK: Marking

    /// No build is expected to reach the state at a stop again, so a ``Rehearsal`` begins with the snapshot of that state.
    func noteWriteStop(through index: LogIndex) {
        check.state.withLock { $0.origin = max($0.origin ?? index, index) }
    }

    /// Marks the state every second, or as often as half a percent of the time allows.
    func markRegularly(isDue: Bool = true, in applier: isolated some ApplierContext) {
        guard applier.isRunning else { return }
        let began = applier.loop.now
        if isDue { markState(in: applier) }
        let spent = applier.loop.now - began
        var pause = max(.seconds(1), spent * 200)
        // A host may have thousands of states.
        if applier.settings.environment.share != nil { pause *= 60 }
        applier.events.post(.replayMarkIsDue, after: min(pause, .seconds(300)))
    }

    /// - Parameter isReplaced: whether the state has come from a snapshot, perhaps of an entry that is marked already.
    func markState(isReplaced: Bool = false, in applier: isolated some ApplierContext) {
        // The mark of the state that has answered must outlive a wrong one.
        guard applier.failure == nil, isReplaced || !applier.gate.isOutvoted else { return }
        let entry = applier.lastAppliedID
        if isReplaced { check.state.withLock { $0.origin = entry.index } }
        let lastMarked = check.state.withLock { exchange(&$0.marked, with: entry) }
        guard lastMarked != entry || isReplaced else { return }
        // A state in files is not replayed.
        let state = applier.machine.lastApplied == nil ? fingerprint(in: applier) : nil
        let valueCount = state?.valueCount ?? .max
        check.state.withLock { $0.isSmall = valueCount <= ReplayCheck.maximumValueCount }
        guard let state, !state.fields.isEmpty, entry != .zero else { return }
        var mark = ReplayMark(entry: entry, version: version, build: check.build, state: state)
        mark.origin = check.state.withLock { $0.origin }
        check.save(mark)
    }
}

private let sameProgramAdvice =
    "The program is the same, so `apply` is not deterministic; TestCluster names the command"

extension StateDifference {
    fileprivate static func inReplay(_ finding: String) -> Self { Self("does not reach its earlier state: \(finding)") }
}

extension ReplayMark {
    fileprivate func finding(_ fields: [String], since first: LogIndex, in ownVersion: UInt32) -> String {
        let names = fields.prefix(8).map { $0.isEmpty ? "the state" : $0 }.joined(separator: ", ")
        return
            "entries \(first) to \(entry.index) lead to another state in this program (version \(ownVersion)) than they did before (version \(version)); it differs in: \(names)"
    }
}
