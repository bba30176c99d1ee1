// Waits before an entry at which this replica has trapped, until the log says whether to pass over it or to try it again.
// The node goes on voting and storing meanwhile, so the notes of the members are committed like any other entries.

/// What an Applier knows about the entries at which it has trapped.
struct TrappedEntries {
    struct Wait {
        var trap: Trap
        let place: Trap.Place
        var rules: PassOverRules
        /// The last entry that the rules have read.
        var readThrough: LogIndex
        var isReading = false
        /// The number of ticks until the note is sent again.
        var resendsIn = 0
    }

    static let tick = Duration.milliseconds(50)
    static let resendTickCount = 20

    /// Those that are not reached yet, by index.
    var ahead: [Trap] = []
    var wait: Wait?
    /// The entries that are passed over in this run, with the timers that have trapped in them.
    var passed: [LogID: Set<String>] = [:]
    /// The entries before which it waits because a note says that they were passed over.
    var announced: Set<LogID> = []
    /// The last entry of the state that was opened or restored.
    var base: LogIndex = 0

    var nextIndex: LogIndex? { ahead.first?.place?.entry.index }
    var lastPassed: LogIndex { passed.keys.map(\.index).max() ?? 0 }
}

extension Applier {
    /// Call it when the state was opened or replaced.
    func beginTraps(isStart: Bool) throws(RaftError) {
        guard let traps else { return }
        let base = lastAppliedID.index
        traps.noteApplied(through: base)
        if trapped.wait != nil { endWait() }
        trapped = TrappedEntries(base: base)
        for trap in traps.atEntries {
            guard let place = trap.place else { continue }
            if place.entry.index > base {
                trapped.ahead.append(trap)
            } else if place.standing == .wronglyApplied, isStart {
                throw Self.divergence(at: place.entry)
            } else if place.standing != .passed {
                traps.forget(trap)
            }
        }
    }

    /// Applies a run in a scope that names the command at work.
    func naming<Value>(_ entries: [EntryBatch], _ body: () throws -> Value) throws -> Value {
        guard let traps else { return try body() }
        if let refusal = traps.refusal(of: .applyingRun) { throw refusal }
        let scope = TrapScope(traps, thread: traps.ledger.thread()) { [failedCommand] in
            let (index, part) = (failedCommand.currentIndex, failedCommand.part)
            // A migration runs between commands, and the next one is not to blame.
            if let part, part.activity == .state { return (part, nil) }
            guard let batch = entries.first(where: { $0.firstIndex <= index && index <= $0.lastIndex }) else {
                return (.applyingRun, nil)
            }
            let entry = batch[index.distance(above: batch.firstIndex)]
            return (part ?? Self.subject(of: entry), entry.id)
        }
        return try traps.run(scope, mayHang: true, body)
    }

    private static func subject(of entry: Entry) -> TrapSubject {
        let bytes = entry.payload.dropFirst(entry.kind == .sessionCommand ? SessionRequest.headerSize : 0)
        return TrapSubject(bytes, of: Machine.Command.self)
    }

    // MARK: Notes

    /// Reads the notes of a run, before it is applied.
    ///
    /// - Returns: false if the run must begin again, because the others have passed over one of its entries.
    /// - Throws: if this replica has applied an entry that the others have passed over. It has joined after their decision,
    ///   with a program that does not trap, and before they had purged the entry.
    func readNotes(in entries: [EntryBatch], _ traps: ReplicaTraps, mayWait: Bool) throws(RaftError) -> Bool {
        for batch in entries {
            for position in 0..<batch.count where batch.kind(at: position) == .blank {
                switch TrapNote(batch[position].payload) {
                case .hold(let number, let build, let subject)?: traps.learn(subject, number: number, build: build)
                case .withdrawal(let number)?: traps.unlearn(number)
                case .passed(let entry)?
                where entry.index > trapped.base && trapped.passed[entry] == nil
                    && !settings.skippedEntries.contains(entry):
                    let subject = TrapSubject(.command, key: "\(entry)", text: "a command")
                    guard mayWait, entry.index > lastAppliedID.index, entry.index < batch.id(at: position).index,
                        trapped.announced.insert(entry).inserted
                    else {
                        traps.record(subject, at: entry, as: .wronglyApplied)
                        throw Self.divergence(at: entry)
                    }
                    trapped.ahead.insert(traps.record(subject, at: entry, as: .passed), at: 0)
                    return false
                default: break
                }
            }
        }
        return true
    }

    private static func divergence(at entry: LogID) -> RaftError {
        RaftError(
            .stateMachine,
            "the other members have passed over entry \(entry) after a trap, and this one has not. Start it again; if it stops again, replace it with an empty member"
        )
    }

    // MARK: Waiting

    /// Whether the next entry is one at which this replica has trapped. Begins the wait if so.
    func waits(before index: LogIndex) -> Bool {
        while trapped.wait == nil, trapped.nextIndex == index {
            let trap = trapped.ahead.removeFirst()
            guard let place = trap.place, let members = configuration?.configuration else { continue }
            guard !settings.skippedEntries.contains(place.entry), trapped.passed[place.entry] == nil else {
                traps?.notePassed(trap)
                continue
            }
            let rules = PassOverRules(place.entry, in: members)
            trapped.wait = TrappedEntries.Wait(trap: trap, place: place, rules: rules, readThrough: index.previous)
            node.post(.stateRoom(.trap(RaftError(.unavailable, explainWait()))))
            // Makes the node order the entries that it has held back.
            node.post(.applied(through: index.previous))
            tick(trap.number)
        }
        readAhead()
        return trapped.wait != nil
    }

