public import Raft

/// The log, the current term and the vote on disk: a `LogStore` in a ``DataDirectory``.
///
/// Entries are stored in segments: files that are filled with zeros in advance and then written once, front to back;
/// see `Format`. A write costs one `pwrite` and one `fdatasync`. A write that continues in another segment, or holds
/// more than 8 MiB, costs one of each per part, and one more for a new segment.
/// A change of term or vote costs two of each. Only a new segment needs
/// free disk space. A write that finds none waits, together with all later ones, and is completed by a later call.
public final class SegmentedLog: LogStore, DurableLogStore, @unchecked Sendable {
    // @unchecked: `extents` and `knownDamage` have locks; everything else that changes is touched only by open, write
    // and close, which LogStore promises to call one at a time, and by repairs on the loop of those calls.

    /// The size of a segment, unless a single entry needs more: 64 MiB.
    public static let defaultSegmentBytes = 64 << 20

    let directory: DataDirectory
    private let segmentBytes: Int
    private let preparation: (any Loop)?
    /// Held while the log is open.
    private var lock: DirectoryLock?

    /// Where the entries are that readers can see: only durable ones.
    private let extents = Locked(ExtentIndex())
    private var writer: LogFrameWriter?
    private var vote: VoteFile?
    /// The number of the oldest remaining segment.
    private var lowest: UInt64 = 1
    private var failure: RaftError?
    /// The operations that were accepted but not performed, because the disk was full.
    private var unfinished: [LogOperation] = []
    /// How much is read to find one entry. Set before the log is opened.
    var extentBytes = Extent.targetBytes
    /// See ``LogRecovery/separatesRecords``. Set before the log is opened.
    var separatesRecords = false
    private(set) var damagedRecords: [LogIndex: [UInt8]] = [:]
    private let knownDamage = Locked<LogDamage?>(nil)
    /// The last entry that the owner has given up.
    private var purged = LogIndex.zero

    /// - Parameters:
    ///   - directory: stays locked for as long as the log is open, even if the directory object is closed earlier.
    ///   - segmentBytes: the size of new segments: a multiple of 4096, from 4096 to 1 TiB. Existing segments keep their
    ///     size. The first ones of a log are smaller: 1 MiB, then four times as much each.
    ///   - preparation: the loop that creates the next segment while the current one is written. It must not be the
    ///     loop that calls ``write(_:)``, which would wait for it. Nil creates each segment when it is needed.
    /// - Throws: `.invalidConfiguration` for an invalid segment size.
    public init(
        directory: DataDirectory, segmentBytes: Int = SegmentedLog.defaultSegmentBytes,
        preparation: (any Loop)? = nil
    ) throws(RaftError) {
        guard segmentBytes >= Format.minimumSegmentBytes, segmentBytes % 4096 == 0, segmentBytes <= 1 << 40 else {
            throw RaftError(
                .invalidConfiguration,
                "segment size \(segmentBytes) is not valid; it must be a multiple of 4096, from \(Format.minimumSegmentBytes) bytes to 1 TiB"
            )
        }
        self.directory = directory
        self.segmentBytes = segmentBytes
        self.preparation = preparation
    }

    deinit { close() }

    /// Replays the log. The remains of a write that a crash cut short are copied to a `.broken` file and skipped from
    /// then on; such a write was never acknowledged. If a verified snapshot covers damaged entries, and intact frames
    /// follow them, the log begins after the damage.
    ///
    /// - Throws: `.corrupt` for any other damage, with file, offset and what to do; nothing on disk is changed then.
    ///   `.wrongDirectory` when the directory was closed and another node has taken it. `.storage` when the disk fails.
    public func open() throws -> RecoveredLog {
        do throws(RaftError) {
            lock = try directory.locked()
            return try recover()
        } catch {
            failure = error
            lock = nil
            throw error
        }
    }

