public import Raft
internal import RaftKeyValueModel
internal import RaftPlatform

/// The key-value state machine of one node, stored in append-only files with an index in LMDB.
///
/// The stored state is only a cache: it can always be rebuilt from the newest snapshot and the log after it. Commits
/// are not synced. The state survives a shutdown and a crash of the process. It is discarded and rebuilt after a power
/// cut or a crash of the operating system, if the file system was unmounted before the state was synced, and after two
/// crashes in quick succession (see `CleanShutdownMarker`). Everything that is read is verified. After a failed
/// checksum, commands fail, and the next start rebuilds the state.
///
/// `lastApplied` is written in the same transaction as the values, so no command is applied twice or skipped.
///
/// Like every state machine, it is used by one thread at a time. To read, call ``get(_:)`` or
/// ``range(_:limit:maximumBytes:)`` within `RaftNode.read`.
public final class KeyValueMachine: StateMachine {
    public typealias Command = KeyValueCommand
    public typealias Output = KeyValueOutput

    public static let execution = StateMachineExecution.worker

    /// The last log entry included in the state; nil if the state is empty and the log must be applied from its first
    /// entry.
    public private(set) var lastApplied: LogID? {
        didSet { appliedIndex.withLock { [lastApplied] in $0 = lastApplied?.index.rawValue ?? $0 } }
    }
    /// The reason why an existing state was discarded, for the log; nil if it was kept or there was none.
    package private(set) var discardReason: String?

    /// Whether the state was discarded because it was damaged.
    package private(set) var wasDamaged = false
    /// The number of calls of ``maintain()`` before earlier crashes may be forgotten; nil once they are.
    private var probation: Int? = 20
    /// The index of ``lastApplied``, for other threads.
    private let appliedIndex = Locked<UInt64>(0)

    let directory: String
    var sizes: Environment.Sizes
    let background: (any Loop)?
    private var alarm = DamageAlarm()
    var upkeep = Upkeep()
    private var prefetcher = Prefetcher()
    /// Whether the directory has the state of a released version. It stays until this one is built.
    private var hasOlderState: Bool
    /// Called for the first damage that is found, on any thread.
    package var onDamage: (@Sendable (DamagedState) -> Void)? { didSet { watchAlarm() } }
    private let marker: CleanShutdownMarker
    let reserve: SpaceReserve
    /// The number of entries in a run of the index of the past.
    let indexRunCount: Int
    private var environment: Environment?
    /// An upper bound for the number of previous entries that are not in their index yet.
    var unindexedCount = Int.max
    package private(set) var renewals = LeaseRenewals(after: nil)
    let budget = ReadBudget()
    private(set) var creationOrders = CreationOrders()
    /// The changes of the batch that is being applied.
    private let changes = ChangeBuffer()
    /// The last revision whose history is deleted; 0 if the history is complete.
    public private(set) var compacted: UInt64 = 0
    /// Called after every batch that changed something, and after the state was replaced by a snapshot. Runs on the
    /// thread that applies commands.
    package var observer: (@Sendable (StateEvent) -> Void)?
    package let published = PublishedState()
    /// Set if a new cluster will begin with the snapshots of this state.
    package var takeover: StateTakeover?
    /// Whether this is the state of a witness, which accepts a snapshot without state. Until the cluster has recorded the
    /// witness, it gets commands and snapshots like any member, and may still be started as one.
    package var isWitness = false

    /// Opens the state in `directory`, which is created if it does not exist. The caller must ensure that no other
    /// process uses it.
    ///
    /// - Parameters:
    ///   - directory: the folder of the state's files.
    ///   - initialMapBytes: the initial size of the index, which is allocated on the disk immediately and doubles when it
    ///     is full. Up to four times as much is tolerated in files that are no longer needed.
    ///   - maximumMapBytes: the maximum size of the index, and of the keys and values. A command that needs more stops
    ///     the node.
    ///   - background: a thread that writes the changes of a large index to the disk gradually. Without it, the kernel
    ///     writes the changes of half a minute at once, which delays syncs of a log on the same disk.
    /// - Throws: `RaftError.Code.storage` if the directory cannot be used or the disk is full;
    ///   `RaftError.Code.invalidConfiguration` if the process has loaded another LMDB than 0.9 or 1.0.
    public convenience init(
        directory: String, initialMapBytes: Int = 16 << 20, maximumMapBytes: Int = 1 << 40,
        background: (any Loop)? = nil
    ) throws {
        try self.init(
            directory: WorkingDirectory().resolve(directory), initialMapBytes: initialMapBytes,
            maximumMapBytes: maximumMapBytes,
            background: background, verifySource: { _ in })
    }

