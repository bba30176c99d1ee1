internal import Raft

/// The open files of a key-value state: the ``RecordFiles`` with values and history, and their index in LMDB.
///
/// Commits do not sync (see ``CleanShutdownMarker``). Used by one thread at a time.
///
/// On a full disk, commands may use the whole ``SpaceReserve``, ``clean(isIdle:)`` half of it, and other work nothing.
final class Environment {
    struct Sizes {
        /// See ``KeyValueMachine/init(directory:initialMapBytes:maximumMapBytes:background:)``.
        var initialMapBytes: Int
        var maximumMapBytes: Int
        /// See ``KeyValueMachine/limitWork(toBytes:)``.
        var workBytes: Int?
        /// How much the index grows at once, and how much of it long reads may keep from being reused.
        var indexStepBytes: Int { min(workBytes ?? .max, 1 << 30) }
        /// The unneeded records that are tolerated while commands are applied: see ``Cleaner``.
        var slackBytes: Int { 4 * initialMapBytes }
        /// The same while none are applied.
        var idleSlackBytes: Int { initialMapBytes / 4 }
        var reserveBytes: Int { max(fileBytes, min((workBytes ?? 0) / 2, 32 << 20)) }
        var fileBytes: Int { min(max(initialMapBytes / 2, 4096), 64 << 20) }
        var journalBytes: Int { min(initialMapBytes, maximumMapBytes / 16, LocationJournal.usualBytes) }
    }

    /// What ``clean(isIdle:)`` may take of the reserve, until the next compaction or the end of the shortage.
    private struct CleaningShare {
        let compacted: UInt64
        var byteCount: Int
        var backoff = WorkBackoff()
    }

    /// Cleaning that moves no records.
    private static let onlyDeleting = (maximumBytes: 0, slackBytes: Int.max)

    let index: IndexFile
    let head = StateHead()
    let files: RecordFiles
    private let source: Transaction.Source
    private let changes: ChangeBuffer
    var sizes: Sizes { didSet { reserve.hold(sizes.reserveBytes) } }
    private let reserve: SpaceReserve
    /// Nil after a failed write, whose changes are still in the recent locations. Use ``loadedJournal()``.
    private var journal: LocationJournal?
    private var cleaner = Cleaner()
    private var cleaningShare: CleaningShare?
    /// For the cleaning that accompanies commands.
    private var movingBackoff = WorkBackoff()
    /// For ``writeIfThereIsRoom(_:)``.
    private var optionalBackoff = WorkBackoff()
    /// Whether the last write has taken effect, even if it has thrown an error.
    private(set) var hasCommitted = false
    /// The view from which a snapshot is being written.
    private var view: StateView.Live?
    private var readViews: [ReadView.Live] = []

    /// - Parameters:
    ///   - marker: the marker beside the files. It is removed if a change could not be written to the disk.
    ///   - changes: the buffer of all write transactions.
    init(
        marker: CleanShutdownMarker, _ sizes: Sizes, _ changes: ChangeBuffer, _ alarm: DamageAlarm,
        _ reserve: SpaceReserve, background: (any Loop)?
    ) throws {
        index = try reserve.starting {
            try IndexFile(marker: marker, initialMapBytes: sizes.initialMapBytes, alarm, background: background)
        }
        source = Transaction.Source(index.databases, index.pages)
        self.changes = changes
        self.sizes = sizes
        let transaction = Transaction(handle: try index.reader(), source: source)
        journal = try LocationJournal(replaying: transaction, maximumBytes: sizes.journalBytes)
        try head.load(transaction)
        self.reserve = reserve
        reserve.hold(sizes.reserveBytes)
        files = try RecordFiles(
            directory: marker.directory, transaction, buffer: changes, fileBytes: sizes.fileBytes, reserve: reserve,
            background: background)
        if !index.wasSealed {
            try StateCheck.verifySums(transaction, head)
            index.seals.confirm()
        }
        head.ledger = try UserLedger(transaction, head)
    }

    deinit { endViews() }

    func endViews() {
        view?.end()
        endReadViews()
    }

