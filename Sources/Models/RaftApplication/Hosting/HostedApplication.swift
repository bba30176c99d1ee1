package import Raft

/// The state machine that holds a ``ReplicatedApplication`` with its time, timers and effects. ``ApplicationEngine`` hides it.
package struct HostedApplication<Machine: ReplicatedApplication>: InMemoryStateMachine {
    /// The application's own state.
    package private(set) var application: Machine
    var context = ApplicationContext<Machine>()
    /// Nil unless it holds actors.
    let messageApplier: MessageApplier<Machine>?

    /// So that one entry does not delay the commands behind it.
    static var maximumTimersPerEntry: Int { 1000 }

    package init(_ application: Machine) {
        self.application = application
        messageApplier = Machine.actorHooks.map { MessageApplier($0, of: application) }
    }

    package var timerCount: Int { context.timers.count }
    package var pendingEffectCount: Int { context.effects.count }

    package static var execution: StateMachineExecution { Machine.execution }
    package static var makesSnapshots: Bool { Machine.makesSnapshots }
    package var stateDigest: UInt64? { application.stateDigest }
    package mutating func close() throws { try application.close() }

    package mutating func open(logEnd: LogID) throws {
        try application.open(logEnd: logEnd)
        guard application.lastApplied == nil, Machine.sessions != .kept else {
            throw RaftError(
                .invalidConfiguration,
                "\(Machine.self) keeps its state in files of its own, which cannot hold timers and effects; make it a plain StateMachine"
            )
        }
    }

    package func localProperties() -> LocalProperties<Self> {
        let own = application.localProperties()
        var properties = LocalProperties<Self> { own.restore(&$0.application) }
        properties.warnings = own.warnings
        return properties
    }

    // MARK: Entries

    package mutating func apply(
        _ batch: CommandBatch<HostedCommand<Machine.Command>>, into outputs: inout [HostedOutput<Machine.Output>]
    ) throws {
        var changes = batch.versionChanges[...]
        context.version = batch.applicationVersion
        context.clusterVersion = batch.clusterVersion
        try applyCommands(of: batch, raising: &changes, into: &outputs)
        for change in changes { raiseVersions(change, in: batch) }
        try context.timers.checkFault()
    }

    /// This code is not specialized for the program's types, so each call of a generic function looks up the types in it.
    /// A command of the program therefore goes from its bytes to its output within this loop, without a ``HostedCommand``.
    private mutating func applyCommands(
        of batch: CommandBatch<HostedCommand<Machine.Command>>, raising changes: inout ArraySlice<VersionChange>,
        into outputs: inout [HostedOutput<Machine.Output>]
    ) throws {
        outputs.reserveCapacity(batch.maximumCount)
        let applyMessage = messageApplier?.actors.apply
        var cursor = CommandCursor(batch)
        defer { cursor.end() }
        do {
            while let item = cursor.next() {
                while let change = changes.first, change.index < item.id.index {
                    raiseVersions(changes.removeFirst(), in: batch)
                }
                guard let front = CommandFront(of: item.bytes, likelyCaller: context.caller) else {
                    outputs.append(try applyOther(item, of: batch, &cursor))
                    continue
                }
                context.begin(item.id, at: front.time, for: front.caller, seed: front.seed)
                let bytes = item.bytes[front.end...]
                let output =
                    if let applyMessage {
                        try applyMessage(&application, bytes, &cursor, &context)
                    } else {
                        try application.decodeAndApply(bytes, at: &cursor, in: &context)
                    }
                outputs.append(HostedOutput(output, caller: front.caller))
            }
        } catch {
            cursor.noteError()
            throw error
        }
    }

    @inline(never)
    private mutating func applyOther(
        _ item: CommandCursor.Item, of batch: CommandBatch<HostedCommand<Machine.Command>>,
        _ cursor: inout CommandCursor
    ) throws -> HostedOutput<Machine.Output> {
        let entry = try HostedCommand<Machine.Command>(decoding: item.bytes)
        cursor.noteDecoded()
        return try apply(entry, at: item.id) { batch.notePart($0) }
    }

    /// A cluster's version never falls, not even in a restore. So each migration runs once.
    private mutating func raiseVersions(_ change: VersionChange, in batch: CommandBatch<HostedCommand<Machine.Command>>)
    {
        context.clusterVersion = change.cluster
        let version = change.application
        batch.notePart { .migration(to: version) }
        defer { batch.notePart(nil) }
        Machine.migrations.run(on: &application, after: context.version, through: version)
        context.version = version
    }

    package mutating func apply(_ entry: HostedCommand<Machine.Command>, at id: LogID) throws -> HostedOutput<
        Machine.Output
    > { try apply(entry, at: id) { _ in } }

    private mutating func apply(
        _ entry: HostedCommand<Machine.Command>, at id: LogID, noting part: ((@Sendable () -> TrapSubject)?) -> Void
    ) throws -> HostedOutput<Machine.Output> {
        switch entry.content {
        case .bare(let command):
            context.begin(id, at: context.now, for: nil)
            return HostedOutput(bare: try context.withoutTime { try application.apply(command, in: &$0) })
        case .command(let command, let time, let caller):
            context.begin(id, at: time, for: caller, seed: entry.seed)
            return HostedOutput(try application.apply(command, in: &context), caller: caller)
        case .repair(let time, .giveUp(let effectID, let reason?)):
            context.begin(id, at: time, for: nil, seed: entry.seed)
            let effect = context.effects[effectID]
            context.endEffect(effectID)
            if let effect {
                let subject: @Sendable () -> TrapSubject = {
                    TrapSubject(effect: effect, effectID, of: Machine.self, in: "gaveUp")
                }
                part(subject)
                defer { part(nil) }
                context.origins.beginGivingUp(effectID)
                do { try application.gaveUp(on: effect, id: effectID, reason: reason, in: &context) } catch {
                    throw PartFailure(error, in: subject())
                }
            }
            return .upkeep
        case .repair(let time, let repair):
            context.begin(id, at: time, for: nil, seed: entry.seed)
            try context.apply(repair)
            if case .guardedUpkeep(let done, let quarantine, _) = repair {
                try keepUp(done: done, quarantine: quarantine, noting: part)
            }
            return .upkeep
        case .messages(let time, let delivery):
            context.begin(id, at: time, for: nil, seed: entry.seed)
            guard let messageApplier else {
                throw RaftError(.corrupt, "the entry is for actors, and \(Machine.self) has none")
            }
            let acknowledgement = try messageApplier.apply(delivery, to: &application, in: &context)
            for mismatch in exchange(&context.messageStore.mismatches, with: []) {
                TrapScope.reportDivergence(at: "\(mismatch.sender)", mismatch.text)
            }
            return HostedOutput(acknowledgement: acknowledgement)
        case .effects(let time, let recordPart):
            context.begin(id, at: time, for: nil, seed: entry.seed)
            try context.effects.apply(recordPart, in: id.index)
            return .upkeep
        case .upkeep(let time, let done):
            context.begin(id, at: time, for: nil, seed: entry.seed)
            try keepUp(done: done, quarantine: TimerQuarantine(), noting: part)
            return .upkeep
        }
    }

    /// Forgets the effects that are done, and fires the timers that are due.
    private mutating func keepUp(
        done: [EffectID], quarantine: TimerQuarantine, noting part: ((@Sendable () -> TrapSubject)?) -> Void
    ) throws {
        context.finishEffects(done)
        if !context.earlier.keepsKeysInUpkeep { context.keys.forget(through: context.now) }
        // A timer that is set now waits for the next entry, so none can keep this one from ending.
        let mark = context.timers.mark
        var isolation = TimerIsolation(for: context)
        for _ in 0..<Self.maximumTimersPerEntry {
            if context.timers.postponeRestartedLease(at: context.now) { continue }
            guard let (timer, origin) = context.timers.takeDue(at: context.now, setBefore: mark) else { break }
            part { TrapSubject(timer: timer, of: Machine.self) }
            defer { part(nil) }
            if quarantine.contains(timer, of: Machine.self) {
                context.timers.set(timer, at: .trapped, origin: origin)
                continue
            }
            isolation?.prepare(&context, for: timer)
            context.origins.beginFiring(timer, of: origin)
            do { try application.fire(timer, in: &context) } catch {
                throw PartFailure(error, in: TrapSubject(timer: timer, of: Machine.self))
            }
        }
        isolation?.finish(&context)
    }

    // MARK: Members

    package static var appliesMembersFromVersion: UInt32? { Machine.appliesMembersFromVersion }

    package mutating func applyMembers(_ members: ClusterConfiguration, at id: LogID) throws {
        try application.applyMembers(members, at: id)
    }

    // MARK: Snapshots

    package mutating func snapshot() throws -> StateSnapshot { try snapshot(for: .max) }

    package mutating func snapshot(for applicationVersion: UInt32) throws -> StateSnapshot {
        let own = try application.snapshot(for: applicationVersion)
        if applicationVersion < Machine.firstVersion, timerCount + pendingEffectCount == 0 { return own }
        defer { messageApplier?.onSnapshot(()) }
        return StateSnapshot { [context = ContextCopy(context)] sink in
            try SavedContext.write(context, to: sink)
            try own.write(to: sink)
        }
    }

    package mutating func restore(_ contents: inout SnapshotContents, through last: LogID) throws {
        // Frees the old timers and keys before the new ones are read.
        context = ApplicationContext()
        context = try SavedContext.read(from: &contents, through: last)
        try application.restore(&contents, through: last)
    }
}

