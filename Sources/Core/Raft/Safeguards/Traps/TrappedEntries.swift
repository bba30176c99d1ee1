/// Keeps a replica from applying an entry at which it has trapped, until the log says what to do with that entry.
///
/// After the restart, the entry is *ahead*. When it is the next one to apply, the replica *waits*: it reports its trap in a
/// ``TrapNote``, and reads the committed entries that follow without applying them. The node goes on voting and storing, so
/// the notes of the members are committed like any other entries. The wait ends in one of two ways:
///
/// - The ``PassOverRules`` find enough reports. The entry is *passed over*: it is left out of its run.
/// - The trap is no longer held, because the program has changed or an operator has released it. The replica withdraws its
///   report through the log, and then tries the entry again.
///
/// Every replica reads the same notes in the same order, so all reach the same decision.
struct TrappedEntries {
    /// A number is that of the trap, by which an event of an earlier wait is recognized.
    enum Event: Sendable {
        case tick(number: UInt64)
        case entriesRead(Result<EntryBatch, RaftError>, number: UInt64)
        /// A report or a withdrawal may not have reached the log.
        case noteFailed
        /// The note that this entry was passed over may not have reached the log.
        case announcementFailed(LogID)
    }

    private struct Wait {
        var trap: Trap
        let place: Trap.Place
        var rules: PassOverRules
        /// The last entry that the rules have read.
        var readThrough: LogIndex
        var isReading = false
        /// See ``TrapNote/Testimony/heldEntries``.
        var heldEntries: [LogID] = []
        /// The number of ticks until the note is sent again.
        var resendsIn = 0
    }

    private static let tickInterval = Duration.milliseconds(50)
    private static let resendTickCount = 20
    private static let maximumHeldEntryCount = 4096

    /// The traps at entries that are not reached yet, by index.
    private var ahead: [Trap] = []
    private var wait: Wait?
    /// The entries after `base` that are passed over, with the timers that have trapped in them.
    private var passed: [LogID: Set<String>]
    /// The entries before which it waits because a note says that they were passed over.
    private var announced: Set<LogID> = []
    /// The last entry of the state that was opened or restored.
    private var base: LogIndex = 0
    /// See ``Configuration/skippedEntries``. They need no decision.
    private let skipped: Set<LogID>

    /// - Parameter passed: for a replay without a ledger of traps, which has looked up the decisions beforehand.
    init(skipped: Set<LogID>, passed: [LogID: Set<String>] = [:]) {
        self.skipped = skipped
        self.passed = passed
    }

    var isWaiting: Bool { wait != nil }
    /// Whether any entry still needs a decision.
    var hasUndecided: Bool { wait != nil || !ahead.isEmpty }
    var hasPassed: Bool { !passed.isEmpty }
    /// The next entry before which the replica will wait.
    var nextIndex: LogIndex? { ahead.first?.place?.entry.index }
    var lastPassed: LogIndex { passed.keys.map(\.index).max() ?? 0 }

    /// Begins anew with the traps in the ledger. Call it when the state was opened or replaced.
    mutating func begin(isStart: Bool, in applier: isolated some ApplierContext) throws(RaftError) {
        guard let traps = applier.traps else { return }
        traps.noteApplied(through: applier.lastAppliedID.index)
        if isWaiting { endWait(in: applier) }
        self = TrappedEntries(skipped: skipped)
        base = applier.lastAppliedID.index
        for trap in traps.atEntries {
            guard let place = trap.place else { continue }
            if place.entry.index > base {
                ahead.append(trap)
            } else if place.standing == .wronglyApplied, isStart {
                throw Self.divergence(at: place.entry)
            } else if place.standing != .passed {
                traps.forget(trap)
            }
        }
    }

    /// - Throws: if the log could not be read.
    mutating func receive(_ event: Event, in applier: isolated some ApplierContext) throws(RaftError) {
        guard applier.isRunning else { return }
        switch event {
        case .tick(let number): tick(number, in: applier)
        case .entriesRead(let result, let number):
            guard wait?.trap.number == number, !applier.isInstalling else { return }
            read(try result.get(), in: applier)
        case .noteFailed: wait?.resendsIn = 0
        case .announcementFailed(let entry): announce(entry, in: applier)
        }
    }

    // MARK: Notes