    private func recover() throws(RaftError) -> RecoveredLog {
        let incarnation = directory.identity.incarnation
        let fileSystem = directory.fileSystem
        var recovery = LogRecovery(
            directory: directory.logPath, fileSystem: fileSystem, incarnation: incarnation)
        recovery.index = ExtentIndex(extentBytes: extentBytes)
        recovery.separatesRecords = separatesRecords
        if separatesRecords { try recovery.run() } else { try recovery.runPastCoveredDamage() }
        try VoteFile.check(directory.votePath, lastSegment: recovery.segments.last, fileSystem: fileSystem)
        // Opening the vote file may repair it, so this comes after every check that can refuse the log.
        let vote = try VoteFile.open(directory.votePath, incarnation: incarnation, fileSystem: fileSystem)
        self.vote = vote
        let (path, size) = (directory.logPath, segmentBytes)
        let used = recovery.torn.map { torn in recovery.segments.firstIndex { $0 === torn.segment }! } ?? recovery.tail
        let preparer = SegmentPreparer(ready: Array(recovery.segments[(used + 1)...]), loop: preparation) {
            number throws(RaftError) in
            try SegmentDraft(
                number: number, size: Format.segmentBytes(of: number, atMost: size), incarnation: incarnation, in: path,
                fileSystem: fileSystem)
        }
        let tail = recovery.segments[used]
        var writer = LogFrameWriter(
            segment: tail, offset: recovery.torn?.offset ?? recovery.tailEnd, sequence: recovery.sequence,
            chain: recovery.chain, shape: recovery.shape, incarnation: incarnation, preparer: preparer)
        writer.extentBytes = extentBytes
        // The last frame, and the name of a segment created in advance, may exist only in the kernel's cache: an
        // earlier process may have died before it synced them, or its sync may have failed. Make them durable before
        // anything is acknowledged that depends on them.
        try writeLastFrameAgain(recovery)
        try tail.file.sync()
        try fileSystem.syncDirectory(path)
        if let torn = recovery.torn {
            try keepBroken(torn)
            try writer.leaveTornSegment()
        } else {
            writer.prepareNext()
        }
        self.writer = writer
        try self.vote?.note(segment: newestSegment)
        (lowest, purged, damagedRecords) = (recovery.oldestNumber, recovery.shape.purged.index, recovery.damagedRecords)
        knownDamage.withLock { $0 = recovery.passed }
        extents.withLock { $0 = recovery.index }
        var log = RecoveredLog(
            hardState: vote.state, purged: recovery.shape.purged, termStarts: recovery.shape.termStarts,
            last: recovery.shape.last,
            configurations: recovery.configurations, incarnation: incarnation)
        log.byteCount = recovery.index.byteCount
        return log
    }

    /// Writes the last frame over itself. After a failed sync, the kernel may treat its pages as clean: they can be
    /// read, but another sync alone would not write them (Rebello et al., USENIX ATC '20). All earlier frames are
    /// durable, because each frame is synced before the next is written.
    private func writeLastFrameAgain(_ recovery: LogRecovery) throws(RaftError) {
        guard let start = recovery.tailStart else { return }
        let file = recovery.segments[recovery.tail].file
        try file.write(try file.bytes(start..<recovery.tailEnd), at: start)
        try file.sync()
    }

    /// Copies the remains of the interrupted write to a separate file before they are skipped, unless the disk is full.
    /// They were never acknowledged, and stay in their segment until it is purged.
    private func keepBroken(_ torn: LogRecovery.TornTail) throws(RaftError) {
        let path = "\(torn.segment.file.path).\(torn.offset).broken"
        do { try copy(torn, to: path) } catch {
            guard error.code == .outOfSpace else { throw error }
            try? directory.fileSystem.remove(path)
        }
    }

    private func copy(_ torn: LogRecovery.TornTail, to path: String) throws(RaftError) {
        let fileSystem = directory.fileSystem
        let source = torn.segment.file
        let copy = try fileSystem.open(path, .createEmpty)
        defer { copy.close() }
        var offset = torn.offset
        while offset < torn.segment.size {
            let bytes = try source.bytes(offset..<min(offset + 1 << 20, torn.segment.size))
            if !bytes.withUnsafeBytes(Sectors.isZero) { try copy.write(bytes, at: offset - torn.offset) }
            offset += bytes.count
        }
        try copy.sync()
        try fileSystem.syncDirectory(directory.logPath)
    }