    /// - Parameter verifySource: called with the reason before a state is discarded. It throws if the state could not be
    ///   rebuilt. The state then stays, and is used if it is only suspected.
    package convenience init(
        directory: String, initialMapBytes: Int, maximumMapBytes: Int = 1 << 40, background: (any Loop)?,
        verifySource: (String) throws -> Void
    ) throws {
        try Self.makeDirectory(directory)
        try self.init(
            directory: directory, initialMapBytes: initialMapBytes, maximumMapBytes: maximumMapBytes,
            background: background, mountID: CleanShutdownMarker.currentMountID(of: directory),
            verifySource: verifySource)
    }

    /// - Parameters:
    ///   - mountID: identifies the mount and the boot of the operating system. Tests pass other values.
    ///   - indexRunCount: see ``PreviousRuns``. Tests pass smaller values; nil for the usual one.
    ///   - library: tests pass one that is not known.
    package init(
        directory: String, initialMapBytes: Int, maximumMapBytes: Int, background: (any Loop)? = nil, mountID: String?,
        indexRunCount: Int? = nil, library: LMDBLibrary = .loaded, verifySource: (String) throws -> Void = { _ in }
    ) throws {
        try library.checkIsKnown()
        guard initialMapBytes <= 1 << 48 else {
            throw RaftError(
                .invalidConfiguration, "initialMapBytes is \(initialMapBytes); at most 256 TiB can be mapped")
        }
        self.indexRunCount = indexRunCount ?? PreviousRuns.usualCount
        self.directory = directory
        self.background = background
        sizes = Environment.Sizes(initialMapBytes: max(initialMapBytes, 0), maximumMapBytes: maximumMapBytes)
        marker = CleanShutdownMarker(directory: directory, mountID: mountID)
        reserve = SpaceReserve(directory: directory)
        try Self.makeDirectory(directory)
        hasOlderState = StateFiles(directory: directory).hasOlderState
        // After an older version has run, a state of this one is out of date.
        if hasOlderState {
            discardReason = "the key-value state has the layout of an older version"
        } else if StateFiles(directory: directory).hasState {
            discardReason = marker.refusal()
            wasDamaged = marker.damagedAt != nil
        }
        if let reason = discardReason, files.hasState {
            do { try verifySource(reason) } catch {
                guard !hasOlderState, marker.refusal(countsStarts: false) == nil else { throw error }
                discardReason = nil
            }
        }
        if discardReason != nil { try files.remove() }
        do { try openEnvironment() } catch let damage as DamagedState {
            let reason = "the key-value state cannot be read: \(damage.reason)"
            try verifySource(reason)
            discardReason = reason
            wasDamaged = true
            alarm = DamageAlarm()
            try files.remove()
            try openEnvironment()
        }
        watchAlarm()
    }

    private var files: StateFiles { StateFiles(directory: directory) }

    private func watchAlarm() {
        alarm.onFirst { [marker, onDamage, appliedIndex] damage in
            marker.writeDamaged(applied: appliedIndex.withLock { $0 })
            onDamage?(damage)
        }
    }

    /// A state that has worked for a while, and has been read completely, did not cause the last crash.
    func noteSurvival(isChecked: Bool) {
        guard let count = probation else { return }
        probation = max(0, count - 1)
        guard count == 0, isChecked else { return }
        probation = nil
        marker.forgetCrashes()
        // Another thread may have written this meanwhile.
        if alarm.damage != nil { marker.writeDamaged(applied: appliedIndex.withLock { $0 }) }
    }