    /// Reads the notes of a run, before it is applied.
    ///
    /// - Returns: false if the run must begin again, because the others have passed over one of its entries.
    /// - Throws: if this replica has applied an entry that the others have passed over. It has joined after their decision,
    ///   with a program that does not trap, and before they had purged the entry.
    mutating func readNotes(
        in entries: [EntryBatch], after lastApplied: LogIndex, _ traps: ReplicaTraps, mayWait: Bool
    ) throws(RaftError) -> Bool {
        for batch in entries {
            for position in 0..<batch.count where batch.kind(at: position) == .blank {
                switch TrapNote(batch[position].payload) {
                case .hold(let number, let build, let subject)?:
                    // A hang that is met again in a replay is long over.
                    guard !subject.isHang || traps.isNew(batch.id(at: position).index) else { break }
                    traps.learn(subject, number: number, build: build)
                case .withdrawal(let number)?: traps.unlearn(number)
                case .passed(let entry)? where entry.index > base && !isLeftOut(entry):
                    let subject = TrapSubject(unread: entry)
                    let isInThisRun = entry.index > lastApplied && entry.index < batch.id(at: position).index
                    guard mayWait, isInThisRun, !announced.contains(entry) else {
                        traps.record(subject, at: entry, as: .wronglyApplied)
                        throw Self.divergence(at: entry)
                    }
                    announced.insert(entry)
                    ahead.insert(traps.record(subject, at: entry, as: .passed), at: 0)
                    return false
                default: break
                }
            }
        }
        return true
    }

    private func isLeftOut(_ entry: LogID) -> Bool { skipped.contains(entry) || passed[entry] != nil }

    private static func divergence(at entry: LogID) -> RaftError {
        RaftError(
            .stateMachine,
            "the other members have passed over entry \(entry) after a trap, and this one has not. Start it again; if it stops again, replace it with an empty member"
        )
    }

    // MARK: Waiting

    /// Whether the next entry is one at which this replica has trapped. Begins the wait if so.
    mutating func waits(before index: LogIndex, in applier: isolated some ApplierContext) -> Bool {
        while !isWaiting, nextIndex == index {
            let trap = ahead.removeFirst()
            guard let place = trap.place, let members = applier.members else { continue }
            if isLeftOut(place.entry) {
                applier.traps?.notePassed(trap)
                continue
            }
            let rules = PassOverRules(place.entry, in: members)
            let begun = Wait(trap: trap, place: place, rules: rules, readThrough: index.previous)
            wait = begun
            let reason = publishReason(for: begun, in: applier)
            applier.node.post(.local(.stateRoom(.trap(RaftError(.unavailable, reason)))))
            // Makes the node order the entries that it has held back.
            applier.node.post(.local(.applied(through: index.previous)))
            tick(trap.number, in: applier)
        }
        readAhead(in: applier)
        return isWaiting
    }

    /// Tells operators and refused clients why the replica waits.
    @discardableResult
    private func publishReason(for wait: Wait, in applier: isolated some ApplierContext) -> String {
        let ownID = applier.settings.id
        let missing = wait.rules.missing.filter { $0 != ownID }
        let others = missing.isEmpty ? "" : ". Members that have not reported this trap: \(missing)"
        let text = wait.trap.summary + (wait.place.standing == .unfinished ? "" : "\(others); see `raft held list`")
        applier.traps?.wait.withLock { $0 = text }
        applier.gate.explain(text)
        return text
    }

    private mutating func endWait(in applier: isolated some ApplierContext) {
        wait = nil
        applier.traps?.wait.withLock { $0 = nil }
        applier.gate.explain(nil)
        applier.node.post(.local(.stateRoom(.trap(nil))))
    }

    /// Reports the trap while it is held, and withdraws the report afterwards.
    private mutating func tick(_ number: UInt64, in applier: isolated some ApplierContext) {
        guard let wait, wait.trap.number == number, let traps = applier.traps else { return }
        applier.events.post(.trap(.tick(number: number)), after: Self.tickInterval)
        // Until the entry is read, it is not known to be the one that has trapped.
        guard wait.readThrough >= wait.place.entry.index else { return }

        if wait.place.standing == .unfinished {
            if !traps.delays(wait.place.entry) { resume(forgetting: wait.trap, in: applier) }
        } else if traps.ledger.held.contains(where: { $0.number == number && $0.build == traps.ledger.build }) {
            let isReported = wait.rules.standing[number] != nil
            guard wait.place.standing == .neverApplied, !isReported else { return }
            // Without snapshots the entry stays in the log, and each new member would have to trap at it.
            guard applier.builder != nil else { return }
            let subject = wait.trap.subject
            let report = TrapNote.Testimony(
                number: number, entry: wait.place.entry, member: applier.settings.id, incarnation: traps.own,
                timer: subject.activity.hasItems ? subject.item : "", heldEntries: wait.heldEntries)
            sendIfDue(.testimony(report), in: applier)
        } else if wait.place.standing == .perhapsApplied {
            // Such a trap is never reported, so there is nothing to withdraw.
            resume(forgetting: wait.trap, in: applier)
        } else {
            sendIfDue(.withdrawal(number: number), in: applier)
        }
    }

