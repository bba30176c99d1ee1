/// The part of an ``Applier`` that makes the seals of a leader, and compares this replica with those in the log.
final class SealChecker {
    /// False if this replica abstains. As a leader it then writes empty seals, so that the others can purge.
    private let isChecking: Bool
    private let readsNotes: Bool
    private let build: UInt64
    private var ledger = SealLedger()
    private var shapes: RecordedShapes
    /// The end of the last seal that was applied.
    private var sealedThrough: LogIndex = 0
    /// The end of the last seal that was made, which may not be applied yet.
    private var made: (term: Term, through: LogIndex) = (0, 0)
    /// An operator has chosen this state, whatever the notes through this entry say.
    private var acceptedThrough: LogIndex = 0
    /// The parts through this entry come from the snapshot of a start, and another build has computed them.
    private var inheritedThrough: LogIndex = 0
    /// What the node has last heard; nil during the start.
    private var reported: SealStanding?

    init(_ settings: Configuration, hasCodec: Bool) {
        readsNotes = settings.sealsAnswers
        isChecking = readsNotes && hasCodec
        build = settings.build
        shapes = RecordedShapes(settings.environment.shapes)
    }

    var copyThrough: LogIndex { ledger.copyThrough }
    /// Whether this program does not fit the last shapes so far.
    var hasMisfit: Bool { shapes.misfit != nil }

    private var standing: SealStanding {
        SealStanding(
            unsealedFrom: ledger.unsealedFrom, stop: ledger.stop, copyThrough: ledger.copyThrough,
            lacksOwnShapes: readsNotes && shapes.lacksOwn)
    }

    // MARK: Opening and snapshots

    /// Call it when the state was opened, before any entry is applied.
    func begin(_ start: ApplierStart, in applier: isolated some ApplierContext) {
        let applied = applier.lastAppliedID.index
        // Only a restored snapshot knows what came before.
        if ledger == SealLedger() { ledger = SealLedger(after: applied) }
        let settings = applier.settings
        if settings.environment.replayCheck?.isOfSameProgram(version: settings.applicationVersion) == false {
            inheritedThrough = applied
        }
        // Skipping an entry is meant to change the state.
        if settings.skippedEntries.contains(where: { applied < $0.index && $0.index <= start.logEnd.index }) {
            acceptedThrough = start.logEnd.index
        }
    }

    /// Ends the start. From now on each change is reported.
    func firstReport() -> SealStanding {
        reported = standing
        return standing
    }

    func restore(_ bytes: [UInt8], through last: LogIndex, in applier: isolated some ApplierContext) throws(RaftError) {
        ledger = try SealLedger(decoding: readsNotes ? bytes : [], through: last)
        if !isChecking { ledger.forget(through: last) }
        acceptedThrough = 0
        inheritedThrough = 0
        report(to: applier.node)
    }

    /// Call it before the state of a snapshot is read.
    func noteShapes(in front: SnapshotFront, _ settings: Configuration) { shapes.note(front.shapes[...], settings) }

    /// See ``RecordedShapes/refusal()``.
    func refusalOfProgram() -> RaftError? { shapes.refusal() }

    func encoded(through last: LogIndex, hasMessages: Bool) -> [UInt8] {
        ledger.encoded(through: last, mayOmitParts: isChecking && hasMessages)
    }

    var encodedShapes: [UInt8] { shapes.encoded }

    // MARK: Applying

    /// Takes what a run has shown. Each list is in the order of its entries.
    func add(replies: [SealPart], messages: [SealPart]) {
        guard isChecking else { return }
        ledger.add(messages.isEmpty ? replies : (replies + messages).sorted())
    }

    /// Drops the parts of entries that no seal will cover.
    func forget(through index: LogIndex) { ledger.forget(through: index) }

    /// The first entry with a note; nil if there is none before `end`.
    func firstNote(in entries: [EntryBatch], before end: LogIndex) -> LogIndex? {
        guard readsNotes else { return nil }
        for batch in entries where batch.mayHoldBlanks {
            for position in 0..<min(batch.count, end.distance(above: batch.firstIndex))
            where batch.kind(at: position) == .blank && SealNote(batch[position].payload) != nil {
                return batch.id(at: position).index
            }
        }
        return nil
    }