    private static func makeDirectory(_ path: String) throws(RaftError) {
        if mkdir(path, 0o700) != 0, errno != EEXIST { throw CleanShutdownMarker.failure("make directory", path) }
    }

    /// Discards the state if it includes entries that the log does not have, because other entries may replace them.
    ///
    /// - Parameter logEnd: the last entry of the log.
    package func discard(ifAbove logEnd: LogID) throws { try discard(ifAbove: logEnd) { _ in } }

    package func discard(ifAbove logEnd: LogID, verifySource: (String) throws -> Void) throws {
        guard let lastApplied, lastApplied.index > logEnd.index || lastApplied.term > logEnd.term else { return }
        let reason = "the key-value state includes entry \(lastApplied), but the log ends at \(logEnd)"
        try verifySource(reason)
        discardReason = reason
        environment = nil
        try files.remove()
        try openEnvironment()
    }

    private func openEnvironment() throws {
        // This must be durable before LMDB reads or writes anything. From here on, the state is discarded after a power
        // cut, and a crash counts as a start without a clean shutdown.
        let environment = try marker.opening(makeEnvironment)
        // Damage that only the node's start would find could not be repaired by that start.
        _ = try environment.reader().sessionRecords()
        lastApplied = environment.head.applied
        compacted = environment.head.compacted
        renewals = LeaseRenewals(after: lastApplied)
        self.environment = environment
        published.update(environment.head)
    }

    private func makeEnvironment() throws -> Environment {
        try Environment(marker: marker, sizes, changes, alarm, reserve, background: background)
    }

    /// Closes the files, and opens them again after `body`.
    func reopen(after body: () -> Void) throws {
        environment = nil
        body()
        environment = try makeEnvironment()
    }

    private func removeOlderState() {
        hasOlderState = false
        // If this fails, the next start builds the state again.
        try? files.removeOlderState()
    }

    /// Frees a part of the space that the state in this directory holds back. The state must not be in use.
    package static func shrinkReserve(in directory: String, by byteCount: Int) {
        SpaceReserve(directory: directory).shrink(by: byteCount)
    }

    /// Keeps a start that has failed for lack of room from counting as a crash of the state in this directory.
    package static func excuseStart(in directory: String) {
        CleanShutdownMarker(directory: directory, mountID: nil).forgetCrashes(isRunning: false)
    }

    /// Removes a state and its directory, if they exist. The state must not be in use.
    ///
    /// - Throws: `RaftError.Code.storage` if they cannot be removed, or if the directory contains other files.
    package static func erase(directory: String) throws(RaftError) {
        var information = stat()
        guard stat(directory, &information) == 0 else { return }
        try StateFiles(directory: directory).remove()
        try StateFiles(directory: directory).removeOlderState()
        if rmdir(directory) != 0, errno != ENOENT { throw CleanShutdownMarker.failure("remove", directory) }
    }

    func opened() throws -> Environment {
        guard let environment else { throw RaftError(.stopped, "the key-value state is closed") }
        return environment
    }

    // MARK: StateMachine

    public func open(logEnd: LogID) throws { try discard(ifAbove: logEnd) }

    public func apply(_ command: KeyValueCommand, at id: LogID) throws -> KeyValueOutput {
        try write(through: id) { writer, refusals in
            var run = CommandRun(writer, at: id)
            run.knownRefusal = refusals[run.revision]
            return try run.apply(StoreCommand(command))
        }
    }

    /// Runs `body` in a write transaction. If a command is refused too late to revert it, `body` runs again, and gets the
    /// reasons of such commands by their revision.
    private func write<Result>(
        through id: LogID, _ body: (StateWriter, [UInt64: String]) throws -> Result
    ) throws -> Result {
        if let damage = alarm.damage { throw damage }
        let environment = try opened()
        var refusals: [UInt64: String] = [:]
        while true {
            do {
                let result = try environment.write { writer in
                    writer.head.applied = id
                    let result = try body(writer, refusals)
                    if !changes.checkpoints.isEmpty { try writer.storeCheckpoints(renewals) }
                    return result
                }
                applied(through: id, environment.head)
                return result
            } catch let refusal as CommandRun.LateRefusal {
                refusals[refusal.revision] = refusal.reason
            } catch let error as RaftError where error.code == .outOfSpace {
                guard sizes.workBytes != nil, !environment.hasCommitted else { throw error }
                throw RunPostponed.noRoom(error)
            }
        }
    }