extension HostedApplication {
    package static var machineHooks: MachineHooks<Self>? {
        MachineHooks(
            codedState: { $0.codedState }, programState: { $0.application },
            forEachAddedField: { $0.forEachAddedField($1) }, shownCommand: { $0.programValue },
            programOutput: { $0.value.map { Machine.machineHooks?.programOutput($0) ?? $0 } ?? () },
            migrationVersions: { Machine.migrations.map(\.version) },
            rehearseMigrations: { $0.application.faultOfMigrations(after: $1, $2) },
            takeSentMessages: takeSealParts)
    }

    /// Actors have no events.
    private static var takeSealParts: ((inout Self) -> [SealPart])? {
        if Machine.actorHooks != nil { return { exchange(&$0.context.messageStore.sent, with: []) } }
        return Machine.emitsEvents ? { exchange(&$0.context.eventSealParts, with: []) } : nil
    }

    private var codedState: CodedState? {
        guard var state = CodedState.of(application) else { return nil }
        state.spanReleases()
        state.value = DigestedApplication(state: state.value, context: ContextCopy(context))
        state.include(TimerTable<Machine.Timer>.Record.self)
        state.include(PendingEffects<Machine.Effect>.Record.self)
        return state
    }
}

extension ReplicatedApplication {
    /// Not inlined, because the caller would then look up the type of the command even if it needs none.
    @inline(never)
    mutating func decodeAndApply(
        _ bytes: ArraySlice<UInt8>, at cursor: inout CommandCursor, in context: inout ApplicationContext<Self>
    ) throws -> Output {
        let command = try Command(decoding: bytes)
        cursor.noteDecoded()
        return try apply(command, in: &context)
    }
}

extension HostedCommand {
    package static var commandHooks: CommandHooks? {
        CommandHooks(subject: subject(of:), replacement: replacement(forSkipped:timers:))
    }

    fileprivate var programValue: any Sendable {
        switch content {
        case .bare(let command), .command(let command, _, _): command
        case .messages(_, let entry): entry.text
        case .effects(_, let part): part.text
        default: "timers fire and effects end"
        }
    }
}
