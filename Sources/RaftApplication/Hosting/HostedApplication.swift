public import Raft
internal import RaftCodable

/// The state machine that holds an ``Application`` with its time, timers and effects. ``ApplicationNode`` hides it.
public struct HostedApplication<Machine: Application>: StateMachine {
    /// The application's own state.
    public private(set) var application: Machine
    var context = ApplicationContext<Machine>()
    /// Nil unless it holds actors.
    let messageApplier: MessageApplier<Machine>?

    /// So that one entry does not hold up the commands behind it.
    static var maximumTimersPerEntry: Int { 1000 }

    package init(_ application: Machine) {
        self.application = application
        messageApplier = Machine.actorHooks.map { MessageApplier($0, of: application) }
    }

    package var timerCount: Int { context.timers.count }
    package var pendingEffectCount: Int { context.effects.count }

    public static var execution: StateMachineExecution { Machine.execution }
    public static var makesSnapshots: Bool { Machine.makesSnapshots }
    public var stateDigest: UInt64? { application.stateDigest }
    public mutating func close() throws { try application.close() }

    public mutating func open(logEnd: LogID) throws {
        try application.open(logEnd: logEnd)
        guard application.lastApplied == nil, Machine.sessions != .kept else {
            throw RaftError(
                .invalidConfiguration,
                "\(Machine.self) keeps its state in files of its own, which cannot hold timers and effects; make it a plain StateMachine"
            )
        }
    }

    public func localProperties() -> LocalProperties<Self> {
        let own = application.localProperties()
        var properties = LocalProperties<Self> { own.restore(&$0.application) }
        properties.warnings = own.warnings
        return properties
    }

    // MARK: Entries

    public mutating func apply(
        _ batch: CommandBatch<HostedCommand<Machine.Command>>, into outputs: inout [HostedOutput<Machine.Output>]
    ) throws {
        var changes = batch.versionChanges[...]
        context.version = batch.applicationVersion
        context.clusterVersion = batch.clusterVersion
        try batch.forEachCommand { entry, id in
            while let change = changes.first, change.index < id.index {
                raiseVersions(changes.removeFirst(), in: batch)
            }
            outputs.append(try apply(entry, at: id, noting: batch.notePart))
        }
        for change in changes { raiseVersions(change, in: batch) }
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

    public mutating func apply(_ entry: HostedCommand<Machine.Command>, at id: LogID) throws -> HostedOutput<
        Machine.Output
    > { try apply(entry, at: id) { _ in } }

    private mutating func apply(
        _ entry: HostedCommand<Machine.Command>, at id: LogID, noting part: ((@Sendable () -> TrapSubject)?) -> Void
    ) throws -> HostedOutput<Machine.Output> {
        switch entry.content {
        case .bare(let command):
            context.begin(id, at: context.now, for: nil)
            return HostedOutput(content: .bare(try context.withoutTime { try application.apply(command, in: &$0) }))
        case .command(let command, let time, let caller):
            context.begin(id, at: time, for: caller)
            return HostedOutput(content: .output(try application.apply(command, in: &context), caller: caller))
        case .repair(let time, .giveUp(let effectID, let reason?)):
            context.begin(id, at: time, for: nil)
            if let effect = context.effects[effectID] {
                context.effects.remove(effectID)
                part { TrapSubject(givingUp: effect, effectID, of: Machine.self) }
                defer { part(nil) }
                try application.gaveUp(on: effect, id: effectID, reason: reason, in: &context)
            }
            return HostedOutput(content: .upkeep)
        case .repair(let time, let repair):
            context.begin(id, at: time, for: nil)
            try context.apply(repair)
            return HostedOutput(content: .upkeep)
        case .messages(let time, let entry):
            context.begin(id, at: time, for: nil)
            guard let messageApplier else {
                throw RaftError(.corrupt, "the entry is for actors, and \(Machine.self) has none")
            }
            let acknowledgement = try messageApplier.apply(entry, to: &application, in: &context)
            return HostedOutput(content: acknowledgement.map { .acknowledgement($0) } ?? .upkeep)
        case .upkeep(let time, let done):
            context.begin(id, at: time, for: nil)
            context.effects.finish(done, of: Machine.self)
            // A timer that is set now waits for the next entry, so none can keep this one from ending.
            let mark = context.timers.mark
            for _ in 0..<Self.maximumTimersPerEntry {
                guard let timer = context.timers.takeDue(at: context.now, setBefore: mark) else { break }
                part { TrapSubject(timer: timer, of: Machine.self) }
                defer { part(nil) }
                do { try application.fire(timer, in: &context) } catch { throw TimerFailure(timer, error) }
            }
            return HostedOutput(content: .upkeep)
        }
    }

    // MARK: Snapshots

    /// A snapshot has this header, the length and the CBOR of an ``Agenda``, and then the application's own bytes.
    private static var header: [UInt8] { Array("RAFTAPP1".utf8) }

    private struct Agenda: Codable {
        var time: Int64
        var timers: [TimerTable<Machine.Timer>.Record]
        var effects: [PendingEffects<Machine.Effect>.Record]
    }

    public mutating func snapshot() throws -> StateSnapshot { try snapshot(for: .max) }

    public mutating func snapshot(for applicationVersion: UInt32) throws -> StateSnapshot {
        let own = try application.snapshot(for: applicationVersion)
        if applicationVersion < Machine.firstVersion, timerCount + pendingEffectCount == 0 { return own }
        defer { messageApplier?.onSnapshot(()) }
        return StateSnapshot { [context] sink in
            if !context.messageStore.isEmpty || !context.keys.isEmpty {
                try sink(DeliverySections.header[...])
                try DeliverySections.put(context.messageStore.progress.encoded, into: sink)
                try DeliverySections.put(context.messageStore.encodedMessages, into: sink)
                try DeliverySections.put(context.keys.encoded, into: sink)
            }
            let agenda = Agenda(
                time: context.now.nanoseconds, timers: context.timers.records, effects: context.effects.records)
            let bytes = try CodedValue.state(agenda)
            var front = Self.header
            front.put(UInt64(bytes.count))
            try sink((front + bytes)[...])
            try own.write(to: sink)
        }
    }

    public mutating func restore(_ contents: inout SnapshotContents, through last: LogID) throws {
        context = ApplicationContext()
        context.clusterVersion = contents.clusterVersion
        if messageApplier != nil, try DeliverySections.begins(&contents) {
            let progress = try DeliveryProgress(decoding: DeliverySections.take(from: &contents)[...])
            context.messageStore = try MessageStore(progress, messages: DeliverySections.take(from: &contents)[...])
            context.keys = try MessageKeys(decoding: DeliverySections.take(from: &contents)[...])
        }
        if try contents.take(Self.header.count, keeping: true) == Self.header {
            var front = ByteReader(
                try contents.take(Self.header.count + 8).dropFirst(Self.header.count), of: "snapshot")
            let agenda = try CodedValue.state(Agenda.self, from: contents.take(Int(clamping: front.take(UInt64.self))))
            context.begin(last, at: LeaderTime(nanoseconds: agenda.time), for: nil)
            context.timers = TimerTable(agenda.timers)
            context.effects = PendingEffects(agenda.effects)
        }
        try application.restore(&contents, through: last)
    }
}

extension HostedApplication {
    @_documentation(visibility: internal)
    public static var machineHooks: MachineHooks<Self>? {
        MachineHooks(
            codedState: { $0.codedState }, programState: { $0.application },
            forEachAddedField: { $0.forEachAddedField($1) }, shownCommand: { $0.programValue })
    }