    /// Reads the notes of a run that was just applied, and closes the replica if it differs.
    ///
    /// - Returns: whether its last entry asks for a digest.
    func readNotes(in entries: [EntryBatch], of applier: isolated some ApplierContext) -> Bool {
        guard readsNotes else { return false }
        var wantsDigest = false
        for batch in entries where batch.mayHoldBlanks {
            for position in 0..<batch.count where batch.kind(at: position) == .blank {
                let entry = batch[position]
                guard let note = SealNote(entry.payload) else { continue }
                if entry.id.index > acceptedThrough, !applier.gate.isOutvoted { check(note, in: applier) }
                switch note {
                case .seal(let seal): sealedThrough = max(sealedThrough, seal.through)
                case .digest: wantsDigest = entry.id == applier.lastAppliedID
                case .shapes(let recorded): shapes.note(recorded, applier.settings)
                case .stop, .resume: break
                }
                ledger.apply(note, at: entry.id.index)
            }
        }
        return wantsDigest
    }

    private func check(_ note: SealNote, in applier: isolated some ApplierContext) {
        // Without snapshots no other state can be fetched, and each start replays all that was ever sealed.
        let hasRepairs = applier.builder != nil
        var difference: StateDifference
        switch note {
        case .seal(let seal):
            guard isChecking, let entries = ledger.mismatch(with: seal) else { return }
            if !hasRepairs, applier.settings.acceptsChangedReplay { return }
            difference = StateDifference("does not give the leader's answer to \(name(entries, in: applier))")
            difference.isFromOtherBuild = seal.build != build || entries.lowerBound <= inheritedThrough
        case .stop(let stop) where stop.end == .copy && hasRepairs:
            difference = StateDifference("lacks the accepted state")
        case .stop, .resume, .digest, .shapes: return
        }
        // A start replays a state in memory, and so decides again. That lets the earlier build come back.
        difference.outlastsRestart = applier.machine.lastApplied != nil
        applier.gate.close(for: difference, telling: applier.node)
    }

    private func name<Context: ApplierContext>(_ entries: ClosedRange<LogIndex>, in applier: isolated Context) -> String
    {
        let index = entries.lowerBound
        guard index == entries.upperBound else { return "one of the entries \(index) to \(entries.upperBound)" }
        guard let entry = try? applier.reader.readNow(from: index, through: index, maximumBytes: 1)[0] else {
            return "entry \(index)"
        }
        return "entry \(index), \(Self.name(of: entry, as: Context.Machine.Command.self))"
    }

    /// The values in a command may be private, so only its case is named.
    private static func name<Command: ReplicatedCommand>(of entry: Entry, as _: Command.Type) -> String {
        let bytes = entry.kind.command(in: entry.payload)
        guard Command.commandHooks == nil, let command = try? Command(decoding: bytes),
            TypeField.Kind(of: Command.self) == .enumeration
        else { return TrapSubject(entry, of: Command.self).text }
        return "command \"\(Mirror(reflecting: command).children.first?.label ?? "\(command)")\""
    }

    func report(to node: MessageQueue<Message>) {
        guard reported != nil, reported != standing else { return }
        reported = standing
        node.post(.local(.seals(.standing(standing))))
    }

    // MARK: Leading

    /// Gives the leader of `term` a seal of all that is applied, if one is due.
    ///
    /// - Parameter wanted: an entry that some member has not seen sealed; 0 for none.
    func seal(in term: Term, reaching wanted: LogIndex, of applier: isolated some ApplierContext) {
        let last = applier.lastAppliedID
        var due: Seal?
        // An entry of this term follows all earlier seals, which this replica has thus matched.
        if last.term == term, !applier.gate.isOutvoted, !applier.isInstalling {
            if !isChecking { ledger.forget(through: last.index) }
            let covered = max(sealedThrough, made.term == term ? made.through : 0)
            let seal = ledger.seal(after: covered, through: last.index, build: build)
            if !seal.marks.isEmpty || wanted > covered {
                due = seal
                made = (term, last.index)
            }
        }
        applier.node.post(.local(.seals(.made(due, through: last.index, in: term))))
    }

    func accept(through index: LogIndex) { acceptedThrough = index }
}
