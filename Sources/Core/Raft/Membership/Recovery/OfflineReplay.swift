/// Applies a log to a state machine without a node, and writes the resulting state as a snapshot. Uses the same Applier
/// as a node, on the caller's own thread.
package enum OfflineReplay {
    /// - Parameters:
    ///   - machine: A state machine that is empty or has state from this log.
    ///   - log: The log, which must be open. It is only read.
    ///   - scanned: The same log for a first reading, if `log` reports the progress.
    ///   - recovered: The contents of the log when it was opened.
    ///   - manifests: The snapshots that `store` can read, newest first.
    ///   - store: Receives the new snapshot.
    ///   - id: The id of the new snapshot.
    ///   - acceptsLoss: Whether the state may contradict the answers that the log has sealed.
    /// - Returns: The manifest of the new snapshot, with the configuration from the log.
    /// - Throws: ``RaftError/Code/corrupt`` if the log and the snapshots do not fit together,
    ///   ``RaftError/Code/stateMachine``, ``RaftError/Code/snapshotFailed``, ``RaftError/Code/storage``.
    package static func writeSnapshot<Machine: StateMachine>(
        of machine: sending Machine, log: any LogStore, scanned: (any LogStore)? = nil, recovered: RecoveredLog,
        manifests: [SnapshotManifest], to store: any SnapshotStore, as id: SnapshotID, settings: Configuration,
        acceptsLoss: Bool = false
    ) throws(RaftError) -> SnapshotManifest {
        guard Machine.makesSnapshots else {
            throw RaftError(.snapshotFailed, "\(Machine.self) makes no snapshots")
        }
        let recovery = try SnapshotRecovery(recovered, manifests) { manifest in
            (try? store.reader(of: manifest.id).verify()) != nil
        }
        let passed = try PassedEntries.find(in: scanned ?? log, recovery, maximumBytes: settings.maximumApplyBytes)
        var settings = settings
        settings.environment.isRecovery = true
        settings.environment.ignoresSeals = acceptsLoss
        // The ledger has the promises of the replica, which lives on if this fails.
        for trap in settings.environment.traps.take()?.held ?? [] where trap.cluster == settings.cluster {
            guard let place = trap.place, place.incarnation == recovery.log.incarnation, place.standing != .passed,
                passed[place.entry] == nil, !settings.skippedEntries.contains(place.entry)
            else { continue }
            throw RaftError(
                .stateMachine,
                "the program has trapped at entry \(place.entry), which a recovery applies; correct the program first"
            )
        }
        let loop = OfflineLoop()
        let mailbox = MessageQueue<Message>(loop: loop)
        let applier = Applier<Machine>(
            machine: machine, loop: loop, node: mailbox, reader: LogReader(store: log, loop: loop),
            maximumBytes: settings.maximumApplyBytes,
            builder: SnapshotBuilder(store: store, builds: loop, reads: loop), settings: settings, passedEntries: passed
        )
        let opened = Locked<Result<LogID?, RaftError>?>(nil)
        let start = ApplierStart(
            logEnd: recovery.log.last, purged: recovery.log.purged, terms: recovery.terms,
            snapshots: recovery.snapshots,
            configurations: recovery.configurations, clusterGenerationID: recovery.membership.clusterGenerationID)
        applier.open(start) { result in opened.withLock { $0 = result } }
        loop.run()
        let applied = try opened.withLock { $0 }?.get()?.index ?? 0
        if applied < recovery.log.last.index {
            applier.apply(
                CommittedRun(first: applied.next, through: recovery.log.last.index, entries: nil, calls: []))
            loop.run()
        }
        applier.build(id)
        loop.run()
        applier.close { _ in }
        loop.run()
        var messages: [Message] = []
        mailbox.takeAll(into: &messages)
        for message in messages {
            switch message {
            case .local(.seals(.differs(let difference))):
                throw RaftError(
                    .stateMachine,
                    "recovery refused: the replay of node \(settings.id) \(difference.text), so it would contradict what callers were told. Recover with the build that has answered, or from a member with a later snapshot. To give up those answers, repeat the recovery with --accept-loss"
                )
            case .local(.applyFailed(let error)): throw error
            case .local(.snapshotFailed(_, let error)): throw error
            case .local(.snapshotBuilt(let manifest)): return manifest
            default: continue
            }
        }
        throw RaftError(.snapshotFailed, "no snapshot was built from the log through \(recovery.log.last)")
    }

    /// Restores a snapshot into a state machine, like the Applier of a node, to check that this is possible.
    ///
    /// - Parameter writer: If given, receives the sessions, and the state as the state machine writes it.
    /// - Returns: The manifest of the snapshot. If there is a writer, with the size and checksum of the written bytes.
    /// - Throws: An error that describes the damage to the snapshot, or any error of the state machine.
    @discardableResult
    package static func takeOver<Machine: StateMachine>(
        _ snapshot: any SnapshotReader, with machine: sending Machine, rewritingTo writer: (any SnapshotWriter)? = nil
    ) throws -> SnapshotManifest {
        var machine = machine
        var contents = SnapshotContents(snapshot)
        let stored = try contents.takeFront()
        let sessions = stored.sessions
        let rules = CodingMode(storedAt: contents.clusterVersion)
        let rows = try sessions.records + WriteKeys(decoding: stored.keys).rows
        try rules.run { try machine.restore(&contents, through: snapshot.manifest.last, sessions: rows) }
        // Read what the state machine has left unread: the checksum of the whole is verified at the end.
        while try contents.next() != nil {}
        var manifest = snapshot.manifest
        guard let writer else { return manifest }
        let front = SnapshotFront(sessions: sessions, shapes: stored.shapes, keys: stored.keys).encoded
        if !front.isEmpty { try writer.write(front[...]) }
        try rules.run { try machine.snapshot().write { try writer.write($0) } }
        manifest.sessionBytes = UInt64(front.count)
        manifest.byteCount = writer.byteCount
        manifest.checksum = writer.checksum
        return manifest
    }
}

/// A loop that runs on its user's own thread when told to. It has no clock, because nothing in a replay waits for time.
final class OfflineLoop: Loop, @unchecked Sendable {
    // @unchecked: created, used and released in one call on one thread.
    private var units: [any Activated] = []

    var now: Instant { .zero }
    func post(_ unit: any Activated) { units.append(unit) }
    func after(_ delay: Duration, _ unit: any Activated) {}
    func enqueue(_ job: consuming ExecutorJob) {
        UnownedJob(job).runSynchronously(on: asUnownedSerialExecutor())
    }
    func checkIsolated() {}
    func isIsolatingCurrentContext() -> Bool? { true }

    func run() {
        while !units.isEmpty { units.removeFirst().activate() }
    }
}