    private func endReadViews() {
        for view in readViews { view.end() }
        readViews = []
    }

    /// Ends all transactions that read the index. A snapshot continues without it.
    func detachViews() {
        view?.detach()
        view = nil
        endReadViews()
    }

    /// Makes everything written so far durable.
    func sync() throws {
        try files.sync()
        try index.sync()
    }

    // MARK: Writing

    /// Runs `body` in a write transaction, and commits it. The buffer of changes keeps what it has added to the history.
    ///
    /// If the map is full, the transaction is aborted and `body` runs again. So it must not depend on state from an
    /// earlier run.
    func write<Result>(_ body: (StateWriter) throws -> Result) throws -> Result {
        try write(cleaning: movingBackoff.allowsAttempt() ? nil : Self.onlyDeleting, body)
    }

    /// Like ``write(_:)``, for a change that only makes the state faster. It leaves a full disk to the commands.
    ///
    /// - Returns: nil if nothing was written.
    func writeIfThereIsRoom<Result>(_ body: (StateWriter) throws -> Result) throws -> Result? {
        reserve.refill()
        guard reserve.shortage == nil, optionalBackoff.allowsAttempt() else { return nil }
        do {
            return try reserve.withholding { try write(cleaning: Self.onlyDeleting, body) }
        } catch is RaftError where !hasCommitted {
            // The state is as valid as before.
            optionalBackoff.noteFailure()
            return nil
        }
    }

    /// - Parameter cleaning: how much to clean; nil for a multiple of what the transaction adds.
    private func write<Result>(
        cleaning: (maximumBytes: Int, slackBytes: Int)?, _ body: (StateWriter) throws -> Result
    ) throws -> Result {
        var cleaning = cleaning
        let ledger = head.ledger
        while true {
            do {
                return try attempt(cleaning, body)
            } catch {
                journal = nil
                files.abort()
                cleaner.reset()
                if !hasCommitted { head.ledger = ledger }
                try head.load(try reader())
                if error is Table.MapFull {
                    try makeRoomInIndex()
                } else if (error as? RaftError)?.code == .outOfSpace, cleaning == nil, !hasCommitted {
                    // Moving records takes space before it frees any, and the commands may free more.
                    cleaning = Self.onlyDeleting
                    movingBackoff.noteFailure()
                } else {
                    throw error
                }
            }
        }
    }

    private func makeRoomInIndex() throws {
        readViews.removeAll(where: \.isEnded)
        if !readViews.isEmpty, try index.mapBytes - index.neededBytes() >= sizes.indexStepBytes {
            // Commands wait for the read. If it were interrupted, each new attempt would end the same way.
            for view in readViews { view.finish() }
            return
        }
        let larger = index.largerMapBytes(step: sizes.indexStepBytes)
        guard larger <= sizes.maximumMapBytes else { throw tooLarge(index.mapBytes) }
        detachViews()
        try index.grow(to: larger, orFree: reserve.release)
    }

    private func attempt<Result>(
        _ cleaning: (maximumBytes: Int, slackBytes: Int)?, _ body: (StateWriter) throws -> Result
    ) throws -> Result {
        hasCommitted = false
        let journal = try loadedJournal()
        source.writing = files
        defer { source.writing = nil }
        let result = try index.write { handle in
            changes.removeAll()
            let writer = try StateWriter(Transaction(handle: handle, source: source), head, files, changes, journal)
            let compacted = head.compacted
            let result = try body(writer)
            guard head.sum.byteCount <= sizes.maximumMapBytes else { throw tooLarge(sizes.maximumMapBytes) }
            try writer.appendRows(.changes)
            try writer.appendRows(.previous)
            if head.compacted > compacted { try writer.removeCompactedRows() }
            if let cleaning {
                try clean(writer, maximumBytes: cleaning.maximumBytes, slackBytes: cleaning.slackBytes)
            } else {
                try cleanBesideCommands(writer)
            }
            try writer.finishJournal()
            try files.store(writer.transaction)
            try head.store(writer.transaction)
            return result
        }
        files.commit()
        hasCommitted = true
        try index.noteCommit()
        return result
    }