    private mutating func sendIfDue(_ note: TrapNote, in applier: isolated some ApplierContext) {
        guard wait?.resendsIn == 0 else {
            wait?.resendsIn -= 1
            return
        }
        wait?.resendsIn = Self.resendTickCount
        applier.traps?.send(note) { [events = applier.events] isSettled in
            if !isSettled { events.post(.trap(.noteFailed)) }
        }
    }

    /// Asks for the committed entries that the rules have not read.
    private mutating func readAhead(in applier: isolated some ApplierContext) {
        guard let wait, !wait.isReading, wait.readThrough < applier.lastOrdered else { return }
        self.wait?.isReading = true
        let events = applier.events
        let number = wait.trap.number
        applier.reader.read(
            from: wait.readThrough.next, through: applier.lastOrdered, maximumBytes: applier.settings.maximumApplyBytes
        ) { result in
            events.post(.trap(.entriesRead(result, number: number)))
        }
    }

    private mutating func read<Context: ApplierContext>(_ batch: EntryBatch, in applier: isolated Context) {
        guard var wait else { return }
        if batch.firstIndex == wait.place.entry.index {
            // The log has another entry at this index, so the trap says nothing about it.
            guard batch.id(at: 0) == wait.place.entry else { return resume(forgetting: wait.trap, in: applier) }
            if wait.place.standing != .passed, wait.trap.subject.isSame(TrapSubject(unread: wait.place.entry)) {
                // The process that has ended has left only the id of the entry.
                let subject = TrapSubject(batch[0], of: Context.Machine.Command.self)
                applier.traps?.rename(&wait.trap, to: subject.after(wait.trap.subject.failure))
            }
        }
        for position in 0..<batch.count {
            wait.rules.read(batch[position])
            if wait.rules.isDecided { return pass(wait, in: applier) }
            if wait.rules.withdrawn.contains(wait.trap.number) { return resume(forgetting: wait.trap, in: applier) }
        }
        // The report must fit into an entry.
        let room = min(Self.maximumHeldEntryCount, applier.settings.maximumCommandBytes / 32) - wait.heldEntries.count
        wait.heldEntries += Self.heldEntries(in: batch, in: applier).filter { $0 != wait.place.entry }.prefix(room)
        wait.readThrough = batch.lastIndex
        wait.isReading = false
        self.wait = wait
        publishReason(for: wait, in: applier)
        readAhead(in: applier)
    }

    private static func heldEntries<Context: ApplierContext>(in batch: EntryBatch, in applier: isolated Context)
        -> [LogID]
    {
        guard let ledger = applier.traps?.ledger else { return [] }
        let held = ledger.held.filter { $0.subject.activity == .command && !$0.subject.isHang }
        let names = Set(HoldRules.names(among: held).map(\.subject.family))
        guard !names.isEmpty else { return [] }
        let commands = (0..<batch.count).map { batch[$0] }.filter { $0.kind == .command || $0.kind == .sessionCommand }
        return commands.filter { names.contains(TrapSubject($0, of: Context.Machine.Command.self).family) }.map(\.id)
    }

    private mutating func resume(forgetting trap: Trap, in applier: isolated some ApplierContext) {
        applier.traps?.forget(trap)
        endWait(in: applier)
        applier.wake()
    }

    // MARK: Passing over

    private mutating func pass(_ wait: Wait, in applier: isolated some ApplierContext) {
        for id in wait.rules.passed { passed[id] = wait.rules.timers }
        applier.traps?.notePassed(wait.trap)
        endWait(in: applier)
        applier.node.post(.local(.stateRoom(.passed(wait.place.entry, through: lastPassed))))
        announce(wait.place.entry, in: applier)
        applier.wake()
    }

    /// Writes the decision into the log, for members whose program does not trap at the entry.
    private func announce(_ entry: LogID, in applier: isolated some ApplierContext) {
        applier.traps?.send(.passed(entry)) { [events = applier.events] isSettled in
            if !isSettled { events.post(.trap(.announcementFailed(entry)), after: Self.tickInterval * 4) }
        }
    }

    /// Removes the entries that are passed over, and fails the calls that wait for them.
    func passOver(in run: inout FilteredRun) {
        for (id, timers) in passed { run.leaveOut([id], trappedTimers: timers) }
        let text =
            "the program has trapped in this command or in others of its name, so it has no effect; see `raft held list`"
        run.failLeftOutCalls(with: RaftError(.invalidConfiguration, text))
    }
}
