internal import DequeModule
internal import Logging

/// Owns the state machine, and applies the committed entries to it in order.
///
/// It receives runs of entries, reads and snapshots in its mailbox. It resumes callers itself, so a result never passes
/// through the leader. It runs on the node's loop if the state machine is inline, else on the apply loop. The Supervisor
/// starts it, and it ends with the node.
///
/// Sessions, traps, seals, digests and replay checks are parts with their own state, which see this actor only as an
/// ``ApplierContext``. This file decides when each of them is called.
///
/// Invariants:
/// - It never applies a run before its predecessor.
/// - It never continues after the state machine has thrown an error, except ``RunPostponed``.
/// - It answers no caller and no read from a state that is known to differ.
/// - It never applies for long without reading its mailbox: callers, reads and a stop do not wait for a backlog.
actor Applier<Machine: StateMachine>: Activated, ApplierProtocol, ApplierContext {
    nonisolated let unownedExecutor: UnownedSerialExecutor
    private nonisolated let mailbox: MessageQueue<ApplierMessage>
    let settings: Configuration
    let logger: Logger?
    let loop: any Loop
    let node: MessageQueue<Message>
    let reader: LogReader
    let builder: SnapshotBuilder?
    nonisolated let gate: ServingGate
    nonisolated let traps: ReplicaTraps?
    nonisolated let delay: ApplyDelay?
    nonisolated let commitWaiters: CommitWaiters
    private let maximumBytes: Int
    private let failedCommand: FailedCommand

    // MARK: The state

    // Exclusivity is not checked at run time: no access here overlaps another, and a state machine never sees its
    // Applier.
    @exclusivity(unchecked) private(set) var machine: Machine
    /// What a restore must not take from the state machine.
    private var localProperties = LocalProperties<Machine>()
    private var lastApplied: LogIndex = 0 { didSet { gate.noteApplied(lastApplied) } }
    private(set) var lastAppliedID: LogID = .zero
    /// The configuration that was in force at `lastApplied`.
    private var configuration: (id: LogID, configuration: ClusterConfiguration)? {
        didSet {
            applicationVersion = members?.policy.applicationVersion ?? 0
            clusterVersion = members?.policy.version ?? .first
            // The first entry of a new cluster does not name its version yet.
            if let configuration, configuration.id.index > 1 { gate.noteVersion(clusterVersion) }
            traps?.noteVersion(applicationVersion)
            guard settings.environment.share != nil, Machine.execution == .worker, let members else { return }
            traps?.takeTurn(as: settings.id, among: members)
        }
    }
    private var applicationVersion: UInt32 = 0
    private var clusterVersion = ClusterVersion.first
    private var clusterGenerationID: UInt64?
    private var isOpen = false
    /// Whether the checks of the start are over.
    private var hasStarted = false
    private var isClosed = false
    private(set) var failure: RaftError?
    /// What a state that is known to differ has thrown. Nothing more is applied, but another state may replace it.
    private var failureOfWrongState: RaftError?
    /// The number of installed snapshots. A result that belongs to an earlier one is ignored.
    private var installs = 0
    private(set) var isInstalling = false

    // MARK: Waiting work

    @exclusivity(unchecked) private var incoming: [ApplierMessage] = []
    @exclusivity(unchecked) private var runs: Deque<CommittedRun> = []
    @exclusivity(unchecked) private var outputs: [Machine.Output] = []
    @exclusivity(unchecked) private var traced: [TracedEntry] = []
    @exclusivity(unchecked) private var waitingReads: [(index: LogIndex, calls: [PendingCall])] = []
    private var waitingLists: [(index: LogIndex, done: @Sendable (SessionTable) -> Void)] = []
    /// Whether `commitWaiters` has been told that reads wait.
    private var isAwaited = false
    private var isLoading = false
    /// How long this actor has applied commands since it last read its mailbox.
    private var applyTime = Duration.zero
    /// How long it may apply commands before it reads its mailbox again.
    private var maximumApplyTime = Duration.milliseconds(50)
    private var pace = ApplyPace()
    private var outputPace = OutputPace()
    /// Nil while no caller waits for the rest of its run.
    private var delayedAnswers: DelayedAnswers<Machine.Output>?
    /// Why the next entry or snapshot waits for room, and whether it is too early to try the entry again.
    private var shortage: RaftError?
    private var isPaused = false
    /// Whether it has posted itself a message to continue with the waiting runs.
    private var hasPostedContinuation = false

    // MARK: The parts

    private let sessions: AppliedSessions<Machine>
    private nonisolated let publishedSessions: PublishedSessions
    nonisolated let forwardedWrites: any ForwardedWritesProtocol
    @exclusivity(unchecked) private var trapped: TrappedEntries
    private let seals: SealChecker
    private let takeSentMessages = Machine.machineHooks?.takeSentMessages
    private let digester: StateDigester
    private let replayChecker: ReplayChecker?
    private let appliedMembers = AppliedMembers(of: Machine.self)

    /// - Parameter passedEntries: see ``TrappedEntries/init(skipped:passed:)``.
    init(
        machine: sending Machine, loop: any Loop, node: MessageQueue<Message>, reader: LogReader, maximumBytes: Int,
        builder: SnapshotBuilder? = nil, settings: Configuration = Configuration(id: 1),
        passedEntries: [LogID: Set<String>] = [:], logger: Logger? = nil
    ) {
        self.settings = settings
        self.logger = logger
        let gate = ServingGate(of: settings.id)
        self.gate = gate
        traps = settings.environment.traps.map {
            ReplicaTraps($0, cluster: settings.cluster, version: settings.applicationVersion, node: node, gate: gate)
        }
        failedCommand = FailedCommand(
            marks: settings.environment.applyMarks, cluster: settings.cluster, isNamed: traps != nil)
        publishedSessions = PublishedSessions()
        let sessions = AppliedSessions<Machine>(settings, published: publishedSessions, failedCommand: failedCommand)
        seals = SealChecker(settings, hasCodec: sessions.hasCodec)
        self.sessions = sessions
        forwardedWrites = ForwardedWrites<Machine>(settings, traps: traps, gate: gate)
        trapped = TrappedEntries(skipped: settings.skippedEntries, passed: passedEntries)
        digester = StateDigester(for: Machine.self, settings, builder: builder)
        replayChecker = ReplayChecker(settings)
        self.builder = Machine.makesSnapshots ? builder : nil
        self.machine = machine
        self.loop = loop
        self.node = node
        self.reader = reader
        self.maximumBytes = maximumBytes
        let mailbox = MessageQueue<ApplierMessage>(loop: loop)
        self.mailbox = mailbox
        let delay = Machine.execution == .worker ? ApplyDelay(settings, node: node, applier: mailbox) : nil
        self.delay = delay
        commitWaiters = CommitWaiters(settings, node: node, delay: delay)
        unownedExecutor = loop.asUnownedSerialExecutor()
        mailbox.setOwner(self)
    }

    // MARK: For the node

    nonisolated func open(_ start: ApplierStart, _ done: @escaping @Sendable (Result<LogID?, RaftError>) -> Void) {
        mailbox.post(.open(start, done))
    }
    nonisolated var makesSnapshots: Bool { Machine.makesSnapshots }
    nonisolated func build(_ id: SnapshotID) { mailbox.post(.build(id)) }
    nonisolated func abortBuild() { builder?.abort() }
    nonisolated func stopBuilding() { builder?.stop() }
    nonisolated func afterBuilds(_ body: @escaping @Sendable () -> Void) { builder?.afterBuilds(body) ?? body() }
    nonisolated func install(_ manifest: SnapshotManifest) { mailbox.post(.install(manifest)) }
    nonisolated func apply(_ run: CommittedRun) {
        if run.calls.isEmpty, let delay { delay.order(run) } else { mailbox.post(.apply(run)) }
    }
    nonisolated var sessionOwners: [SessionID: String] { publishedSessions.owners.withLock { $0 } }
    nonisolated var sessionCounts: SessionCounts { publishedSessions.counts.withLock { $0 } }
    nonisolated func readSessions(_ done: @escaping @Sendable (SessionTable) -> Void) {
        if !mailbox.post(.readSessions(done)) { done(SessionTable()) }
    }
    nonisolated func sweepSessions() { mailbox.post(.sweepSessions) }
    nonisolated func digestState() { mailbox.post(.digestState) }
    nonisolated func seal(in term: Term, reaching wanted: LogIndex) { mailbox.post(.seal(in: term, reaching: wanted)) }
    nonisolated func sealNow(in term: Term) { onLoop { $0.seals.seal(in: term, reaching: 0, of: $0) } }
    nonisolated func acceptState(through index: LogIndex) { mailbox.post(.acceptState(through: index)) }
    nonisolated func reopen() { mailbox.post(.continueApplying) }
    nonisolated func serve(_ reads: [PendingCall], at index: LogIndex) {
        if !mailbox.post(.serve(reads, at: index)) {
            for call in reads { call.fail(RaftError(.stopped, "the node has stopped")) }
        }
    }
    nonisolated func close(_ done: @escaping @Sendable (RaftError?) -> Void) {
        if !mailbox.post(.close(done)) { done(nil) }
    }
    nonisolated func abandon() { _ = mailbox.close() }

    // MARK: For the parts

    var lastOrdered: LogIndex { runs.last?.through ?? lastApplied }
    var members: ClusterConfiguration? { configuration?.configuration }
    var isRunning: Bool { failure == nil && !isClosed }

    nonisolated var events: ApplierEvents {
        ApplierEvents(loop: loop) { [weak self] event in self?.onLoop { $0.receive(event) } }
    }

    func wake() { mailbox.post(.continueApplying) }

    func applyFromLog(notBeyond last: LogIndex, mayWait: Bool) throws(RaftError) {
        let first = lastAppliedID.index.next
        let through = min(last, runEnd(from: first))
        let batch = try reader.readNow(from: first, through: through, maximumBytes: settings.maximumApplyBytes)
        // A log may have a seal after each command, and reading again for each run would take quadratic time.
        var rest = Optional(batch)
        while let entries = rest, failure == nil, failureOfWrongState == nil {
            let end = runEnd(in: [entries], notBeyond: min(through, runEnd(from: entries.firstIndex)))
            apply([entries.prefix(through: end) ?? entries], calls: [], mayWait: mayWait)
            rest = lastAppliedID.index == end ? entries.suffix(from: end.next) : nil
        }
        if let failure = failure ?? failureOfWrongState { throw failure }
    }

    private func receive(_ event: ApplierEvents.Event) {
        switch event {
        case .trap(let event):
            do { try trapped.receive(event, in: self) } catch { fail(error) }
        case .replayMarkIsDue:
            // The gate may have opened after the last entry.
            if seals.hasMisfit, refusesProgram() { return serveReads() }
            replayChecker?.markRegularly(in: self)
        }
    }

    // MARK: The mailbox

    nonisolated func activate() {
        loop.checkActivation()
        onLoop(()) { me, _ in me.run() }
    }

    /// The loop has ended before the node. Nothing is applied or served any more, and every waiting caller gets an
    /// error.
    nonisolated func loopEnded() { refuse(mailbox.close()) }

    private func run() {
        applyTime = .zero
        var taken: [ApplierMessage] = []
        swap(&taken, &incoming)
        mailbox.takeAll(into: &taken)
        if taken.count > 1, delay != nil || Machine.sessions == .kept {
            taken.joinRuns(maximumBytes: maximumBytes, withCallers: Machine.sessions == .kept)
        }
        let before = lastApplied
        for message in taken {
            WakeupBatch.end()
            switch message {
            case .open(let start, let done): begin(start, done)
            case .apply(let run):
                if isClosed || failure != nil {
                    failCallers(of: run)
                } else if trapped.isWaiting, run.entries == nil, let last = runs.last, last.entries == nil, !isLoading {
                    runs[runs.count - 1].through = run.through
                    runs[runs.count - 1].calls += run.calls
                } else {
                    runs.append(run)
                    if !run.traced.isEmpty { traced += run.traced }
                }
            case .loaded(let result, let generation): if generation == installs { loaded(result) }
            case .build(let id): beginBuild(id)
            case .install(let manifest): beginInstall(manifest)
            case .restore(let manifest, let result, let generation):
                if generation == installs { restore(manifest, result) }
            case .serve(let calls, let index): waitingReads.append((index, calls))
            case .readSessions(let done): waitingLists.append((lastOrdered, done))
            case .continueApplying: hasPostedContinuation = false
            case .retryRun: isPaused = false
            case .digestState: if isOpen, isRunning { digester.digest(in: self) }
            case .seal(let term, let wanted): if isOpen, isRunning { seals.seal(in: term, reaching: wanted, of: self) }
            case .acceptState(let index):
                if let failureOfWrongState { fail(failureOfWrongState) }
                seals.accept(through: index)
                node.post(.local(.seals(.accepted)))
            case .sweepSessions: if isOpen, isRunning { sessions.sweep(in: self) }
            case .close(let done): end(done)
            }
            applyAll()
            if seals.hasMisfit { refusesProgram() }
            serveReads()
        }
        taken.empty()
        swap(&taken, &incoming)
        if isAwaited == (waitingReads.isEmpty && waitingLists.isEmpty) {
            isAwaited.toggle()
            if isAwaited { commitWaiters.beginWait() } else { commitWaiters.endWait() }
        }
        WakeupBatch.end { if lastApplied > before { reportApplied() } }
    }

    private func reportApplied() {
        if let delay { delay.report(applied: lastApplied) } else { node.post(.local(.applied(through: lastApplied))) }
    }

    private func begin(_ start: ApplierStart, _ done: (Result<LogID?, RaftError>) -> Void) {
        do throws(RaftError) {
            traps?.open(start)
            let applied = try opened(start)
            isOpen = true
            outputPace = OutputPace(for: machine)
            // As after a restore, no entry follows that could replace the snapshot's shapes.
            if applied == start.logEnd, let refusal = seals.refusalOfProgram() { throw refusal }
            lastApplied = applied?.index ?? 0
            lastAppliedID = applied ?? .zero
            configuration = start.configurations.last { $0.id.index <= lastApplied }
            if start.logEnd.index > 1 {
                gate.noteVersion(start.configurations.last?.configuration.policy.version ?? .first)
            }
            clusterGenerationID = start.clusterGenerationID
            seals.begin(start, in: self)
            try trapped.begin(isStart: true, in: self)
            try replayChecker?.begin(start, firstTrap: trapped.nextIndex, in: self)
            digester.digest(in: self)
            settings.environment.applyObserver?.began(machine, at: lastApplied, settings)
            let standing = seals.firstReport()
            start.findings.withLock { $0.seals = standing }
            hasStarted = true
            done(.success(lastApplied == 0 ? applied : lastAppliedID))
        } catch {
            failure = error
            done(.failure(error))
        }
    }

    // MARK: Snapshots

    private func beginBuild(_ id: SnapshotID) {
        // A member that began between an entry and its retries would not know that those are passed over, too.
        guard let builder, failure == nil, isOpen, !isClosed, !isInstalling, trapped.lastPassed <= lastApplied,
            !gate.isOutvoted, let configuration
        else {
            node.post(.local(.snapshotFailed(id, .snapshotUntimely)))
            return
        }
        builder.progress?.beginEncoding()
        defer { builder.progress?.endEncoding() }
        do {
            builder.build(id, of: try snapshotSource(configuration.configuration, configuration.id), node)
        } catch {
            let failure = RaftError(.snapshotFailed, "the state machine could not take a view of its state: \(error)")
            node.post(.local(.snapshotFailed(id, failure)))
        }
    }

    private func snapshotSource(_ configuration: ClusterConfiguration, _ id: LogID) throws -> SnapshotBuilder.Source {
        // A witness gets no commands, so whatever its state machine holds is out of date.
        let isEmpty = settings.environment.isWitness
        let version = configuration.policy.applicationVersion
        // A state with objects is encoded at once.
        let state =
            isEmpty ? StateSnapshot { _ in } : try traps.runOnState(.savingState) { try machine.snapshot(for: version) }
        // It is verified by the rules by which it will be restored.
        let rules = CodingMode(storedAt: configuration.policy.version)
        let view = StateSnapshot { [traps] sink in
            try traps.runOnState(.savingState) { try rules.run { try state.write(to: sink) } }
        }
        var front = SnapshotFront(sessions: isEmpty ? SessionTable() : sessions.table)
        if !isEmpty { front.shapes = seals.encodedShapes }
        front.keys = sessions.keys.encoded
        if clusterVersion >= .seals, !settings.environment.isRecovery {
            front.seals = seals.encoded(through: lastApplied, hasMessages: takeSentMessages != nil)
        }
        return SnapshotBuilder.Source(
            view: view, front: front, last: lastAppliedID, configuration: configuration, configurationID: id,
            clusterGenerationID: clusterGenerationID)
    }

    /// Keeps a program's state before a repair replaces it. Clients may have got replies from it.
    private func setStateAside(for replacement: SnapshotManifest) {
        guard let configuration else { return }
        builder?.setAside(replacement.id, logger: logger) {
            try snapshotSource(configuration.configuration, configuration.id)
        }
    }

    /// Drops the runs that are waiting. The log will not hold their entries any more, so their callers get an error at
    /// once (openraft #1761).
    private func beginInstall(_ manifest: SnapshotManifest) {
        guard let builder, failure == nil, !isClosed else { return }
        let replaced = RaftError(
            .outcomeUnknown, "the entry is committed, but a snapshot replaced it here before its result was known",
            outcome: .unknown)
        for run in runs { failCallers(of: run, replaced) }
        runs.removeAll()
        installs += 1
        isInstalling = true
        isLoading = false
        builder.read(manifest, isInline: Machine.execution == .inline) { [mailbox, installs] result in
            mailbox.post(.restore(manifest, result, installs: installs))
        }
    }

    private func restore(_ manifest: SnapshotManifest, _ result: Result<any SnapshotReader, RaftError>) {
        guard failure == nil, !isClosed else { return }
        let repair = digester.beginRepair(through: manifest.last, in: self)
        guard failure == nil else { return }
        let isClosedProgram = gate.isOutvoted && !settings.environment.trustsMajority
        if isClosedProgram, machine.lastApplied == nil { setStateAside(for: manifest) }
        do {
            var contents = SnapshotContents(try result.get())
            try restore(&contents, through: manifest.last, isStart: false)
        } catch let error as RaftError where error.code == .outOfSpace && settings.environment.stateBudget != nil {
            // The pause is long, because each attempt fills the disk.
            return awaitRoom(
                for: "\(manifest)", error, .seconds(10), then: .restore(manifest, result, installs: installs))
        } catch  where isClosedProgram {
            // A later build may have written it. This member's vote is still needed.
            let text = "cannot restore the state that matches; update this member: \(error)"
            return gate.close(for: StateDifference(text), telling: node)
        } catch {
            return fail(
                seals.refusalOfProgram() ?? RaftError(.stateMachine, "\(manifest) could not be restored: \(error)"))
        }
        if shortage != nil { endShortage() }
        failureOfWrongState = nil
        isInstalling = false
        lastApplied = manifest.last.index
        lastAppliedID = manifest.last
        configuration = (manifest.configurationID, manifest.configuration)
        clusterGenerationID = manifest.bootstrap ?? clusterGenerationID
        do { try trapped.begin(isStart: false, in: self) } catch { return fail(error) }
        digester.stateWasReplaced(by: repair, in: self)
        settings.environment.applyObserver?.began(machine, at: lastApplied, settings)
        replayChecker?.markState(isReplaced: true, in: self)
        node.post(.local(.snapshotInstalled(manifest)))
        if let repair { digester.finish(repair, in: self) }
    }

    /// Restores a snapshot, which has its front before the state machine's state.
    private func restore(_ contents: inout SnapshotContents, through last: LogID, isStart: Bool) throws {
        contents.isOfThisProgram = replayChecker?.isOfThisProgram(contents) ?? false
        let front = try contents.takeFront()
        seals.noteShapes(in: front, settings)
        let table = front.sessions
        let keys = try WriteKeys(decoding: front.keys)
        // The rows are a copy of every reply.
        let records = Machine.sessions == .kept ? table.records + keys.rows : []
        try CodingMode(storedAt: contents.clusterVersion).run {
            try traps.runOnState(.restoringState) {
                try machine.restore(&contents, through: last, sessions: records)
            }
        }
        localProperties.restore(&machine)
        sessions.restore(table, keys, through: last.index, isStart: isStart)
        try seals.restore(front.seals, through: last.index, in: self)
    }

    // MARK: Applying

    private func applyAll() {
        defer { answerDelayed() }
        while failure == nil, failureOfWrongState == nil, !isLoading, !isInstalling, !isClosed, !isPaused,
            let run = runs.first
        {
            guard applyTime < maximumApplyTime else { return continueLater() }
            if trapped.hasUndecided, trapped.waits(before: run.first, in: self) { return }
            guard let entries = run.entries else {
                isLoading = true
                reader.read(from: run.first, through: run.through, maximumBytes: maximumBytes) {
                    [mailbox, installs] result in
                    mailbox.post(.loaded(result, installs: installs))
                }
                return
            }
            runs.removeFirst()
            if outputPace.slicesRuns, run.through.distance(above: run.first) >= OutputPace.sliceLength {
                runs.prepend(contentsOf: run.slices(ofAtMost: OutputPace.sliceLength))
                continue
            }
            let end = runEnd(in: entries, notBeyond: runEnd(from: run.first))
            if run.through > end {
                let (now, later) = run.cut(through: end)
                runs.prepend(later)
                apply(now.entries ?? [], calls: now.calls)
            } else {
                apply(entries, calls: run.calls, isContinued: run.isContinued)
            }
        }
    }

    /// The last entry of a run that begins at `first`. Limited by the two paces, and by the next entry after which
    /// members compare their states.
    private func runEnd(from first: LogIndex) -> LogIndex {
        if settings.environment.applyObserver != nil { return first }
        let spacing = StateDigest.spacing
        let next = (first.previous.rawValue / spacing + 1).multipliedReportingOverflow(by: spacing)
        let count = min(pace.limit, outputPace.limit)
        let end = min(first.advanced(by: count - 1), next.overflow ? LogIndex(.max) : LogIndex(next.partialValue))
        return trapped.nextIndex.map { min(end, max($0.previous, first)) } ?? end
    }

    /// A seal ends its run, so that a state is known to differ before later commands can fail on it.
    private func runEnd(in entries: [EntryBatch], notBeyond limit: LogIndex) -> LogIndex {
        let end = appliedMembers?.runEnd(in: entries, notBeyond: limit) ?? limit
        return seals.firstNote(in: entries, before: end) ?? end
    }

    private func continueLater() {
        guard !hasPostedContinuation else { return }
        hasPostedContinuation = true
        mailbox.post(.continueApplying)
    }

    /// Handles entries of the first waiting run that were read from disk.
    private func loaded(_ result: Result<EntryBatch, RaftError>) {
        isLoading = false
        guard failure == nil, !isClosed, let run = runs.popFirst() else { return }
        switch result {
        case .failure(let error):
            failCallers(of: run)
            fail(error)
        case .success(let batch):
            let split = run.calls.firstIndex { $0.index > batch.lastIndex } ?? run.calls.count
            if batch.lastIndex < run.through {
                runs.prepend(
                    CommittedRun(
                        first: batch.lastIndex.next, through: run.through, entries: nil,
                        calls: Array(run.calls[split...])))
            }
            runs.prepend(
                CommittedRun(
                    first: batch.firstIndex, through: batch.lastIndex, entries: [batch],
                    calls: Array(run.calls[..<split])))
        }
    }

    /// - Parameter isContinued: whether the callers may wait for the next slice of their run.
    private func apply(
        _ given: [EntryBatch], calls all: [(index: LogIndex, call: PendingCall)], mayWait: Bool = true,
        isContinued: Bool = false
    ) {
        var entries = given
        var calls = all
        if !settings.skippedEntries.isEmpty || trapped.hasPassed { filter(&entries, &calls) }
        guard let first = entries.first, first.firstIndex == lastApplied.next else {
            fail(
                RaftError(
                    .invariantViolated,
                    "entries after \(lastApplied) arrived out of order; this is a bug, please report it"))
            for (_, call) in calls { call.fail(.stoppedBeforeApplying) }
            return
        }
        // Wake the callers of the previous run: they need not wait for this one.
        WakeupBatch.end()
        // For a few outputs a new array is faster than emptying the old one, because their type is not known here.
        if outputs.count < 16 { outputs = [] } else { outputs.removeAll(keepingCapacity: true) }
        var run: SessionRun?
        let through = entries[entries.count - 1].last
        // Reading the clock costs as much as a small command in memory. A few of those never take long.
        let isTimed = Machine.execution == .worker || through.index.distance(above: first.firstIndex) >= 16
        let began = isTimed || !traced.isEmpty ? loop.now : .zero
        do {
            if let traps, try !trapped.readNotes(in: entries, after: lastApplied, traps, mayWait: mayWait) {
                return runs.prepend(
                    CommittedRun(first: first.firstIndex, through: through.index, entries: given, calls: all))
            }
            run = try traps.applying(entries, to: Machine.self, progress: failedCommand) {
                if let members = appliedMembers?.members(in: entries) {
                    try machine.applyMembers(members, of: commandBatch(entries))
                    return nil
                }
                if entries.contains(where: \.mayHoldSessions) {
                    return try sessions.apply(
                        entries, to: &machine, into: &outputs, applicationVersion: applicationVersion,
                        clusterVersion: clusterVersion, hasCallers: !calls.isEmpty)
                }
                try machine.apply(commandBatch(entries), into: &outputs)
                return nil
            }
        } catch let reason as RunPostponed {
            let run = CommittedRun(first: first.firstIndex, through: through.index, entries: given, calls: calls)
            runs.prepend(run)
            do { try postpone(run, reason) } catch { fail(error) }
            return
        } catch {
            answerDelayed()
            for (_, call) in calls { call.fail(.stoppedBeforeApplying) }
            let text = reason(error, first.firstIndex, through.index)
            if gate.isOutvoted, settings.sealsAnswers, builder != nil {
                failureOfWrongState = RaftError(.stateMachine, text)
                node.post(.local(.seals(.stuck(after: lastApplied))))
            } else {
                failAtCommand(text, error, in: entries)
            }
            return
        }
        if shortage != nil { endShortage() }
        if isTimed, !outputs.isEmpty {
            let time = loop.now - began
            applyTime += time
            pace.note(count: outputs.count, time: time)
            // The report of the applied entries wakes the node.
            if let price = pace.takeNewPrice() { node.post(.local(.stateRoom(.price(price))), wakes: false) }
        }
        outputPace.note(count: run?.applying.count ?? 0, bytes: run?.replyBytes ?? 0)
        if !traced.isEmpty { noteTraced(first.firstIndex...through.index, since: began) }
        traps?.noteApplied(through: through.index)
        lastApplied = through.index
        lastAppliedID = through
        let wasSealing = clusterVersion >= .seals
        noteConfigurations(entries)
        if run != nil || takeSentMessages != nil || entries.contains(where: \.mayHoldBlanks) || !wasSealing {
            checkSeals(entries, hasReplies: run != nil, wasSealing: wasSealing)
        }
        if seals.hasMisfit, refusesProgram(isCaughtUp: !calls.isEmpty) {
            for (_, call) in calls { call.fail(.stoppedBeforeApplying) }
            return
        }
        if through.index.rawValue % StateDigest.spacing == 0 { digester.digest(in: self) }
        if settings.environment.applyObserver != nil { showToObserver(entries) }
        if delayedAnswers != nil || isContinued && !calls.isEmpty {
            let delayed = delayedAnswers ?? DelayedAnswers()
            delayedAnswers = delayed
            delayed.append(.init(calls: calls, entries: entries, run: run, outputs: outputs))
            if !isContinued || delayed.isFull(maximumCount: pace.limit) { answerDelayed() }
        } else if !calls.isEmpty || run != nil {
            answer(calls, entries, run, outputs: outputs)
        }
    }

    private func answerDelayed() {
        guard let slices = delayedAnswers.take()?.slices else { return }
        for slice in slices { answer(slice.calls, slice.entries, slice.run, outputs: slice.outputs) }
    }

    private func answer(
        _ calls: [(index: LogIndex, call: PendingCall)], _ entries: [EntryBatch], _ run: SessionRun?,
        outputs: [Machine.Output]
    ) {
        guard !gate.isOutvoted else {
            for (_, call) in calls { call.fail(.differsAfterApplying) }
            return
        }
        WakeupBatch.begin()
        if let run {
            sessions.resume(calls, entries, run, outputs: outputs)
        } else {
            resume(calls, entries, outputs: outputs)
        }
        if sessions.hasLargeReplies { sessions.limitReplies(in: self) }
    }

    /// Stops the node for shapes that its program does not fit, once it has caught up and could serve.
    @discardableResult
    private func refusesProgram(isCaughtUp: Bool = false) -> Bool {
        guard failure == nil, hasStarted, !isInstalling, isCaughtUp || gate.isOpen,
            let refusal = seals.refusalOfProgram()
        else { return false }
        fail(refusal)
        return true
    }

    private func checkSeals(_ entries: [EntryBatch], hasReplies: Bool, wasSealing: Bool) {
        seals.add(replies: hasReplies ? sessions.replyHashes : [], messages: takeSentMessages?(&machine) ?? [])
        if !wasSealing {
            // Seals begin after the entry that has raised the version, wherever the runs end.
            let raise = entries.flatMap(\.configurations).first { entry in
                let version = (try? ClusterConfiguration(decoding: entry.payload))?.policy.version
                return version ?? .first >= .seals
            }
            seals.forget(through: raise?.id.index ?? lastApplied)
        }
        if seals.readNotes(in: entries, of: self) { digester.digest(isUrgent: true, in: self) }
        seals.report(to: node)
        if seals.copyThrough > 0 { replayChecker?.noteWriteStop(through: seals.copyThrough) }
    }

    private func commandBatch(_ entries: [EntryBatch]) -> CommandBatch<Machine.Command> {
        CommandBatch(
            entries, applying: [], failure: failedCommand, version: applicationVersion, clusterVersion: clusterVersion)
    }

    @inline(never)
    private func showToObserver(_ entries: [EntryBatch]) {
        // With an observer a run has one entry. A command of a session has an output only if it was applied.
        let entry = CommandBatch<Machine.Command>(entries, applying: outputs.isEmpty ? [] : [lastApplied])
        settings.environment.applyObserver?.applied(entry, to: machine, output: outputs.first, settings)
    }

    /// Remembers the configuration in force at the last applied entry, because a snapshot carries it.
    private func noteConfigurations(_ entries: [EntryBatch]) {
        for batch in entries {
            guard let newest = batch.configurations.last else { continue }
            // Configurations that cannot be decoded were rejected when they arrived.
            if let first = batch.configurations.first, first.id.index == 1,
                let configuration = try? ClusterConfiguration(decoding: first.payload)
            {
                clusterGenerationID = configuration.bootstrapID
            }
            if let configuration = try? ClusterConfiguration(decoding: newest.payload) {
                self.configuration = (newest.id, configuration)
            }
        }
    }

    // MARK: Reads

    private func serveReads() {
        if !waitingLists.isEmpty {
            let due = waitingLists.filter { failure != nil || isClosed || $0.index <= lastApplied }
            waitingLists.removeAll { failure != nil || isClosed || $0.index <= lastApplied }
            for (_, done) in due { done(sessions.table) }
        }
        guard !waitingReads.isEmpty else { return }
        var later: [(index: LogIndex, calls: [PendingCall])] = []
        for (index, calls) in waitingReads {
            if let failure {
                for call in calls { call.fail(failure) }
            } else if isClosed {
                for call in calls { call.fail(RaftError(.stopped, "the node has stopped")) }
            } else if !isOpen {
                // The node holds these reads until it has started, and fails them if it never does.
                for call in calls where !node.post(.client(.read(call, .local))) {
                    call.fail(RaftError(.stopped, "the node has stopped"))
                }
            } else if seals.hasMisfit {
                later.append((index, calls))
            } else if index <= lastApplied, !gate.isOutvoted {
                WakeupBatch.begin()
                for call in calls where call.claim() {
                    unsafeDowncast(call, to: PendingStateRead<Machine>.self).serve(machine, at: lastApplied)
                }
            } else if let shortage {
                // This code sends clients to another member.
                for call in calls { call.fail(RaftError(.stopped, "\(shortage.message); ask another node")) }
            } else if trapped.isWaiting, let text = traps?.wait.withLock({ $0 }) {
                for call in calls { call.fail(RaftError(.unavailable, text)) }
            } else {
                later.append((index, calls))
            }
        }
        waitingReads = later
    }

    // MARK: Stopping

    private nonisolated func failCallers(of run: CommittedRun, _ error: RaftError? = nil) {
        for (_, call) in run.calls { call.fail(error ?? .stoppedBeforeApplying) }
    }

    private func fail(_ error: RaftError) {
        guard failure == nil else { return }
        failure = error
        for run in runs { failCallers(of: run) }
        runs.removeAll()
        node.post(.local(.applyFailed(error)))
    }

    private func end(_ done: @Sendable (RaftError?) -> Void) {
        guard !isClosed else { return done(nil) }
        // Committed entries are applied so that their callers get results, unless it takes long. The log still has
        // them.
        applyTime = .zero
        maximumApplyTime = .seconds(1)
        applyAll()
        if isOpen { replayChecker?.markState(in: self) }
        isClosed = true
        for run in runs { failCallers(of: run) }
        runs.removeAll()
        var reason: RaftError?
        // A command that could not be decoded did not change the state, so the state machine can be closed.
        if isOpen, failure == nil || failedCommand.isUnreadable {
            do { try machine.close() } catch {
                reason = RaftError(.stateMachine, "the state machine could not be closed: \(error)")
            }
        }
        serveReads()
        refuse(mailbox.close())
        done(reason)
    }

    /// Answers messages that arrived after the mailbox was closed.
    private nonisolated func refuse(_ late: [ApplierMessage]) {
        let stopped = RaftError(.stopped, "the node has stopped")
        for message in late {
            switch message {
            case .apply(let run): failCallers(of: run)
            case .serve(let calls, _): for call in calls { call.fail(stopped) }
            case .build(let id): node.post(.local(.snapshotFailed(id, stopped)))
            case .readSessions(let done): done(SessionTable())
            case .open(_, let done): done(.failure(stopped))
            case .close(let done): done(nil)
            case .loaded, .install, .restore, .sweepSessions, .digestState, .seal, .acceptState, .continueApplying,
                .retryRun:
                break
            }
        }
    }

    // MARK: Opening

    // Brings the state machine to a state from which the log continues, at a start.

    /// Opens the state machine. If its state is lost, or too old for the log, restores the newest snapshot that it can. An
    /// older snapshot is used if the log continues from it.
    private func opened(_ start: ApplierStart) throws(RaftError) -> LogID? {
        do { try machine.open(logEnd: start.logEnd) } catch {
            throw RaftError(.stateMachine, "the state machine could not be opened: \(error)")
        }
        if builder != nil { localProperties = machine.localProperties() }
        start.findings.withLock { [warnings = localProperties.warnings] in $0.warnings += warnings }
        try sessions.check(&machine)
        let applied = machine.lastApplied
        if let applied, applied.index > start.logEnd.index {
            throw RaftError(
                .stateMachine, "the state machine has applied entry \(applied), but the log ends at \(start.logEnd)")
        }
        // Only an equal term proves that the state comes from the entries of this log (Raft §5.3).
        if let applied, let term = start.terms?.term(at: applied.index), term != applied.term {
            throw RaftError(
                .stateMachine,
                "the state machine has applied entry \(applied), but that entry has term \(term) in the log, so its files belong to another log. Put back the right files, or remove them so that the node rebuilds its state"
            )
        }
        if let applied, applied.index >= start.purged.index {
            try sessions.load(from: &machine)
            return applied
        }
        if start.purged == .zero, start.snapshots.isEmpty { return applied }
        var failures: [RaftError] = []
        for manifest in start.snapshots {
            guard let store = builder?.store else { break }
            do {
                try restore(manifest, from: store)
                return manifest.last
            } catch {
                if let refusal = seals.refusalOfProgram() { throw refusal }
                failures.append(error)
                start.findings.withLock {
                    $0.unusable.append(manifest.id)
                    $0.warnings.append(error.message)
                }
            }
        }
        // The whole log is there, so an empty state machine can apply all of it again.
        if start.purged == .zero, applied == nil { return nil }
        if let intact = failures.first(where: { $0.code != .corrupt }) {
            throw RaftError(
                intact.code,
                "\(intact.message). The log begins after entry \(start.purged), so the node cannot start without it. The snapshot was not changed: remove the cause, such as a full disk or a program that cannot read the state, and start again"
            )
        }
        let found = failures.isEmpty ? "there is none" : failures.map(\.message).joined(separator: "; ")
        throw RaftError(
            .corrupt,
            "the log begins after entry \(start.purged), and no snapshot that it continues from can be read: \(found). Damaged snapshots were renamed; nothing else was changed. Remove this member and add it again with an empty directory and a new id"
        )
    }

    /// - Throws: ``RaftError/Code/corrupt`` only if a checksum fails. Only then is the snapshot set aside.
    private func restore(_ manifest: SnapshotManifest, from store: any SnapshotStore) throws(RaftError) {
        // Verify before the state machine discards its state.
        var contents = SnapshotContents(try store.verifiedReader(of: manifest))
        do { try restore(&contents, through: manifest.last, isStart: true) } catch {
            throw RaftError(
                (error as? RaftError)?.code == .outOfSpace ? .outOfSpace : .stateMachine,
                "\(manifest) is intact, but the state machine could not restore it: \(error)")
        }
    }

    // MARK: Answers

    /// Passes each output to the caller who proposed the command. Outputs are in the order of the commands; entries
    /// that are not commands have none.
    private func resume(
        _ calls: [(index: LogIndex, call: PendingCall)], _ entries: [EntryBatch], outputs: [Machine.Output]
    ) {
        var next = 0
        var position = 0
        for batch in entries {
            var at = 0
            while at < batch.count, next < calls.count {
                let kind = batch.kind(at: at)
                var count = 1
                if kind == .command || kind == .blank, calls[next].index == batch.firstIndex.advanced(by: at) {
                    let (index, call) = calls[next]
                    if kind == .blank {
                        unsafeDowncast(call, to: PendingBarrier.self).succeed(index)
                    } else if position < outputs.count {
                        call.entry?.set(batch[at].id)
                        let most = min(batch.count - at, calls.count - next, outputs.count - position)
                        count = unsafeDowncast(call, to: TypedCall<Machine.Output>.self)
                            .succeed(from: outputs, at: position, ofEntry: index, maximumCount: most)
                    } else {
                        call.fail(.stoppedBeforeApplying)
                    }
                    next += count
                }
                if kind == .command { position += count }
                at += count
            }
        }
    }

    // MARK: Room

    /// Prepares another attempt at a run: at a shorter one, which frees more as it goes, or else after a pause.
    private func postpone(_ run: CommittedRun, _ reason: RunPostponed) throws(RaftError) {
        // The table has taken the run's entries already.
        try sessions.load(from: &machine)
        switch reason {
        case .tooLong(let end): pace.shorten(to: end.distance(above: run.first))
        case .noRoom(let error):
            let count = run.through.distance(above: run.first) + 1
            guard count == 1 else { return pace.shorten(to: count / 2) }
            isPaused = true
            awaitRoom(for: "entry \(run.first)", error, .seconds(1), then: .retryRun)
        }
    }

    private func awaitRoom(for subject: String, _ error: RaftError, _ pause: Duration, then message: ApplierMessage) {
        if shortage == nil {
            shortage = RaftError(.outOfSpace, "\(subject) waits for room to be applied: \(error.message)")
            node.post(.local(.stateRoom(.shortage(shortage))))
        }
        loop.after(pause, Block { [mailbox] in mailbox.post(message) })
    }

    private func endShortage() {
        shortage = nil
        isPaused = false
        node.post(.local(.stateRoom(.shortage(nil))))
    }

    // MARK: Skipping

    /// Describes why the state machine stopped. If one command caused it, includes the id of its entry, which an
    /// operator may need to skip it.
    private func reason(_ error: any Error, _ first: LogIndex, _ last: LogIndex) -> String {
        guard let id = failedCommand.id else {
            return "the state machine failed while it applied entries \(first) to \(last): \(error)"
        }
        guard !failedCommand.isDecoded else { return "the state machine failed at entry \(id): \(error)" }
        return
            "entry \(id) is not a command that this node can decode: \(error). Run the version that wrote it, or a later one. Skipping it loses a write that may have been acknowledged. If no version can decode it, skip it on every member: see \"An entry that stops every member\" in docs/operations/repair.md"
    }

    /// Treats an error of `apply` like a trap, unless it may come from the state machine's files, or from the check of a start,
    /// which must change nothing. Nor without snapshots, because no entry is passed over then.
    private func failAtCommand(_ text: String, _ error: any Error, in entries: [EntryBatch]) {
        guard let traps, hasStarted, builder != nil, failedCommand.isDecoded, machine.isInMemory,
            let entry = failedCommand.id.flatMap({ entries.entry(at: $0.index) })
        else { return fail(RaftError(.stateMachine, text)) }
        traps.recordError(error, at: entry, of: Machine.Command.self)
        let reason = RaftError(
            .stateMachine,
            "\(text). That counts as a trap, so the node must start again: see docs/library/traps.md. To refuse a command, return an output that says so"
        )
        fail(reason)
        traps.ledger.onThrownError(settings.cluster)
    }

    /// Leaves out the entries that are skipped or passed over, and fails their callers.
    @inline(never)
    private func filter(_ entries: inout [EntryBatch], _ calls: inout [(index: LogIndex, call: PendingCall)]) {
        var run = FilteredRun(entries, calls: calls, hooks: Machine.Command.commandHooks)
        if !settings.skippedEntries.isEmpty { run.skip(settings.skippedEntries) }
        trapped.passOver(in: &run)
        entries = run.entries
        calls = run.calls
    }

    // MARK: Traces

    /// Reports the traced entries among those that were just applied. Older ones came with a snapshot instead.
    private func noteTraced(_ applied: ClosedRange<LogIndex>, since began: Instant) {
        let now = loop.now
        for entry in traced where applied.contains(entry.index) {
            var step = TracedStep(
                name: .apply, parent: entry.span, node: settings.id, entry: entry.index, began: began, ended: now)
            step.entryCount = applied.upperBound.distance(above: applied.lowerBound) + 1
            settings.tracer?.record(step, now: now)
        }
        traced.removeAll { $0.index <= applied.upperBound }
    }
}

extension RaftError {
    /// The answer to the caller of a committed entry that has no result on this node.
    static var stoppedBeforeApplying: RaftError {
        RaftError(
            .outcomeUnknown,
            "the node stopped before it applied the command; it is committed, so other members may apply it",
            outcome: .unknown)
    }

    fileprivate static var differsAfterApplying: RaftError {
        RaftError(
            .outcomeUnknown,
            "the command is committed, but the state of this node differs, so its result does not count",
            outcome: .unknown)
    }
}