    @discardableResult
    private func explainWait() -> String {
        guard let wait = trapped.wait else { return "" }
        let missing = wait.place.standing == .unfinished ? [] : wait.rules.missing.filter { $0 != settings.id }
        let others = missing.isEmpty ? "" : ". Members that have not reported this trap: \(missing)"
        let text = "\(wait.trap.summary)\(others); see `raft held list`"
        traps?.wait.withLock { $0 = text }
        gate.explain(text)
        return text
    }

    private func endWait() {
        trapped.wait = nil
        traps?.wait.withLock { $0 = nil }
        gate.explain(nil)
        node.post(.stateRoom(.trap(nil)))
    }

    private func tick(_ number: UInt64) {
        guard let wait = trapped.wait, wait.trap.number == number, failure == nil, !isClosed, let traps else { return }
        loop.after(TrappedEntries.tick, Block { [weak self] in self?.onLoop { $0.tick(number) } })
        guard wait.readThrough >= wait.place.entry.index else { return }
        let triesAgain = !traps.ledger.held.contains { $0.number == number }
        let note: TrapNote
        if triesAgain {
            // Without a promise there is nothing to withdraw.
            guard ![.perhapsApplied, .unfinished].contains(wait.place.standing) else {
                return resume(forgetting: wait.trap)
            }
            note = .withdrawal(number: number)
        } else {
            // Without snapshots the entry stays in the log, and each new member would have to trap at it.
            guard wait.place.standing == .neverApplied, wait.rules.standing[number] == nil, builder != nil
            else { return }
            let subject = wait.trap.subject
            note = .testimony(
                TrapNote.Testimony(
                    number: number, entry: wait.place.entry, member: settings.id, incarnation: traps.own,
                    timer: subject.activity == .timer ? subject.key : ""))
        }
        trapped.wait?.resendsIn = wait.resendsIn == 0 ? TrappedEntries.resendTickCount : wait.resendsIn - 1
        guard wait.resendsIn == 0 else { return }
        traps.send(note) { [weak self, loop] isSettled in
            if !isSettled { loop.post(Block { [self] in self?.onLoop { $0.trapped.wait?.resendsIn = 0 } }) }
        }
    }

    /// Gives the rules the committed entries that they have not read.
    private func readAhead() {
        guard let wait = trapped.wait, !wait.isReading, wait.readThrough < lastOrdered else { return }
        trapped.wait?.isReading = true
        reader.read(from: wait.readThrough.next, through: lastOrdered, maximumBytes: settings.maximumApplyBytes) {
            [weak self, loop, number = wait.trap.number] result in
            loop.post(Block { [self] in self?.onLoop { $0.read(result, for: number) } })
        }
    }

    private func read(_ result: Result<EntryBatch, RaftError>, for number: UInt64) {
        guard var wait = trapped.wait, wait.trap.number == number, failure == nil, !isClosed, !isInstalling else {
            return
        }
        do throws(RaftError) {
            let batch = try result.get()
            if batch.firstIndex == wait.place.entry.index, batch.id(at: 0) != wait.place.entry {
                return resume(forgetting: wait.trap)
            }
            if batch.firstIndex == wait.place.entry.index, wait.place.standing == .unfinished {
                traps?.rename(&wait.trap, to: Self.subject(of: batch[0]).after(.ending))
            }
            for position in 0..<batch.count {
                wait.rules.read(batch[position])
                if wait.rules.isDecided { return pass(wait) }
                if wait.rules.withdrawn.contains(number) { return resume(forgetting: wait.trap) }
            }
            (wait.readThrough, wait.isReading) = (batch.lastIndex, false)
        } catch { return fail(error) }
        trapped.wait = wait
        explainWait()
        readAhead()
    }

    private func resume(forgetting trap: Trap) {
        traps?.forget(trap)
        endWait()
        mailbox.post(.continueApplying)
    }

    // MARK: Passing over

    private func pass(_ wait: TrappedEntries.Wait) {
        for id in wait.rules.passed { trapped.passed[id] = wait.rules.timers }
        traps?.notePassed(wait.trap)
        endWait()
        node.post(.stateRoom(.passed(wait.place.entry, through: trapped.lastPassed)))
        announce(wait.place.entry)
        mailbox.post(.continueApplying)
    }

    private func announce(_ entry: LogID) {
        guard failure == nil, !isClosed else { return }
        traps?.send(.passed(entry)) { [weak self, loop] isSettled in
            if !isSettled {
                loop.after(TrappedEntries.tick * 4, Block { [self] in self?.onLoop { $0.announce(entry) } })
            }
        }
    }

    /// Removes the entries that are passed over, and fails the calls that wait for them.
    func passOver(
        _ entries: [EntryBatch], _ calls: [(index: LogIndex, call: PendingCall)]
    ) -> ([EntryBatch], [(index: LogIndex, call: PendingCall)]) {
        var (entries, left) = (entries, Set<LogIndex>())
        let replaced = Machine.Command.self as? any ReplacedWhenSkipped.Type
        for (id, timers) in trapped.passed {
            entries = entries.map {
                $0.leavingOut([id], &left) { replaced?.replacement(forSkipped: $0, timers: timers) }
            }
        }
        let error = RaftError(
            .invalidConfiguration, "the program has trapped in this command, which has no effect; see `raft held list`")
        for (index, call) in calls where left.contains(index) { call.fail(error) }
        return (entries, calls.filter { !left.contains($0.index) })
    }
}