    private func applied(through id: LogID, _ head: StateHead) {
        lastApplied = id
        compacted = head.compacted
        published.update(head)
        if hasOlderState { removeOlderState() }
        if !changes.leases.isEmpty { renewals.note(changes.leases) }
        let replacedCount = changes.previous.count + changes.spilledPreviousCount
        unindexedCount = unindexedCount > .max - replacedCount ? .max : unindexedCount + replacedCount
        if let observer, let event = changes.event(through: head.current) { observer(event) }
    }

    /// Applies the whole batch in one transaction, which also stores the position of its last entry.
    public func apply(_ batch: CommandBatch<KeyValueCommand>, into outputs: inout [KeyValueOutput]) throws {
        try apply(batch, into: &outputs) { _ in [] }
    }

    /// Applies the whole batch in one transaction, which also stores the position of its last entry and the changes of
    /// sessions.
    public func apply(
        _ batch: CommandBatch<KeyValueCommand>, into outputs: inout [KeyValueOutput],
        keeping changes: ([KeyValueOutput]) -> [SessionRecord]
    ) throws {
        try prefetch(batch)
        let start = outputs.count
        try write(through: batch.through) { writer, refusals in
            outputs.removeSubrange(start...)
            // Until the commit, no compaction frees a file and no result leaves the memory.
            var end = sizes.workBytes.map { writer.head.historyBytes + min($0, Self.maximumBatchBytes) } ?? .max
            var lookAhead = LookAhead(batch, writer.head)
            // Not a for loop: the commands of a batch are decoded one by one.
            // swift-format-ignore: ReplaceForEachWithForLoop
            try batch.decoded(as: LoggedCommand.self).forEachCommand { command, id in
                guard writer.historyEnd <= end else { throw RunPostponed.tooLong(upTo: id.index) }
                try lookAhead.advance(writer)
                var run = CommandRun(writer, at: id)
                if !refusals.isEmpty { run.knownRefusal = refusals[run.revision] }
                switch command {
                case .put(let bytes, let key, let value):
                    outputs.append(
                        try bytes.withUnsafeBytes {
                            try run.applyPut(Bytes(rebasing: $0[key]), Bytes(rebasing: $0[value]))
                        })
                case .other(let command): outputs.append(try run.apply(command))
                }
                end -= run.resultBytes
            }
            try writer.keep(changes(outputs))
        }
    }

    /// Begins to read the values that a batch replaces, if the state does not fit into memory.
    private func prefetch(_ batch: CommandBatch<KeyValueCommand>) throws {
        guard try opened().head.sum.byteCount >= Prefetcher.leastStateBytes, prefetcher.isNeeded() else { return }
        let values = try reader().values
        // swift-format-ignore: ReplaceForEachWithForLoop
        try batch.forEachCommand { command, _ in
            for key in StoreCommand(command).writtenKeys where KeyValueLimits.refusal(longKey: key) == nil {
                if let location = try values.location(of: key) { prefetcher.fetch(location, values.transaction.source) }
            }
        }
    }

    /// The digest of the keys with their values and metadata, the leases, and the start of the history; nil if the state
    /// is closed.
    public var stateDigest: UInt64? { environment?.head.digest }

    /// Returns the last log entry applied to the state in a directory; nil if there is no state, or a start would
    /// discard it. The state must not be in use.
    package static func applied(in directory: String) throws(RaftError) -> LogIndex? {
        guard StateFiles(directory: directory).hasState else { return nil }
        try LMDBLibrary.loaded.checkIsKnown()
        let marker = CleanShutdownMarker(
            directory: directory, mountID: CleanShutdownMarker.currentMountID(of: directory))
        guard marker.refusal() == nil else { return nil }
        do {
            let machine = try KeyValueMachine(directory: directory, initialMapBytes: 16 << 20, background: nil) {
                throw DamagedState(reason: $0)
            }
            defer { try? machine.close() }
            return machine.lastApplied?.index
        } catch is DamagedState {
            return nil
        } catch {
            throw RaftError(error, or: .storage)
        }
    }

