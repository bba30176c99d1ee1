internal import DequeModule
package import Raft

/// The logs, terms and votes of all groups on a host, as records in one ``SegmentedLog``. One frame and one sync serve all
/// groups that wait. `SharedLog+Cleaning.swift` keeps it bounded.
package final class SharedLog: Activated, @unchecked Sendable {
    // @unchecked: `queue` and `index` have locks. Everything else that changes belongs to the disk loop.

    package typealias Completion = @Sendable (QueueingLogStore.Outcome) -> Void

    /// What the owner hears, on its loop.
    package struct Events: Sendable {
        /// A write or a sync has failed, and nothing can be written any more.
        package var failed: @Sendable (RaftError) -> Void
        /// Called with the replicas that should make a snapshot, and the bytes that each holds in the log.
        package var crowded: @Sendable ([(replica: Incarnation, byteCount: Int)]) -> Void

        package init(
            failed: @escaping @Sendable (RaftError) -> Void,
            crowded: @escaping @Sendable ([(replica: Incarnation, byteCount: Int)]) -> Void
        ) {
            self.failed = failed
            self.crowded = crowded
        }
    }

    private struct Write {
        var records: ArraySlice<SharedRecord>
        /// Whether the caller hears nothing of a full disk, and waits until there is room.
        let waitsForRoom: Bool
        let skippable: (any SkippableCompletion)?
        let completion: Completion
    }
    private struct Queue {
        var writes: [Write] = []
        var isPosted = false
        /// Whether the owner's loop is about to wake the disk loop.
        var isDue = false
        /// Whether a write is not yet durable.
        var isBusy = false
        var passCount = 0
        var isFull = false
    }

    /// The term of all records.
    static let term = Term(1)
    /// A record is read as a whole, so a large append becomes several.
    static let maximumRecordBytes = 256 << 10
    private static let maximumPassBytes = 8 << 20
    /// What one of several writes may add to a pass, so that a large one does not delay the others.
    private static let maximumTurnBytes = 1 << 20

    let directory: DataDirectory
    let log: SegmentedLog
    let index = Locked(SharedIndex())
    let loop: any Loop
    var cleaning: Cleaning
    var reserve: CleaningReserve
    /// The last record that the start has found.
    package private(set) var openedAt = LogIndex.zero
    /// For the simulator: told of each operation before it is written, and again once it is durable.
    package var observer: ((Incarnation, LogOperation, _ isDurable: Bool) -> Void)?
    private var firstNeeded = LogIndex.zero
    private var isBeginningStored = false
    private(set) var events: Events?
    private let disk: any Loop
    private let syncs: (any SyncObserver)?
    private let queue = Locked(Queue())
    /// Taken from the queue, and not yet given to the log.
    private var waiting: Deque<Write> = []
    /// Given to the log, and not yet durable. Empty between passes, unless the disk is full.
    private(set) var unsynced: [SharedRecord] = []
    private var waitingForRoom: [Completion] = []
    private var isRetrying = false
    private var lastDurable = LogIndex.zero
    private var failure: RaftError?
    private var scratch: [UInt8] = []

    /// - Parameters:
    ///   - maximumBytes: the size above which old segments are cleaned.
    ///   - loop: gets the results of writes.
    ///   - disk: writes and syncs.
    ///   - preparation: as for ``SegmentedLog``.
    package init(
        directory: DataDirectory, maximumBytes: Int, loop: any Loop, disk: any Loop, preparation: (any Loop)?,
        syncs: (any SyncObserver)? = nil
    ) throws(RaftError) {
        self.syncs = syncs
        self.directory = directory
        self.loop = loop
        self.disk = disk
        cleaning = Cleaning(maximumBytes: maximumBytes)
        let segmentBytes = min(max(maximumBytes / 8 / 4096, 1) * 4096, SegmentedLog.defaultSegmentBytes)
        log = try SegmentedLog(directory: directory, segmentBytes: segmentBytes, preparation: preparation)
        // One segment for the writes that wait, and two for copies.
        reserve = CleaningReserve(in: directory, byteCount: 3 * segmentBytes)
        log.extentBytes = 2048
        log.separatesRecords = true
    }

    /// The name of the cluster in a host's directory. Nodes of one group, of every release, refuse it.
    package static func identity(of cluster: String) -> String { cluster + Identity.hostMark }

    /// Replays the records. Call it before anything is written.
    ///
    /// - Throws: the errors of ``SegmentedLog/open()``.
    package func open(_ events: Events) throws(RaftError) {
        self.events = events
        do {
            let recovered = try log.open()
            if log.needsSegment { reserve.release() }
            try LogBeginning.check(recovered, in: directory.logPath)
            (firstNeeded, openedAt) = (recovered.purged.index.next, recovered.last.index)
            var (next, replayed) = (recovered.purged.index.next, SharedReplay())
            while next <= recovered.last.index {
                if let payload = log.damagedRecords[next] {
                    replayed.skip(damaged: payload)
                    next = next.next
                    continue
                }
                let end = log.damagedRecords.keys.filter { $0 > next }.min()?.previous ?? recovered.last.index
                let batch = try log.read(from: next, through: end, maximumBytes: 1 << 20)
                for position in 0..<batch.count {
                    replayed.apply(try SharedRecord(decoding: batch[position].payload), at: next)
                    next = next.next
                }
            }
            if let damage = log.damage, !replayed.isDamageConfined { throw damage.error }
            let losses = replayed.losses
            if let gap = replayed.index.gap(except: Set(losses.keys)) {
                throw RaftError.damaged("\(directory.logPath): \(gap)", remark: "")
            }
            lastDurable = recovered.last.index
            // Nothing else refers to the replicas.
            nonisolated(unsafe) let found = replayed.index
            index.withLock { $0 = found }
            for (replica, last) in losses.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
                try giveUpEntries(of: replica, through: last)
            }
            try removeUnusedSnapshots()
        } catch {
            log.close()
            // For the next start.
            if (error as? RaftError)?.code == .outOfSpace { reserve.release() }
            throw RaftError(error, or: .storage).advising(host: directory.identity.node)
        }
    }

    /// Call it on the disk loop, or when that has ended.
    package func close() {
        failure = failure ?? RaftError(.stopped, "the host has stopped")
        events = nil
        log.close()
    }

    /// A number that changes as writes become durable; nil if none waits.
    package var progress: Int? { queue.withLock { $0.isBusy ? $0.passCount : nil } }

    /// Whether records wait for room on the disk.
    package var isFull: Bool { queue.withLock { $0.isFull } }

    // MARK: Writing

    /// - Parameter completion: called on the owner's loop.
    func add(
        _ records: [SharedRecord], waitsForRoom: Bool, skippable: (any SkippableCompletion)? = nil,
        completion: @escaping Completion
    ) {
        let write = Write(
            records: records[...], waitsForRoom: waitsForRoom, skippable: skippable, completion: completion)
        let wasDue = queue.withLock { queue in
            queue.writes.append(write)
            queue.isBusy = true
            defer { queue.isDue = true }
            return queue.isDue
        }
        // The host's own records must not be overtaken by its end.
        if waitsForRoom { return wakeDisk() }
        // After the replicas that are ready to run, so that their writes share the sync.
        guard !wasDue else { return }
        loop.post(
            Block { [self] in
                syncs?.syncBegins(writeCount: queue.withLock { $0.writes.count })
                wakeDisk()
            })
    }

    private func wakeDisk() {
        let wasPosted = queue.withLock { queue in
            queue.isDue = false
            defer { queue.isPosted = true }
            return queue.isPosted
        }
        if !wasPosted { disk.post(self) }
    }

    package func activate() {
        let writes = queue.withLock { queue in
            defer { (queue.writes, queue.isPosted) = ([], false) }
            return queue.writes
        }
        waiting += writes
        pass()
        if failure == nil { tendReserve() }
        var wantsMore = failure == nil && unsynced.isEmpty && clean()
        // Other writes must not use up the reserve.
        let end = lastDurable
        while wantsMore, cleaning.isUrgent {
            // Copying the copies would free nothing more.
            cleaning.isUrgent = firstNeeded <= end
            wantsMore = clean()
        }
        queue.withLock { queue in
            queue.isFull = !unsynced.isEmpty && failure == nil
            guard unsynced.isEmpty else { return }
            queue.isBusy = !queue.writes.isEmpty || !waiting.isEmpty
            queue.passCount += 1
        }
        if wantsMore || !waiting.isEmpty { wakeDisk() }
    }

    private func pass() {
        var (records, ended): ([SharedRecord], [Write]) = ([], [])
        let turnBytes = waiting.count == 1 ? Self.maximumPassBytes : Self.maximumTurnBytes
        var (turnCount, passBytes) = (waiting.count, 0)
        while turnCount > 0, passBytes < Self.maximumPassBytes, var write = waiting.popFirst() {
            let limit = passBytes + turnBytes
            while passBytes < limit, let record = write.records.popFirst() {
                records.append(record)
                passBytes += record.entries?.byteCount ?? 0
            }
            if write.records.isEmpty { ended.append(write) } else { waiting.append(write) }
            turnCount -= 1
        }
        let outcome = write(records)
        // A quiet leader's own write would wake the loop in vain, just before a follower's answer does.
        let isLone = ended.count == 1 && waitingForRoom.isEmpty
        if isLone, case .success(nil) = outcome, ended[0].skippable?.succeedIfUnawaited() == true { return }
        var completions: [Completion] = []
        if case .failure(let error) = outcome, error.code == .outOfSpace {
            for write in ended {
                if write.waitsForRoom {
                    waitingForRoom.append(write.completion)
                } else {
                    completions.append(write.completion)
                }
            }
        } else {
            completions = waitingForRoom + ended.map(\.completion)
            waitingForRoom = []
        }
        guard !completions.isEmpty else { return }
        let waiting = Locked<[Completion]>(completions.reversed())
        loop.post(
            Block { [syncs] in
                // Each is released at once, while its replica is in the processor's cache.
                var left = waiting.withLock { exchange(&$0, with: []) }
                while let completion = left.popLast() { completion(outcome) }
                syncs?.syncEnded()
            })
    }

    /// Makes records durable, after those that have waited for room. Call it on the disk loop.
    func write(_ records: [SharedRecord]) -> QueueingLogStore.Outcome {
        if let failure { return .failure(failure) }
        let byteCount = records.reduce(0) { $0 + 64 + ($1.entries?.byteCount ?? 0) }
        var builder = EntryBatch.Builder(
            first: lastDurable.advanced(by: unsynced.count + 1), term: Self.term, reservingBytes: byteCount,
            count: records.count)
        for record in records {
            scratch.removeAll(keepingCapacity: scratch.count < 2 * Self.maximumRecordBytes)
            record.encode(into: &scratch)
            builder.append(.command, scratch)
        }
        unsynced += records
        observe(records, areDurable: false)
        let operations = builder.finish().map { [LogOperation.append($0)] } ?? []
        do { try log.write(operations) } catch { return .failure(note(RaftError(error, or: .storage))) }
        index.withLock { index in
            for record in unsynced {
                lastDurable = lastDurable.next
                index.apply(record, at: lastDurable)
                if record.freesEntries { cleaning.hasFreed = true }
            }
        }
        observe(unsynced, areDurable: true)
        unsynced.removeAll(keepingCapacity: true)
        if !isBeginningStored {
            do { try storeBeginning() } catch { return .failure(note(RaftError(error, or: .storage))) }
        }
        return .success(log.shortage)
    }

    private func observe(_ records: [SharedRecord], areDurable: Bool) {
        guard let observer else { return }
        for record in records {
            if case .operation(let operation) = record.content { observer(record.replica, operation, areDurable) }
        }
    }

    /// Removes the segments whose records have all been copied. No record may be unsynced.
    func purge(through end: LogIndex) throws {
        firstNeeded = max(firstNeeded, end.next)
        try storeBeginning()
        try log.write([.purge(through: LogID(term: Self.term, index: end))])
    }

    private func storeBeginning() throws {
        // A log without notes has format 3, which records no beginning.
        guard index.withLock({ !$0.notes.isEmpty }) else { return }
        try log.write([LogBeginning.storing(firstNeeded)])
        isBeginningStored = true
    }

    /// Returns the error again.
    @discardableResult
    func note(_ error: RaftError) -> RaftError {
        guard error.code == .outOfSpace else {
            let error = error.advising(host: directory.identity.node)
            failure = error
            if let events { loop.post(Block { events.failed(error) }) }
            return error
        }
        if !isRetrying {
            isRetrying = true
            disk.after(
                .seconds(1),
                Block { [self] in
                    isRetrying = false
                    activate()
                })
        }
        return error
    }

    // MARK: Reading

    /// As ``LogStore/read(from:through:maximumBytes:)``.
    func read(of replica: Incarnation, from first: LogIndex, through last: LogIndex, maximumBytes: Int) throws
        -> EntryBatch
    {
        func find() -> [SharedIndex.Span] {
            index.withLock { index in
                guard let found = index.replicas[replica], let header = found.header, first > header.purged.index,
                    first <= last, last <= header.last.index
                else { return [] }
                var (spans, byteCount): ([SharedIndex.Span], Int) = ([], 0)
                for span in found.spans[found.position(of: first)...] {
                    // The first one may begin long before `first`. Half of a span's size may be that of its record.
                    guard span.first <= last, byteCount / 3 <= maximumBytes else { break }
                    if !spans.isEmpty { byteCount += Int(span.byteCount) }
                    spans.append(span)
                }
                return spans
            }
        }
        var spans = find()
        while true {
            guard let start = spans.first?.first, start <= first else {
                throw RaftError(.storage, "entries \(first) through \(last) are not all in the log")
            }
            do { return try read(spans, of: replica, from: first, through: last, maximumBytes: maximumBytes) } catch {
                // Their segment may have been cleaned meanwhile.
                let moved = find()
                guard !moved.map(\.record).starts(with: spans.map(\.record)) else {
                    throw (error as? RaftError)?.advising(host: directory.identity.node) ?? error
                }
                spans = moved
            }
        }
    }

    func read(
        _ spans: some Sequence<SharedIndex.Span>, of replica: Incarnation, from first: LogIndex, through last: LogIndex,
        maximumBytes: Int
    ) throws -> EntryBatch {
        try log.read(spans, of: replica, from: first, through: last, maximumBytes: maximumBytes, at: directory.logPath)
    }

    // Continues a group that has lost its majority from one replica, as `OfflineRecovery` does for a single node. The new replica
    // begins before the old one ends, and its log begins further on, so after a crash in between it is known which one counts.

    /// Writes all that a stopped replica holds as the first snapshot of a new one. It blocks, and changes nothing else.
    ///
    /// - Parameter makePlan: decides by what the replica holds, and gets the generation id of its snapshots.
    package func prepareRecovery<Machine: StateMachine>(
        of replica: Incarnation, settings: Configuration, machine: () throws -> sending Machine,
        makePlan: (Survivor, UInt64?) throws -> RecoveryPlan
    ) throws -> RecoveryPlan {
        let (store, old) = (ReplicaStore(self, replica), snapshots(of: replica))
        let (recovered, manifests) = (try store.open(), try old.open().manifests)
        let peers = index.withLock { $0.replicas[replica]?.header?.peers ?? [:] }
        let plan = try makePlan(
            Survivor(
                cluster: settings.cluster, node: settings.id, recovered: recovered, snapshots: manifests,
                met: { peers[$0] }, isReadable: { (try? old.reader(of: $0.id).verify()) != nil }),
            manifests.first?.bootstrap)
        let target = RecoveryStore(
            manifests, read: old.reader, into: snapshots(of: plan.incarnation), rewrite: plan.manifest,
            progress: { _ in })
        _ = try OfflineReplay.writeSnapshot(
            of: try machine(), log: store, recovered: recovered, manifests: manifests, to: target,
            as: SnapshotID(builder: plan.incarnation, number: 1), settings: settings, acceptsLoss: plan.acceptsLoss)
        return plan
    }

    /// Begins the replica of a prepared recovery. `completion` is called as for any beginning.
    package func begin(_ plan: RecoveryPlan, of name: String, completion: @escaping Completion) {
        var header = ReplicaHeader(name: name, founding: nil)
        (header.hardState, header.purged, header.last) = (plan.hardState, plan.id, plan.id)
        add(
            [SharedRecord(replica: plan.incarnation, content: .header(header))], waitsForRoom: true,
            completion: completion)
    }
}

extension LogStore {
    /// Reads a replica's entries from the records of a shared log.
    func read(
        _ spans: some Sequence<SharedIndex.Span>, of replica: Incarnation, from first: LogIndex, through last: LogIndex,
        maximumBytes: Int, at path: @autoclosure () -> String
    ) throws -> EntryBatch {
        var bytes: [UInt8] = []
        for span in spans where bytes.count < maximumBytes || bytes.isEmpty {
            let outer = try read(from: span.record, through: span.record, maximumBytes: 1)
            let record = try SharedRecord(decoding: outer[0].payload)
            guard record.replica == replica, let batch = record.entries, batch.firstIndex == span.first,
                let part = batch.suffix(from: first)?.prefix(through: min(last, span.last))
            else {
                throw RaftError(
                    .corrupt, "\(path()): record \(span.record) lacks entry \(span.first) of \(replica)")
            }
            bytes.append(contentsOf: part.bytes)
        }
        return try EntryBatch(parsing: bytes).prefix(maximumBytes: maximumBytes)
    }
}

extension ReplicaHeader {
    /// Whether this replica has replaced the other one in a recovery.
    func supersedes(_ other: ReplicaHeader) -> Bool { name == other.name && purged.index > other.purged.index }
}
