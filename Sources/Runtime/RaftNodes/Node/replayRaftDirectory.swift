internal import RaftProcess
internal import RaftStorage

/// What this program makes of a node's data: see `replayRaftDirectory(_:group:configure:machine:)`.
public struct RaftReplay<Machine: StateMachine> {
    /// The state after the last entry of the log, which need not be committed.
    /// Pending migrations have not run on it.
    public let state: Machine
    /// The number of entries that were applied.
    public let entryCount: Int
    /// The entry after which the state was compared with that of the earlier program. Nil if the directory has no record of
    /// a state that the replay has passed.
    public let comparedEntry: LogID?
    /// What a start would log, such as a difference that `Configuration.acceptsChangedReplay` allows.
    public let warnings: [String]
    let effects: [(effect: Any, id: EffectID)]
}

extension RaftReplay where Machine: ReplicatedApplication {
    /// The effects that this program would run as leader.
    public var pendingEffects: [(effect: Machine.Effect, id: EffectID)] {
        effects.compactMap { effect, id in (effect as? Machine.Effect).map { ($0, id) } }
    }
}

/// Tries this program on a copy of a node's data directory, without a cluster. Changes no data, and blocks until it is done.
///
/// It makes the checks of a start. Then it replays as much of the log as the directory allows, and compares the result with
/// the state that the earlier program has recorded. At last it runs an application's pending migrations on a state of their own.
/// No effect runs, and only the timers fire that have fired before.
///
/// - Parameters:
///   - directory: that of a stopped node, or a copy of it.
///   - group: the group to replay, if the directory is a host's.
///   - configure: as for the node. It must set the program's `Configuration.applicationVersion`.
///   - machine: returns the state before the first command. Called several times.
/// - Throws: `RaftError.Code.stateMachine` with the type, snapshot, entry, fields or migration at which the program fails;
///   `RaftError.Code.wrongDirectory`, also for a version that is too old; `RaftError.Code.corrupt`;
///   `RaftError.Code.storage`.
@discardableResult
public func replayRaftDirectory<Machine: StateMachine>(
    _ directory: String, group: String? = nil, configure: (inout Configuration) -> Void = { _ in },
    machine: () -> sending Machine
) throws -> RaftReplay<Machine> {
    try withoutActuallyEscaping(machine) { machine in
        try Machine.servingEngine.replay(directory, group: group, configure: configure, machine: machine)
    }
}

extension ServingEngine {
    fileprivate static func replay(
        _ directory: String, group: String?, configure: (inout Configuration) -> Void,
        machine served: @escaping () -> sending Served
    ) throws -> RaftReplay<Served> {
        let machine: () -> sending Replicated = { replicating(served()) }
        let source = try OfflineDirectory(directory, group: group)
        defer { source.close() }
        let (replay, recorded, skipped) = try source.trial()
        var settings = Configuration(id: source.survivor.node, cluster: source.survivor.cluster)
        configure(&settings)
        try settings.validate()
        settings.skippedEntries.formUnion(skipped)
        guard settings.applicationVersion >= replay.applicationVersion else {
            throw RaftError(
                .wrongDirectory,
                "the cluster of \(directory) has version \(replay.applicationVersion), and this program \(settings.applicationVersion); set its applicationVersion in `configure`"
            )
        }

        var process = ProcessSettings(group == nil ? .program : .host, settings)
        process.directory = directory
        let startWarnings = Locked<[String]>([])
        let release = ReleaseCheck(of: Self.self, initial: group == nil ? machine() : nil, process) { warning in
            startWarnings.withLock { $0.append(warning) }
        }
        let replica = StoredReplica<Replicated>(
            group: group, settings: settings,
            check: ReplayCheck(earlier: recorded, fingerprint: StateFingerprint.of) { _ in },
            open: { replay }, machine: { machine() })
        try release.run(on: [replica], hasData: replay.last != .zero, logger: nil)

        // Unlike a start, this goes through the whole log, and returns the state.
        var mark = recorded
        if let newest = replay.newest, newest != replay.oldest {
            let state = try replay.run(machine(), from: newest, through: newest.last.index, settings: settings).state
            if mark?.entry.index ?? 0 < newest.last.index {
                mark = ReplayMark(entry: newest.last, version: replay.applicationVersion, state: .of(state))
            }
        }
        let check = ReplayCheck(earlier: mark, fingerprint: StateFingerprint.of) { _ in }
        settings.environment.replayCheck = check
        let (state, warnings) = try replay.run(
            machine(), from: replay.oldest, through: replay.last.index, settings: settings)
        try Rehearsal<Replicated>(replay, settings: settings, logger: nil).runMigrations(after: replay.last.index) {
            machine()
        }
        return RaftReplay(
            state: read(state) { copy $0 },
            entryCount: Int(clamping: replay.last.index.rawValue - (replay.oldest?.last.index.rawValue ?? 0)),
            comparedEntry: check.compared, warnings: startWarnings.withLock { $0 } + warnings,
            effects: unfinishedEffects(of: state))
    }
}