    /// The timers are sorted only when it is encoded, which may be on another thread.
    private struct Whole: Encodable {
        enum CodingKeys: CodingKey { case state, time, timers, effects, messages, keys }
        let state: any Encodable
        let context: ApplicationContext<Machine>

        func encode(to encoder: any Encoder) throws {
            var container = encoder.container(keyedBy: CodingKeys.self)
            try container.encode(state, forKey: .state)
            try container.encode(context.now.nanoseconds, forKey: .time)
            try container.encode(context.timers.records, forKey: .timers)
            try container.encode(context.effects.records, forKey: .effects)
            if !context.messageStore.isEmpty { try container.encode(context.messageStore.digest, forKey: .messages) }
            if !context.keys.isEmpty { try container.encode(context.keys.digest, forKey: .keys) }
        }
    }

    private var codedState: CodedState? {
        guard var state = CodedState.of(application) else { return nil }
        state.value = Whole(state: state.value, context: context)
        state.include(TimerTable<Machine.Timer>.Record.self)
        state.include(PendingEffects<Machine.Effect>.Record.self)
        return state
    }
}

extension HostedCommand {
    @_documentation(visibility: internal)
    public static var commandHooks: CommandHooks? {
        CommandHooks(subject: subject(of:), replacement: replacement(forSkipped:timers:))
    }

    fileprivate var programValue: any Sendable {
        switch content {
        case .bare(let command), .command(let command, _, _): command
        case .messages(_, let entry): entry.text
        default: "timers fire and effects end"
        }
    }
}

extension HostedOutput {
    @_documentation(visibility: internal)
    public var outputHooks: OutputHooks? { OutputHooks(programValue: programValue) }

    private var programValue: any Sendable {
        switch content {
        case .bare(let output), .output(let output, _): output.outputHooks?.programValue ?? output
        default: ()
        }
    }
}
