internal import DequeModule
internal import Logging

// The applier.
// Owns the state machine and the index of the last entry that it has applied.
// Receives read requests, and committed runs in order. Resumes callers itself, so a result never passes through the
// leader.
// Never applies a run before its predecessor, and never continues after the state machine has thrown an error,
// except ``RunPostponed``.
// Never applies for long without reading its mailbox: callers, reads and a stop do not wait for a backlog.
// Runs on the node's loop if the state machine is inline, else on the apply loop.
// Started by the Supervisor; ends with the node.

actor Applier<Machine: StateMachine>: Activated, ApplierProtocol {
    nonisolated let unownedExecutor: UnownedSerialExecutor
    nonisolated let mailbox: MessageQueue<ApplierMessage>
    let loop: any Loop
    let node: MessageQueue<Message>
    let reader: LogReader
    private let maximumBytes: Int

    // Exclusivity is not checked at run time: no access here overlaps another, and a state machine never sees its
    // Applier.
    @exclusivity(unchecked) var machine: Machine
    let builder: SnapshotBuilder?
    private var lastApplied: LogIndex = 0 { didSet { gate.noteApplied(lastApplied) } }
    nonisolated let gate: ServingGate
    private(set) var lastAppliedID: LogID = .zero
    /// The configuration that was in force at `lastApplied`.
    private(set) var configuration: (id: LogID, configuration: ClusterConfiguration)? {
        didSet {
            applicationVersion = configuration?.configuration.policy.applicationVersion ?? 0
            guard settings.environment.share != nil, Machine.execution == .worker, let configuration else { return }
            traps?.takeTurn(as: settings.id, among: configuration.configuration)
        }
    }
    private(set) var applicationVersion: UInt32 = 0
    /// What a restore must not take from the state machine.
    var localProperties = LocalProperties<Machine>()
    private var clusterGenerationID: UInt64?
    /// The number of installed snapshots. A result that belongs to an earlier one is ignored.
    private var installs = 0
    private(set) var isInstalling = false
    @exclusivity(unchecked) private var runs: Deque<CommittedRun> = []
    @exclusivity(unchecked) private var waitingReads: [(index: LogIndex, calls: [PendingCall])] = []
    nonisolated let delay: ApplyDelay?
    /// Whether `delay` has been told that reads wait.
    private var isAwaited = false
    private var isLoading = false
    let failedCommand: FailedCommand
    nonisolated let traps: ReplicaTraps?
    @exclusivity(unchecked) var trapped = TrappedEntries()
    /// The last committed entry that the node has passed on.
    var lastOrdered: LogIndex { runs.last?.through ?? lastApplied }
    /// How long this actor has applied commands since it last read its mailbox.
    private var applyTime = Duration.zero
    /// How long it may apply commands before it reads its mailbox again.
    private var maximumApplyTime = Duration.milliseconds(50)
    var pace = ApplyPace()
    /// Why the next entry or snapshot waits for room, and whether it is too early to try the entry again.
    var shortage: RaftError?
    var isPaused = false
    /// Whether it has posted itself a message to continue with the waiting runs.
    private var hasPostedContinuation = false
    private var waitingLists: [(index: LogIndex, done: @Sendable ([SessionSummary]) -> Void)] = []
    private(set) var failure: RaftError?
    private var isOpen = false
    private(set) var isClosed = false
    @exclusivity(unchecked) private var incoming: [ApplierMessage] = []
    @exclusivity(unchecked) var outputs: [Machine.Output] = []
    @exclusivity(unchecked) var traced: [TracedEntry] = []

    let settings: Configuration
    let logger: Logger?
    private let digester: CodedDigester?
    let codec: OutputCodec<Machine.Output>?
    var sessions = SessionTable()
    /// The last entry of the snapshot that the sessions came from, and whether it was restored when the node started.
    var sessionsFrom: (index: LogIndex, isStart: Bool) = (0, true)
    /// For each session, the last activity that was seen and when the periodic check first saw it.
    var sweeps: [SessionID: (lastActive: LogIndex, since: Instant)] = [:]
    nonisolated let counts = Locked(SessionCounts())
    nonisolated let owners = Locked<[SessionID: String]>([:])

    init(
        machine: sending Machine, loop: any Loop, node: MessageQueue<Message>, reader: LogReader, maximumBytes: Int,
        builder: SnapshotBuilder? = nil, settings: Configuration = Configuration(id: 1), logger: Logger? = nil
    ) {
        (self.settings, self.logger) = (settings, logger)
        let gate = ServingGate(of: settings.id)
        traps = settings.environment.traps.map { ReplicaTraps($0, cluster: settings.cluster, node: node, gate: gate) }
        failedCommand = FailedCommand(
            marks: settings.environment.applyMarks, cluster: settings.cluster, isNamed: traps != nil)
        self.gate = gate
        codec = Machine.sessions == .none ? nil : OutputCodec<Machine.Output>.found
        self.builder = Machine.makesSnapshots ? builder : nil
        let isCoded = Machine.self is any Codable.Type || Machine.self is any CodedStateWrapper.Type
        digester = isCoded && settings.comparesCodableStates ? CodedDigester(settings, builder: builder) : nil
        self.machine = machine
        self.loop = loop
        self.node = node
        self.reader = reader
        self.maximumBytes = maximumBytes
        let mailbox = MessageQueue<ApplierMessage>(loop: loop)
        let length = settings.environment.share?.noticeDelay ?? ApplyDelay.usualLength
        self.mailbox = mailbox
        delay = Machine.execution == .worker ? ApplyDelay(length: length, node: node, applier: mailbox) : nil
        unownedExecutor = loop.asUnownedSerialExecutor()
        mailbox.setOwner(self)
    }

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
    nonisolated var sessionOwners: [SessionID: String] { owners.withLock { $0 } }
    nonisolated var sessionCounts: SessionCounts { counts.withLock { $0 } }
    nonisolated func listSessions(_ done: @escaping @Sendable ([SessionSummary]) -> Void) {
        if !mailbox.post(.listSessions(done)) { done([]) }
    }
    nonisolated func sweepSessions() { mailbox.post(.sweepSessions) }
    nonisolated func digestState() { mailbox.post(.digestState) }
    nonisolated func serve(_ reads: [PendingCall], at index: LogIndex) {
        if !mailbox.post(.serve(reads, at: index)) {
            for call in reads { call.fail(RaftError(.stopped, "the node has stopped")) }
        }
    }
    nonisolated func close(_ done: @escaping @Sendable (RaftError?) -> Void) {
        if !mailbox.post(.close(done)) { done(nil) }
    }
    nonisolated func abandon() { _ = mailbox.close() }

    nonisolated func add(to set: inout WorkingSet) {
        set.add(self, gate, failedCommand)
        onLoop {
            set.add(storageOf: $0.runs)
            set.add(storageOf: $0.incoming)
        }
        mailbox.add(to: &set)
    }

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
                } else if trapped.wait != nil, run.entries == nil, let last = runs.last, last.entries == nil, !isLoading
                {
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
            case .listSessions(let done): waitingLists.append((lastOrdered, done))
            case .continueApplying: hasPostedContinuation = false
            case .retryRun: isPaused = false
            case .digestState: if failure == nil, isOpen, !isClosed { digest() }
            case .sweepSessions: if failure == nil, isOpen, !isClosed { sweep() }
            case .close(let done): end(done)
            }
            applyAll()
            serveReads()
        }
        taken.empty()
        swap(&taken, &incoming)
        if isAwaited == (waitingReads.isEmpty && waitingLists.isEmpty) {
            isAwaited.toggle()
            if isAwaited { delay?.beginWait() } else { delay?.endWait() }
        }
        WakeupBatch.end { if lastApplied > before { reportApplied() } }
    }

    private func reportApplied() {
        if let delay { delay.report(applied: lastApplied) } else { node.post(.applied(through: lastApplied)) }
    }

    private func begin(_ start: ApplierStart, _ done: (Result<LogID?, RaftError>) -> Void) {
        do throws(RaftError) {
            traps?.open(start)
            let applied = try opened(start)
            isOpen = true
            lastApplied = applied?.index ?? 0
            lastAppliedID = applied ?? .zero
            configuration = start.configurations.last { $0.id.index <= lastApplied }
            clusterGenerationID = start.clusterGenerationID
            try beginTraps(isStart: true)
            try checkReplayAndMark(start)
            digest()
            settings.environment.applyObserver?.began(machine, at: lastApplied, settings)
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
            let configuration
        else {
            node.post(.snapshotFailed(id, .snapshotUntimely))
            return
        }
        do {
            // A recorded witness gets no commands, so what it has applied before is out of date.
            let isEmpty = settings.environment.isWitness && configuration.configuration.isWitness(settings.id)
            let version = configuration.configuration.policy.applicationVersion
            let (form, known) = (settings.environment.dataForm, configuration.configuration.policy.version)
            // A state with objects is encoded at once.
            func take() throws -> StateSnapshot {
                try traps.runOnState(.savingState) { try machine.snapshot(for: version) }
            }
            let state = isEmpty ? StateSnapshot { _ in } : try form?.using({ known }, take) ?? take()
            let view = StateSnapshot { [traps] sink in
                try traps.runOnState(.savingState) {
                    guard let form else { return try state.write(to: sink) }
                    try form.using({ known }, { try state.write(to: sink) })
                }
            }
            let sessions = isEmpty ? SessionTable() : sessions
            builder.build(
                id, of: view, sessions: sessions, through: lastAppliedID, configuration: configuration.configuration,
                configurationID: configuration.id, clusterGenerationID: clusterGenerationID, node)
        } catch {
            node.post(
                .snapshotFailed(
                    id, RaftError(.snapshotFailed, "the state machine could not take a view of its state: \(error)")))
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
        let isCodedRepair = gate.isOutvoted && digester != nil && ownDigest == nil
        let outvoted = isCodedRepair ? outvotedState(after: manifest.last) : nil
        guard failure == nil else { return }
        do {
            var contents = SnapshotContents(try result.get())
            try restore(&contents, through: manifest.last, isStart: false)
        } catch let error as RaftError where error.code == .outOfSpace && settings.environment.stateBudget != nil {
            // The pause is long, because each attempt fills the disk.
            return awaitRoom(
                for: "\(manifest)", error, .seconds(10), then: .restore(manifest, result, installs: installs))
        } catch {
            return fail(RaftError(.stateMachine, "\(manifest) could not be restored: \(error)"))
        }
        if shortage != nil { endShortage() }
        isInstalling = false
        lastApplied = manifest.last.index
        lastAppliedID = manifest.last
        configuration = (manifest.configurationID, manifest.configuration)
        clusterGenerationID = manifest.bootstrap ?? clusterGenerationID
        do { try beginTraps(isStart: false) } catch { return fail(error) }
        if isCodedRepair { digester?.forgetState() } else { digest() }
        settings.environment.applyObserver?.began(machine, at: lastApplied, settings)
        markState(isReplaced: true)
        node.post(.snapshotInstalled(manifest))
        if isCodedRepair { digest(isUrgent: true) }
        if let outvoted { logDifference(from: outvoted) }
    }

    private func applyAll() {
        while failure == nil, !isLoading, !isInstalling, !isClosed, !isPaused, let run = runs.first {
            guard applyTime < maximumApplyTime else { return continueLater() }
            if trapped.wait != nil || !trapped.ahead.isEmpty, waits(before: run.first) { return }
            guard let entries = run.entries else {
                isLoading = true
                reader.read(from: run.first, through: run.through, maximumBytes: maximumBytes) {
                    [mailbox, installs] result in
                    mailbox.post(.loaded(result, installs: installs))
                }
                return
            }
            runs.removeFirst()
            let end = runEnd(from: run.first)
            if run.through > end {
                let (now, later) = run.cut(through: end)
                runs.prepend(later)
                apply(now.entries ?? [], calls: now.calls)
            } else {
                apply(entries, calls: run.calls)
            }
        }
    }

    /// The last entry of a run that begins at `first`. Limited by the apply pace, and by the next entry after which
    /// members compare their states.
    func runEnd(from first: LogIndex) -> LogIndex {
        if settings.environment.applyObserver != nil { return first }
        let spacing = StateDigest.spacing
        let next = (first.previous.rawValue / spacing + 1).multipliedReportingOverflow(by: spacing)
        let end = min(first.advanced(by: pace.limit - 1), next.overflow ? LogIndex(.max) : LogIndex(next.partialValue))
        return trapped.nextIndex.map { min(end, max($0.previous, first)) } ?? end
    }

    private func continueLater() {
        guard !hasPostedContinuation else { return }
        hasPostedContinuation = true
        mailbox.post(.continueApplying)
    }

    private var ownDigest: UInt64? { try? traps.runOnState(.digestingState) { machine.stateDigest } }

    private func digest(isUrgent: Bool = false) {
        guard let value = ownDigest else {
            digester?.digest(machine, after: lastApplied, now: loop.now, isUrgent: isUrgent, traps) { [node] in
                node.post(.digested($0))
            }
            return
        }
        node.post(.digested(StateDigest(index: lastApplied, value: value)))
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

    func apply(_ given: [EntryBatch], calls all: [(index: LogIndex, call: PendingCall)], mayWait: Bool = true) {
        let kept = settings.skippedEntries.isEmpty ? (given, all) : leaveOut(given, all)
        let (entries, calls) = trapped.passed.isEmpty ? kept : passOver(kept.0, kept.1)
        guard let first = entries.first, first.firstIndex == lastApplied.next else {
            fail(
                RaftError(
                    .invariantViolated,
                    "entries after \(lastApplied) arrived out of order; this is a bug, please report it"))
            for (_, call) in calls { call.fail(unknown) }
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
            if let traps, try !readNotes(in: entries, traps, mayWait: mayWait) {
                return runs.prepend(
                    CommittedRun(first: first.firstIndex, through: through.index, entries: given, calls: all))
            }
            run = try naming(entries) {
                if entries.contains(where: \.mayHoldSessions) { return try applyWithSessions(entries) }
                try machine.apply(
                    CommandBatch<Machine.Command>(
                        entries, applying: [], failure: failedCommand, version: applicationVersion), into: &outputs)
                return nil
            }
        } catch let reason as RunPostponed {
            let run = CommittedRun(first: first.firstIndex, through: through.index, entries: given, calls: calls)
            runs.prepend(run)
            do { try postpone(run, reason) } catch { fail(error) }
            return
        } catch {
            for (_, call) in calls { call.fail(unknown) }
            fail(RaftError(.stateMachine, reason(error, first.firstIndex, through.index)))
            return
        }
        if shortage != nil { endShortage() }
        if isTimed, !outputs.isEmpty {
            let time = loop.now - began
            applyTime += time
            pace.note(count: outputs.count, time: time)
        }
        if !traced.isEmpty { noteTraced(first.firstIndex...through.index, since: began) }
        traps?.noteApplied(through: through.index)
        lastApplied = through.index
        lastAppliedID = through
        if through.index.rawValue % StateDigest.spacing == 0 { digest() }
        noteConfigurations(entries)
        if settings.environment.applyObserver != nil { showToObserver(entries) }
        guard !calls.isEmpty || run != nil else { return }
        WakeupBatch.begin()
        if let run { resume(calls, entries, run) } else { resume(calls, entries) }
        calls.last?.call.endRun()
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

    private func serveReads() {
        if !waitingLists.isEmpty {
            let due = waitingLists.filter { failure != nil || isClosed || $0.index <= lastApplied }
            waitingLists.removeAll { failure != nil || isClosed || $0.index <= lastApplied }
            for (_, done) in due { done(sessions.summaries) }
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
                for call in calls where !node.post(.read(call, .local)) {
                    call.fail(RaftError(.stopped, "the node has stopped"))
                }
            } else if index <= lastApplied {
                WakeupBatch.begin()
                for call in calls where call.claim() {
                    unsafeDowncast(call, to: PendingStateRead<Machine>.self).serve(machine, at: lastApplied)
                }
            } else if let shortage {
                // This code sends clients to another member.
                for call in calls { call.fail(RaftError(.stopped, "\(shortage.message); ask another node")) }
            } else if trapped.wait != nil, let text = traps?.wait.withLock({ $0 }) {
                for call in calls { call.fail(RaftError(.unavailable, text)) }
            } else {
                later.append((index, calls))
            }
        }
        waitingReads = later
    }

    nonisolated var unknown: RaftError {
        RaftError(
            .outcomeUnknown,
            "the node stopped before it applied the command; it is committed, so other members may apply it",
            outcome: .unknown)
    }

    private nonisolated func failCallers(of run: CommittedRun, _ error: RaftError? = nil) {
        for (_, call) in run.calls { call.fail(error ?? unknown) }
    }

    func fail(_ error: RaftError) {
        guard failure == nil else { return }
        failure = error
        for run in runs { failCallers(of: run) }
        runs.removeAll()
        node.post(.applyFailed(error))
    }

    private func end(_ done: @Sendable (RaftError?) -> Void) {
        guard !isClosed else { return done(nil) }
        // Committed entries are applied so that their callers get results, unless it takes long. The log still has
        // them.
        applyTime = .zero
        maximumApplyTime = .seconds(1)
        applyAll()
        if isOpen { markState() }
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
            case .build(let id): node.post(.snapshotFailed(id, stopped))
            case .listSessions(let done): done([])
            case .open(_, let done): done(.failure(stopped))
            case .close(let done): done(nil)
            case .loaded, .install, .restore, .sweepSessions, .digestState, .continueApplying, .retryRun: break
            }
        }
    }

    // MARK: Opening

    // Brings the state machine to a state from which the log continues, at a start.

    /// Opens the state machine. If its state is lost, or too old for the log, restores the newest snapshot that it can. An
    /// older snapshot is used if the log continues from it.
    func opened(_ start: ApplierStart) throws(RaftError) -> LogID? {
        do { try machine.open(logEnd: start.logEnd) } catch {
            throw RaftError(.stateMachine, "the state machine could not be opened: \(error)")
        }
        if builder != nil { localProperties = machine.localProperties() }
        start.findings.withLock { [warnings = localProperties.warnings] in $0.warnings += warnings }
        let applied = machine.lastApplied
        if let applied, applied.index > start.logEnd.index {
            throw RaftError(
                .stateMachine, "the state machine has applied entry \(applied), but the log ends at \(start.logEnd)")
        }
        if let applied, applied.index >= start.purged.index {
            try openSessions()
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
    func resume(_ calls: [(index: LogIndex, call: PendingCall)], _ entries: [EntryBatch]) {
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
                        let most = min(batch.count - at, calls.count - next, outputs.count - position)
                        count = unsafeDowncast(call, to: TypedCall<Machine.Output>.self)
                            .succeed(from: outputs, at: position, maximumCount: most)
                    } else {
                        call.fail(unknown)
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
    func postpone(_ run: CommittedRun, _ reason: RunPostponed) throws(RaftError) {
        // The table has taken the run's entries already.
        try openSessions()
        switch reason {
        case .tooLong(let end): pace.shorten(to: end.distance(above: run.first))
        case .noRoom(let error):
            let count = run.through.distance(above: run.first) + 1
            guard count == 1 else { return pace.shorten(to: count / 2) }
            isPaused = true
            awaitRoom(for: "entry \(run.first)", error, .seconds(1), then: .retryRun)
        }
    }

    func awaitRoom(for subject: String, _ error: RaftError, _ pause: Duration, then message: ApplierMessage) {
        if shortage == nil {
            shortage = RaftError(.outOfSpace, "\(subject) waits for room to be applied: \(error.message)")
            node.post(.stateRoom(.shortage(shortage)))
        }
        loop.after(pause, Block { [mailbox] in mailbox.post(message) })
    }

    func endShortage() {
        (shortage, isPaused) = (nil, false)
        node.post(.stateRoom(.shortage(nil)))
    }

    // MARK: Skipping

    /// Describes why the state machine stopped. If one command caused it, includes the id of its entry, which an
    /// operator may need to skip it.
    func reason(_ error: any Error, _ first: LogIndex, _ last: LogIndex) -> String {
        guard let id = failedCommand.id else {
            return "the state machine failed while it applied entries \(first) to \(last): \(error)"
        }
        guard !failedCommand.isDecoded else { return "the state machine failed at entry \(id): \(error)" }
        return
            "entry \(id) is not a command that this node can decode: \(error). Run the version that wrote it, or a later one. If no version can decode it, skip it on every member: see \"An entry that stops every member\" in docs/operations/repair.md"
    }

    /// Removes the entries that an operator has ordered to skip, and fails the calls that wait for them.
    func leaveOut(
        _ entries: [EntryBatch], _ calls: [(index: LogIndex, call: PendingCall)]
    ) -> ([EntryBatch], [(index: LogIndex, call: PendingCall)]) {
        var left: Set<LogIndex> = []
        let replaced = Machine.Command.self as? any ReplacedWhenSkipped.Type
        let entries = entries.map { batch in
            batch.leavingOut(settings.skippedEntries, &left) { replaced?.replacement(forSkipped: $0, timers: []) }
        }
        guard !left.isEmpty else { return (entries, calls) }
        let error = RaftError(
            .stateMachine, "this node skips the command's entry (skippedEntries)", outcome: .unknown
        )
        for (index, call) in calls where left.contains(index) { call.fail(error) }
        return (entries, calls.filter { !left.contains($0.index) })
    }

    // MARK: Traces

    /// Reports the traced entries among those that were just applied. Older ones came with a snapshot instead.
    func noteTraced(_ applied: ClosedRange<LogIndex>, since began: Instant) {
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

extension SnapshotStore {
    /// Reads all of a snapshot, and sets it aside if it is damaged.
    ///
    /// - Throws: ``RaftError/Code/corrupt`` for damage, and another code if the snapshot could not be read this time.
    func verifiedReader(of manifest: SnapshotManifest) throws(RaftError) -> any SnapshotReader {
        do {
            let reader = try reader(of: manifest.id)
            try reader.verify()
            return reader
        } catch let error as RaftError where error.code == .corrupt {
            try? setAside(manifest.id)
            throw RaftError(.corrupt, "\(manifest) is damaged and was renamed: \(error.message)")
        } catch {
            throw RaftError(.storage, "\(manifest) could not be read: \(error)")
        }
    }
}

// A committed entry that finds no room on the disk waits for it.

/// Thrown by a state machine that has applied nothing of a run, and is exactly as it was before. It must keep its sessions
/// (``SessionSupport/kept``), or have none.
package enum RunPostponed: Error {
    /// The run needs too much at once. It should end before this entry, which is not its first.
    case tooLong(upTo: LogIndex)
    case noRoom(RaftError)
}

// Names the entry at which the state machine stops, and skips entries on an operator's order.

/// A command that its leader would only propose again if it were left out.
package protocol ReplacedWhenSkipped: SendableMetatype {
    /// Returns the command to apply in place of a skipped one; nil for none.
    ///
    /// - Parameter timers: the ``TrapSubject/key`` of those that have trapped in it; empty if they are not known.
    static func replacement(forSkipped payload: [UInt8], timers: Set<String>) -> [UInt8]?
}