    // MARK: Sessions

    public static let sessions = SessionSupport.kept

    public func keptSessions() throws -> [SessionRecord] { try opened().reader().sessionRecords() }

    // MARK: Snapshots

    public static let makesSnapshots = true
    /// The size of the pieces in which a snapshot is read.
    private static let pieceBytes = 1 << 20

    /// Creates a snapshot of the current state, which is read in its own transaction.
    public func snapshot() throws -> StateSnapshot {
        let view = try opened().makeView(directory: directory, takeover)
        return StateSnapshot { write in
            defer { view.live.end() }
            try write(KeyValueRecord.header[...])
            while let piece = try view.next(maximumBytes: Self.pieceBytes) { try write(piece[...]) }
        }
    }

    /// Replaces the state with a snapshot. The new state has no clean-shutdown marker until it is complete, so an
    /// incomplete one is discarded after a crash.
    public func restore(_ contents: inout SnapshotContents, through last: LogID) throws {
        try restore(&contents, through: last, sessions: [])
    }

    public func restore(
        _ contents: inout SnapshotContents, through last: LogID, sessions: [SessionRecord]
    ) throws {
        // The pieces may have any length, so the header may span several.
        var bytes: [UInt8] = []
        while bytes.count < KeyValueRecord.header.count, let piece = try contents.next() { bytes += piece }
        var restored = RestoredState()
        if bytes.isEmpty {
            guard isWitness else { throw KeyValueRecord.missingState }
            restored.note(.compacted(0))
        } else {
            try KeyValueRecord.takeHeader(from: &bytes)
        }
        lastApplied = nil
        environment = nil
        try files.remove()
        try CleanShutdownMarker.syncDirectory(directory)
        // An incomplete state must not keep the disk full.
        defer { if environment == nil { try? files.remove() } }
        let fresh = try makeEnvironment()
        while true {
            // Decode first and write later, because a write may be repeated with a larger map.
            var records: [KeyValueRecord] = []
            try KeyValueRecord.takeAll(from: &bytes) { record in
                restored.note(record)
                records.append(record)
            }
            try fresh.write { writer in
                for record in records { try restored.write(record, writer) }
            }
            guard let more = try contents.next() else { break }
            bytes += more
        }
        guard bytes.isEmpty else {
            throw RaftError(.corrupt, "key-value snapshot: the last \(bytes.count) bytes are not a complete record")
        }
        guard let compacted = restored.compacted else {
            throw RaftError(.corrupt, "key-value snapshot: the record with the start of its history is missing")
        }
        try fresh.write { writer in
            writer.head.compacted = compacted
            try writer.keep(sessions)
            writer.head.remembered = restored.remembered ?? last.index.rawValue + writer.head.offset
            writer.head.applied = last
        }
        try marker.writeOpen()
        environment = fresh
        if hasOlderState { removeOlderState() }
        upkeep = Upkeep()
        // The replaced state may have been wrong, so the history cannot bring them up to date.
        creationOrders = CreationOrders()
        unindexedCount = .max
        renewals = LeaseRenewals(after: last)
        lastApplied = last
        self.compacted = compacted
        published.update(fresh.head)
        observer?(.replaced(through: fresh.head.current))
    }

    /// Closes the state like a crash of the process: nothing is synced, and the marker is not updated.
    package func abandon() { environment = nil }

    /// Syncs the state and marks it as clean, so that the next start can use it even after a reboot.
    public func close() throws {
        guard let environment else { return }
        guard alarm.damage == nil else { return abandon() }
        // Ends the views first, because a reader may still find damage.
        environment.endViews()
        do {
            try environment.sync()
        } catch is DamagedState {
            return abandon()
        } catch {
            // The kernel reports a write error only once: the next sync would succeed although data is lost.
            marker.remove()
            throw error
        }
        self.environment = nil
        if alarm.damage == nil { try marker.writeClean(hasJournal: environment.hasJournal) }
    }
}