    private func clean(_ writer: StateWriter, maximumBytes: Int, slackBytes: Int) throws {
        try cleaner.step(writer, maximumBytes: maximumBytes, slackBytes: slackBytes)
        try writer.appendMoved()
    }

    private func cleanBesideCommands(_ writer: StateWriter) throws {
        let addedBytes = changes.hasSpilledChanges ? ChangeBuffer.maximumChangeBytes : changes.changes.bytes.count
        // A leader that admits a delete on a full disk counts only what the delete itself writes.
        try reserve.withholding {
            // At least a third of the chosen file is not needed, so this frees more than the transaction has added.
            try clean(writer, maximumBytes: 4 * addedBytes + 1, slackBytes: sizes.slackBytes)
        }
    }

    private func tooLarge(_ byteCount: Int) -> RaftError {
        RaftError(
            .storage,
            "the key-value state needs more than \(byteCount) bytes, and its limit is \(sizes.maximumMapBytes); raise the limit on every node"
        )
    }

    /// Gives back some space, in a few milliseconds.
    ///
    /// It must move records before it can delete their file, so a full disk would stay full without the reserve. But
    /// another program may take all that it frees, so it leaves half of the reserve to the commands.
    ///
    /// - Parameter isIdle: whether few commands are applied at the moment. Less unneeded space is tolerated then.
    /// - Returns: whether there is more to do.
    func clean(isIdle: Bool) throws -> Bool {
        reserve.refill()
        if reserve.shortage == nil || cleaningShare?.compacted != head.compacted { cleaningShare = nil }
        let slackBytes = isIdle ? sizes.idleSlackBytes : sizes.slackBytes
        guard cleaner.isDue(files, compacted: head.compacted, slackBytes: slackBytes) else { return false }
        var share = cleaningShare ?? CleaningShare(compacted: head.compacted, byteCount: reserve.heldBytes / 2)
        defer { cleaningShare = share }
        guard share.backoff.allowsAttempt() else { return false }
        cleaner.reset(keepingFile: true)
        do {
            try reserve.limiting(to: &share.byteCount) { try write(cleaning: (1 << 20, slackBytes)) { _ in } }
        } catch let error as RaftError where error.code == .outOfSpace {
            share.backoff.noteFailure()
            throw error
        }
        return true
    }

    // MARK: The journal

    /// Whether some rows of the index may be out of date.
    var hasJournal: Bool { journal?.byteCount != 0 }

    /// Every read and write begins with this, so none uses the locations of a failed write, even if the replay fails too.
    @discardableResult
    private func loadedJournal() throws -> LocationJournal {
        if let journal { return journal }
        let transaction = Transaction(handle: try index.reader(), source: source)
        let replayed = try LocationJournal(replaying: transaction, maximumBytes: sizes.journalBytes)
        journal = replayed
        return replayed
    }

    /// Lets a part of the journal expire early.
    func shortenJournal(byBytes byteCount: Int) throws {
        guard hasJournal else { return }
        _ = try writeIfThereIsRoom { try $0.expireJournal(bytes: byteCount) }
    }

    // MARK: Reading

    /// The state as of the last write. Valid until the next write begins.
    func reader() throws -> Transaction {
        try loadedJournal()
        return Transaction(handle: try index.reader(), source: source)
    }

    private func beginView() throws -> Transaction {
        try loadedJournal()
        return Transaction(handle: try index.beginReading(), source: source.copy())
    }

    /// Creates a view that reads the same as a reader that is still valid.
    func makeView(like reader: StateReader) throws -> ReadView {
        var reader = reader
        reader.transaction = try beginView()
        let view = ReadView(reader)
        readViews.removeAll(where: \.isEnded)
        readViews.append(view.live)
        return view
    }

    /// Creates a view of the current state for a snapshot.
    func makeView(directory: String, _ takeover: StateTakeover?) throws -> StateView {
        view?.detach()
        let made = StateView(try beginView(), head, directory: directory, takeover)
        view = made.live
        return made
    }
}