    public func write(_ operations: [LogOperation]) throws {
        if let failure {
            throw RaftError(.storage, "the log takes no more writes, because an earlier one failed: \(failure)")
        }
        guard writer != nil, vote != nil else {
            throw RaftError(.storage, "the log in \(directory.logPath) is not open")
        }
        let all = unfinished.isEmpty ? operations : unfinished + operations
        unfinished = []
        var progress = WriteProgress()
        do throws(RaftError) {
            if writer!.isBlocked { try makeRoom(for: all) }
            try perform(all, &progress)
            try vote!.note(segment: writer!.lastFrameSegment)
            writer!.lookForRoom()
        } catch {
            guard error.code == .outOfSpace, writer!.isBlocked else {
                failure = error.asFailure
                throw error.asFailure
            }
            unfinished = Array(all[progress.done...])
            if let rest = progress.rest { unfinished[0] = .append(rest) }
            throw error
        }
    }

    public var shortage: RaftError? { writer?.shortage }

    /// Whether a crash has cut off a write, and no entry can follow before there is room for another segment.
    package var needsSegment: Bool { writer?.isTorn == true }

    /// The number of the segment that holds the last frame.
    var newestSegment: UInt64 { writer?.lastFrameSegment ?? 0 }

    /// The size of the segments before that one, all of which a purge could remove.
    var filledBytes: Int {
        let end = max(newestSegment, lowest)
        let usual = (lowest..<end).reduce(0) { $0 + Format.segmentBytes(of: $1, atMost: segmentBytes) }
        // A segment grows for an entry that does not fit.
        return max(usual, extents.withLock { $0.byteCount(before: end) })
    }

    /// The entry through which a purge removes the oldest segment.
    var endOfOldestSegment: LogIndex {
        extents.withLock { $0.last(before: lowest + 1) ?? $0.first?.previous ?? 0 }
    }

    /// The progress of a write.
    private struct WriteProgress {
        var done = 0
        /// The entries of the current append that are not written yet; nil when the append has not begun.
        var rest: EntryBatch?
    }

    /// At any time either a vote or a frame waits to be written, never both: one is made durable before the other
    /// begins. So the order on disk is the given order, and a vote never waits for free disk space.
    private func perform(_ operations: [LogOperation], _ progress: inout WriteProgress) throws(RaftError) {
        var waitingVote: HardState?
        while progress.done < operations.count {
            let operation = operations[progress.done]
            if case .hardState(let state) = operation {
                try writer!.flush(into: extents)
                waitingVote = state
                progress.done += 1
                continue
            }
            if let state = waitingVote {
                try vote!.write(state)
                waitingVote = nil
            }
            switch operation {
            case .truncate(let last): try writer!.truncate(through: last, publishing: extents)
            case .append(let batch):
                progress.rest = batch
                try writer!.append(&progress.rest, publishing: extents)
            case .purge(let id): try purge(through: id)
            case .reset(let id): try writer!.reset(to: id, publishing: extents)
            case .hardState: break
            }
            progress.done += 1
        }
        if let state = waitingVote { try vote!.write(state) }
        try writer!.flush(into: extents)
    }

    /// Performs purges out of order on a full disk. A durable snapshot covers the purged entries, so no earlier waiting
    /// operation needs them.
    private func makeRoom(for operations: [LogOperation]) throws(RaftError) {
        for case .purge(let id) in operations where extents.withLock({ $0.last.map { id.index <= $0 } ?? false }) {
            try removeSegments(through: id.index)
        }
    }

    /// Removes the segments that hold only entries through `id`. They are removed oldest first, each durably before the
    /// next, so that a crash never leaves a gap.
    private func purge(through id: LogID) throws(RaftError) {
        try writer!.flush(into: extents)
        purged = id.index
        try removeSegments(through: id.index)
    }

    private func removeSegments(through index: LogIndex) throws(RaftError) {
        let needed = extents.withLock { $0.segment(holdingAfter: index) } ?? writer!.lastFrameSegment
        let first = min(needed, writer!.lastFrameSegment)
        guard first > lowest else { return }
        extents.withLock { $0.drop(before: first) }
        do throws(RaftError) {
            for number in lowest..<first {
                let path = directory.logPath + "/" + Segment.name(of: number)
                if try directory.fileSystem.kind(of: path) != nil { try directory.fileSystem.remove(path) }
                try directory.fileSystem.syncDirectory(directory.logPath)
                lowest = number + 1
                knownDamage.withLock { if $0?.segment == number { $0 = nil } }
            }
        } catch {
            // Never wait for free space after a failed removal.
            throw error.asFailure
        }
    }

    /// - Throws: `.storage` when the log lacks an entry of the range, or the disk fails; `.corrupt`, with file and
    ///   offset, when the disk returns other bytes than were written.
    public func read(from first: LogIndex, through last: LogIndex, maximumBytes: Int) throws -> EntryBatch {
        let (needed, held) = extents.withLock { index in
            (index.extents(from: first, through: last, maximumBytes: maximumBytes), (index.first, index.last))
        }
        guard !needed.isEmpty else {
            let range = if let first = held.0, let last = held.1 { "\(first) through \(last)" } else { "no entry" }
            throw RaftError(.storage, "entries \(first) through \(last) are not all in the log, which holds \(range)")
        }
        do throws(RaftError) {
            return try ExtentReader.read(needed, from: first, through: last, maximumBytes: maximumBytes)
        } catch {
            guard error.code == .corrupt, let end = needed.last else { throw error }
            note(LogDamage(segment: end.segment.number, error: error))
            throw error.asLoss
        }
    }

    public func close() {
        writer?.close()
        vote?.close()
        writer = nil
        vote = nil
        extents.withLock { $0 = ExtentIndex() }
        // Released last, when nothing can be written any more.
        lock = nil
    }
}

// MARK: Repairs

// Except for `damage`, these belong to the loop that writes.
extension SegmentedLog {
    /// The damage in the newest segment that is known to have any.
    var damage: LogDamage? { knownDamage.withLock { $0 } }

    private func note(_ damage: LogDamage) {
        knownDamage.withLock { if damage.segment > $0?.segment ?? 0 { $0 = damage } }
    }

    /// The segment files, and how far they are written; nil unless the log works.
    var layout: (segments: ClosedRange<UInt64>, end: LogPosition)? {
        guard failure == nil, let writer, !writer.isTorn else { return nil }
        return (lowest...writer.newestFile, writer.position)
    }

    /// Notes what another thread has found, unless a purge or a write at the same time explains it.
    func confirm(_ findings: [LogDamage]) {
        guard let end = layout?.end else { return }
        for found in findings
        where found.strayOffset.map({ end <= LogPosition(segment: found.segment, offset: $0) }) ?? true {
            note(found)
        }
        knownDamage.withLock { if let known = $0, known.segment < lowest { $0 = nil } }
    }

    /// Stops writing to damaged segments. An error ends the log.
    func leaveDamage() throws(RaftError) {
        guard let damage, layout != nil, unfinished.isEmpty, !writer!.isBlocked else { return }
        try orFail { () throws(RaftError) in
            try writer!.leave(segment: damage.segment)
            try vote!.note(segment: newestSegment)
        }
    }

    /// Whether there are damaged segments, and none of them is written any more.
    var canRemoveDamage: Bool { damage.map { $0.segment >= lowest && $0.segment < newestSegment } ?? false }

    /// Removes the damaged segments, or returns the entry through which the owner must purge first. An error ends the log.
    func removeDamage() throws(RaftError) -> LogIndex? {
        guard let damage, layout != nil, canRemoveDamage else { return nil }
        if let needed = extents.withLock({ $0.last(before: damage.segment + 1) }), needed > purged { return needed }
        try orFail { () throws(RaftError) in try removeSegments(through: purged) }
        return nil
    }

    /// Writes the vote file again if it is damaged or missing. Returns whether it did.
    func restoreVote() throws(RaftError) -> Bool {
        guard layout != nil, try vote!.prepareReplacement(directory.fileSystem) else { return false }
        try orFail { () throws(RaftError) in try vote!.takeReplacement(directory.fileSystem) }
        return true
    }

    private func orFail(_ body: () throws(RaftError) -> Void) throws(RaftError) {
        do { try body() } catch {
            failure = error.asFailure
            throw error.asFailure
        }
    }
}
