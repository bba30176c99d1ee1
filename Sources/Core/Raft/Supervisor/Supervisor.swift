internal import DequeModule
internal import Logging

/// The actor that runs the node. It owns the mailbox, the current role, the replication streams, the log writer and the
/// Applier, and lives as long as the node.
///
/// It passes every message to the current role and starts the next role when one ends. It makes no Raft decisions
/// itself. It never restarts the log writer or the Applier: if one of them fails, the node stops, and
/// ``NodeStatus/stopReason`` gives the reason.
actor Supervisor: Activated {
    nonisolated let unownedExecutor: UnownedSerialExecutor
    nonisolated let handle: NodeHandle
    let settings: Configuration
    let loops: NodeLoops
    let store: any LogStore
    private let transport: FallbackTransport
    private let applier: any ApplierProtocol
    private let writer: LogWriter
    private let streams: StreamSupervisor
    private let votes: VoteRequester
    private let relay: EntryRelay
    private let forwards: Forwarder
    let snapshotStore: (any SnapshotStore)?
    private let snapshots: SnapshotTransfers
    private let executor: EffectExecutor
    let logger: Logger
    private var random: RandomSource

    /// Nil before the node's start and after its end.
    private var currentRole: (any RoleActor)?
    // Unchecked: a step never begins within another one.
    @exclusivity(unchecked) private var messages: [Message] = []
    /// Messages that a simulation has postponed to the next step.
    private var postponed: [Message] = []
    /// When the current role wants to wake up.
    private var deadline: Instant?
    /// The earliest timer that is set.
    private var armed: Instant?
    /// The timer that was the earliest before, and is still set.
    private var overtaken: Instant?
    private var peersReportedAt: Instant = .zero
    /// The leader that `forwards` was last told of.
    private var followed: NodeID?
    /// As in the last ``RoleReport``.
    private var unawaitedOrder: LogIndex?
    private var areWritesUnawaited = false
    private var hasBegun = false
    /// Whether a caller is waiting for a node that has not been started.
    private var isStartAwaited = false
    /// Whether the time to start the node has run out.
    private var hasStartTimedOut = false
    /// The number of calls in `messages` that wait for the first role.
    private var earlyCallCount = 0
    private static let startTimeout = Duration.seconds(5)
    private var hasLostLoop = false
    private var isEnding = false
    private var hasEnded = false
    /// Whether everything is closed, and what to call when it is.
    let atEnd = Locked<(isClosed: Bool, waiting: [@Sendable () -> Void])>((false, []))

    init(
        settings: Configuration, loops: NodeLoops, store: any LogStore, transport: any Transport,
        mailbox: MessageQueue<Message>, applier: any ApplierProtocol, reader: LogReader, peers: any PeerMemory,
        snapshots snapshotStore: (any SnapshotStore)? = nil, seed: UInt64, deadlines: Deadlines,
        refusesForwarded: @escaping @Sendable (NodeID, ForwardedCaller?) -> String?, logger: Logger
    ) {
        self.snapshotStore = snapshotStore
        self.settings = settings
        self.loops = loops
        self.store = store
        self.applier = applier
        random = RandomSource(seed: seed)
        var logger = logger
        logger[metadataKey: "node"] = "\(settings.id)"
        self.logger = logger
        let loop = loops.loop
        let log: @Sendable (Diagnostic) -> Void = { [logger, limiter = Locked(DiagnosticLimiter())] note in
            for note in limiter.withLock({ $0.admit(note, now: loop.now) }) {
                switch note.weight {
                case .info: logger.info("\(note.text)")
                case .warning: logger.warning("\(note.text)")
                case .error: logger.error("\(note.text)")
                }
            }
        }
        let transport = FallbackTransport(transport, loop: loop, mailbox: mailbox, settings: settings, note: log)
        self.transport = transport
        let handle = NodeHandle(
            settings: settings, mailbox: mailbox, peers: peers,
            forwards: ForwardReceiver(
                settings: settings, mailbox: mailbox, applier: applier, deadlines: deadlines, refusal: refusesForwarded,
                logger: logger, note: log))
        self.handle = handle
        writer = LogWriter(
            loop: loop, disk: loops.disk, store: store, mailbox: mailbox, hooks: settings.environment.hooks,
            share: settings.environment.share)
        let address: @Sendable (NodeID) -> String? = { handle.address(of: $0) }
        streams = StreamSupervisor(
            loop: loop, mailbox: mailbox, transport: transport, reader: reader, settings: settings,
            random: RandomSource(seed: random.next()), address: address)
        votes = VoteRequester(
            loop: loop, mailbox: mailbox, transport: transport, address: address,
            isVoter: { handle.isCounted($0, $1) })
        relay = EntryRelay(loop: loop, transport: transport, address: address)
        forwards = Forwarder(loop: loop, transport: transport, settings: settings)
        snapshots = SnapshotTransfers(
            loop: loop, reads: loops.reads, store: snapshotStore, mailbox: mailbox, transport: transport,
            settings: settings, random: RandomSource(seed: seed ^ 0x736E_6170), address: address, note: log)
        executor = EffectExecutor(
            writer: writer, applier: applier, streams: streams, votes: votes, relay: relay, forwards: forwards,
            handle: handle, snapshots: snapshots, tracer: settings.tracer, loop: loop, log: log)
        unownedExecutor = loop.asUnownedSerialExecutor()
        mailbox.setOwner(self)
    }

    // MARK: Start

    /// Opens the log and the state machine, starts the transport, and begins the first role. `done` is called once, on
    /// any thread.
    nonisolated func start(
        initialConfiguration: ClusterConfiguration?, _ done: @escaping @Sendable (Result<Void, RaftError>) -> Void
    ) {
        let call = PendingCompletion(done)
        let stopped = RaftError(.stopped, "node \(settings.id) has already been started or stopped")
        // A loop that has ended runs nothing any more. In that case the node's end fails the call.
        guard onEnd({ call.fail(stopped) }) else { return call.fail(stopped) }
        loops.loop.post(
            AwaitedBlock { [self] in
                onLoop {
                    $0.begin(initialConfiguration: $0.settings.environment.isRejoining ? nil : initialConfiguration) {
                        result in
                        switch result {
                        case .success: call.succeed()
                        case .failure(let error): call.fail(error)
                        }
                    }
                }
            } ifEnded: { [lostLoop] in
                call.fail(lostLoop)
            })
    }

    private func begin(
        initialConfiguration: ClusterConfiguration?, _ done: @escaping @Sendable (Result<Void, RaftError>) -> Void
    ) {
        guard !hasBegun, !hasEnded else {
            return done(.failure(RaftError(.stopped, "node \(settings.id) has already been started or stopped")))
        }
        hasBegun = true
        let next: @Sendable (Result<SnapshotRecovery, RaftError>) -> Void = { [self] opened in
            loops.loop.post(
                Block { self.onLoop { $0.opened(opened, initialConfiguration: initialConfiguration, done) } })
        }
        loops.disk.post(
            AwaitedBlock { [self] in
                do { next(.success(try open())) } catch { next(.failure(RaftError(error, or: .storage))) }
            } ifEnded: { [lostLoop] in
                next(.failure(lostLoop))
            })
    }

    private func opened(
        _ result: Result<SnapshotRecovery, RaftError>, initialConfiguration: ClusterConfiguration?,
        _ done: @escaping @Sendable (Result<Void, RaftError>) -> Void
    ) {
        let recovery: SnapshotRecovery
        do throws(RaftError) {
            recovery = try result.get()
            try check(initialConfiguration, against: recovery)
        } catch {
            return fail(error, done)
        }
        transport.remember(recovery.configurations.map(\.configuration))
        let start = ApplierStart(
            logEnd: recovery.log.last, purged: recovery.log.purged,
            snapshots: recovery.snapshots.filter { !recovery.unusable.contains($0.id) },
            configurations: recovery.configurations, clusterGenerationID: recovery.membership.clusterGenerationID,
            incarnation: recovery.log.incarnation)
        applier.open(start) { [self] applied in
            let recovery = noting(start, in: recovery)
            loops.loop.post(
                Block { self.onLoop { $0.ready(recovery, applied, initialConfiguration: initialConfiguration, done) } })
        }
    }

    private func ready(
        _ recovery: SnapshotRecovery, _ applied: Result<LogID?, RaftError>, initialConfiguration: ClusterConfiguration?,
        _ done: @escaping @Sendable (Result<Void, RaftError>) -> Void
    ) {
        let (recovered, membership) = (recovery.log, recovery.membership)
        let appliedID: LogID
        switch applied {
        case .failure(let error): return fail(error, done)
        case .success(let id): appliedID = id ?? .zero
        }
        guard !isEnding else { return fail(RaftError(.stopped, "the node was stopped during its start"), done) }
        var state = NodeState(
            settings: settings, recovered: recovered, membership: membership, applied: appliedID,
            joinedExistingCluster: handle.joinedExistingCluster(recovered.incarnation), historyID: handle.keptHistoryID,
            random: RandomSource(seed: random.next()),
            now: loops.loop.now,
            snapshots: SnapshotState(
                builder: recovered.incarnation, isEnabled: snapshotStore != nil && applier.makesSnapshots,
                newest: recovery.newest, now: loops.loop.now))
        for id in recovery.unusable { state.snapshots.noteDamage(id) }
        applier.gate.begin(state.beginFloor(isFounding: initialConfiguration != nil))
        var status = NodeStatus(
            state, role: .learner, cluster: settings.cluster, incarnation: recovered.incarnation)
        status.role = state.isVoter ? .follower : .learner
        handle.publish(
            status, configurationID: membership.currentID, clusterGenerationID: membership.clusterGenerationID,
            history: state.history)
        do { try transport.start(handle) } catch {
            return fail(RaftError(error, or: .transport, "the transport could not be started: "), done)
        }
        logger.info(
            "started: \(state.hardState), log ends \(state.log.last), applied \(appliedID.index), incarnation \(recovered.incarnation)"
        )
        // The log can be ahead of the vote file's term only if the vote file lost a write. The log's term is then
        // right.
        if state.hardState != state.durableHardState {
            var effects = Effects()
            _ = state.persist(state.hardState, &effects)
            var decided = effects.takeAll()
            executor.perform(&decided)
        }
        if let initialConfiguration, state.isPristine {
            state.inbox.append(.admin(.initialize(initialConfiguration, PendingCompletion { _ in })))
        }
        startRole(state.passiveRole, state)
        done(.success(()))
        run()
    }

    /// Ends the node because it cannot start. The caller gets the error once everything is closed, so it can try again
    /// at once.
    private func fail(_ error: RaftError, _ done: @escaping @Sendable (Result<Void, RaftError>) -> Void) {
        let isWaiting = atEnd.withLock { atEnd in
            // This handler goes first, because later ones would only report that the node has ended.
            if !atEnd.isClosed { atEnd.waiting.insert({ done(.failure(error)) }, at: 0) }
            return !atEnd.isClosed
        }
        if !isWaiting { done(.failure(error)) }
        finish(isEnding && error.code == .stopped ? nil : error)
    }

    // MARK: Steps

    nonisolated func activate() {
        loops.loop.checkActivation()
        onLoop(()) { me, _ in me.run() }
    }

    /// Runs one step of the current role with all waiting messages.
    private func run() {
        guard let role = currentRole else { return handleWithoutRole() }
        if areWritesUnawaited { writer.onLoop(()) { writer, _ in writer.awaitAgain() } }
        handle.mailbox.takeAll(into: &messages)
        // Read the clock only after taking the messages. A lease that was valid when a message was sent may have
        // expired by now.
        let now = loops.loop.now
        if settings.environment.hooks != nil { shortenStep() }
        if let deadline, now > deadline, now - deadline > handle.timing(settings).electionTimeout.lowerBound {
            // The role must see this before the messages that have been waiting, because another leader may have been
            // elected.
            messages.insert(.local(.overslept(now - deadline)), at: 0)
            self.deadline = nil
        }
        if let deadline, now >= deadline { messages.append(.local(.tick)) }
        if let next = role.deliver(&messages, now: now, executor) {
            if let state = role.releaseState() { startRole(next, state) }
        }
        afterStep(now)
    }

    /// Makes a step take only some of the waiting messages. A mailbox guarantees their order, but not which of them
    /// arrive together.
    private func shortenStep() {
        messages.insert(contentsOf: postponed, at: 0)
        postponed = []
        guard messages.count > 1, settings.shouldInject(.shortStep) else { return }
        postponed = Array(messages[(messages.count / 2)...])
        messages.removeLast(postponed.count)
        loops.loop.post(self)
    }

    private func afterStep(_ now: Instant) {
        guard let role = currentRole else { return }
        publish(role, now)
        arm()
    }

    private func startRole(_ first: NextRole, _ taken: consuming NodeState) {
        let loop = loops.loop
        var next: NextRole? = first
        var held: NodeState? = consume taken
        while let role = next, let state = held.take() {
            switch role {
            case .follower: currentRole = Follower(loop: loop)
            case .candidate(let isTransfer): currentRole = Candidate(loop: loop, isTransfer: isTransfer)
            case .leader: currentRole = Leader(loop: loop)
            case .learner: currentRole = Learner(loop: loop)
            case .stopped(let reason):
                currentRole = nil
                return end(state, reason)
            }
            guard let newRole = currentRole else { return }
            publishRole(state, newRole)
            next = newRole.begin(state, now: loop.now, executor)
            if next == nil {
                // Handle the messages that the previous role left in the same step.
                next = newRole.deliver(&messages, now: loop.now, executor)
            }
            if next != nil { held = newRole.releaseState() }
        }
    }

    private func arm() {
        guard let deadline, armed.map({ deadline < $0 }) ?? true else { return }
        overtaken = armed
        armed = deadline
        loops.loop.after(max(deadline - loops.loop.now, .zero), StepTimer(self, due: deadline))
    }

    func timerFired(_ due: Instant) {
        if overtaken == due { overtaken = nil }
        if armed == due { armed = overtaken.take() }
        notePause(since: due)
        // Under load most deadlines move before they are reached.
        if let deadline, loops.loop.now < deadline { return arm() }
        if settings.environment.share == nil { run() } else { loops.loop.post(self) }
    }

    private func publish(_ role: any RoleActor, _ now: Instant) {
        let withPeers =
            now - peersReportedAt >= settings.heartbeatInterval || settings.shouldInject(.freshStatus)
        if withPeers {
            peersReportedAt = now
            applier.commitWaiters.expire(now: now)
        }
        let (report, members) = handle.update { status in role.report(into: &status, withPeers: withPeers) }
        deadline = report.deadline
        areWritesUnawaited = report.areWritesUnawaited
        if areWritesUnawaited { writer.onLoop(()) { writer, _ in writer.stopAwaiting() } }
        if report.unawaitedOrder != unawaitedOrder {
            unawaitedOrder = report.unawaitedOrder
            if unawaitedOrder == nil { applier.delay?.stopCollecting() } else { applier.delay?.noteRun(now: now) }
        }
        if let members { transport.remember([members]) }
        guard let leader = report.leader, leader != followed else { return }
        followed = leader
        forwards.onLoop(leader) { $0.follow($1) }
    }

    /// Publishes the status before a role begins, because its streams and vote requests look up addresses in the
    /// configuration.
    private func publishRole(_ state: borrowing NodeState, _ role: any RoleActor) {
        let status = NodeStatus(
            state, role: role.name, cluster: settings.cluster, incarnation: handle.status.incarnation)
        handle.publish(
            status, configurationID: state.membership.currentID,
            clusterGenerationID: state.membership.clusterGenerationID,
            history: state.history)
        if let members = status.configuration { transport.remember([members]) }
    }

    // MARK: Stop

    /// Handles messages while there is no role: before the node has started, and after it has ended.
    private func handleWithoutRole() {
        var waiting: [Message] = []
        handle.mailbox.takeAll(into: &waiting)
        for message in waiting {
            if case .admin(.stop(let call)) = message {
                if let call { succeedAtEnd(call) }
                isEnding = true
            } else if isEnding || hasEnded {
                refuse(message)
            } else if hasStartTimedOut, !hasBegun {
                refuse(message, neverStarted)
            } else if earlyCallCount + message.callCount <= settings.maximumWaitingCalls {
                earlyCallCount += message.callCount
                messages.append(message)  // Kept for the first role.
            } else {
                let reason = "\(earlyCallCount) calls are already waiting for the node to start (maximumWaitingCalls)"
                refuse(message, RaftError(.overloaded, reason))
            }
        }
        guard !hasBegun else { return }
        if isEnding { finish(nil) } else if !messages.isEmpty { awaitStart() }
    }

    // Services that start side by side may call a node shortly before it is started. If it is never started, they get
    // an error after `startTimeout`.

    private func awaitStart() {
        guard !isStartAwaited else { return }
        isStartAwaited = true
        loops.loop.after(Self.startTimeout, Block { [self] in onLoop { $0.startTimedOut() } })
    }

    private func startTimedOut() {
        guard !hasBegun, !hasEnded else { return }
        hasStartTimedOut = true
        for message in messages { refuse(message, neverStarted) }
        (messages, earlyCallCount) = ([], 0)
    }

    // MARK: Lost loops

    /// Ends the node as the last work on its loop's thread, so that the current role can still answer all callers.
    func loseLoop() {
        guard !hasEnded, !hasLostLoop else { return }
        hasLostLoop = true
        handle.mailbox.post(.local(.applyFailed(lostLoop)))
        run()
        finish(lostLoop)
        // Results that the state machine would deliver through this loop never arrive, so do not wait for them.
        loops.builds.post(Block { [applier] in applier.close { _ in } })
        closed(nil)
    }

    private func end(_ ended: consuming NodeState, _ reason: RaftError?) {
        var taken = ended
        let stopped = RaftError(.stopped, "node \(settings.id) has stopped")
        for call in taken.snapshots.takeCallers() { call.fail(stopped) }
        for call in taken.indexReads.takeAll() { call.fail(stopped) }
        for call in taken.stopRequests { succeedAtEnd(call) }
        taken.initializing?.fail(
            RaftError(.stopped, "node \(settings.id) stopped before its first entry was durable", outcome: .unknown))
        for message in taken.inbox { refuse(message) }
        finish(reason)
    }

    /// Closes everything in order: first connections, then the log writer, the state machine and the stores.
    private func finish(_ reason: RaftError?) {
        guard !hasEnded else { return }
        hasEnded = true
        isEnding = true
        currentRole = nil
        deadline = nil
        if let reason { logger.critical("stopped: \(reason)") } else { logger.info("stopped") }
        handle.publishStop(reason)
        streams.onLoop { $0.setStreams(to: []) }
        votes.onLoop { $0.closeAll() }
        relay.onLoop { $0.closeAll() }
        forwards.onLoop { $0.closeAll() }
        snapshots.onLoop { $0.close() }
        applier.stopBuilding()
        transport.stop()
        for message in messages + postponed { refuse(message) }
        messages = []
        postponed = []
        for message in handle.mailbox.close() { refuse(message) }
        let closeApplier: @Sendable () -> Void = { [self] in
            // The state machine must not be closed while a snapshot of it is being written.
            applier.afterBuilds { [self] in applier.close { [self] in closeStores($0) } }
        }
        writer.onLoop { $0.close(closeApplier) }
    }

    private nonisolated func closeStores(_ failure: RaftError?) {
        loops.reads.post(
            Block { [self] in
                loops.disk.post(
                    Block { [self] in
                        store.close()
                        snapshotStore?.close()
                        loops.loop.post(Block { self.onLoop { $0.closed(failure) } })
                    })
            })
    }

    private func closed(_ failure: RaftError?) {
        if let failure { handle.publishStop(failure) }
        // Release the loops first. A caller may give them to another node at once, which must then see that they have
        // ended.
        loops.release()
        answerAtEnd()
    }

    // MARK: Opening

    // Opens the data at start, and checks it against the initial members that the program passed.

    /// Opens the log and the snapshots, and completes an installation that a crash has interrupted. Runs on the disk
    /// loop.
    nonisolated func open() throws -> SnapshotRecovery {
        let log = try store.open()
        if let taken = try (snapshotStore as? any RepairableSnapshotStore)?.takeBack(for: log) {
            logger.notice("\(taken)")
        }
        let found = try snapshotStore?.open()
        for line in found?.damaged ?? [] { logger.error("a snapshot is damaged and was renamed: \(line)") }
        var passing: RaftError?
        let result = Result {
            try SnapshotRecovery(log, found?.manifests ?? [], lost: found?.lastManifest) { manifest in
                do throws(RaftError) {
                    _ = try snapshotStore?.verifiedReader(of: manifest)
                    return true
                } catch {
                    if error.code == .corrupt { logger.error("\(error.message)") } else { passing = error }
                    return false
                }
            }
        }
        if let passing { throw passing }
        let recovery = try result.get()
        for id in recovery.unusable { logger.error("snapshot \(id) is lost; a state that is whole builds another one") }
        if !recovery.operations.isEmpty { try store.write(recovery.operations) }
        return recovery
    }

    /// Logs what the Applier has found at its start, and adds it to the recovery.
    nonisolated func noting(_ start: ApplierStart, in recovery: SnapshotRecovery) -> SnapshotRecovery {
        let findings = start.findings.withLock { $0 }
        for warning in findings.warnings { logger.warning("\(warning)") }
        var recovery = recovery
        recovery.unusable += findings.unusable
        return recovery
    }

    /// Checks that this program is not too old for the data, and the initial members if the data directory is already in
    /// use. The same members are harmless; others are refused.
    nonisolated func check(
        _ initialConfiguration: ClusterConfiguration?, against recovery: SnapshotRecovery
    ) throws(RaftError) {
        // The state of this node would silently differ from that of the others.
        if let newest = recovery.membership.current,
            let reason = newest.incompatibility(with: settings.versions, isWitness: settings.environment.isWitness)
        {
            throw RaftError(.wrongDirectory, "node \(settings.id) cannot continue with its data: it \(reason)")
        }
        let recovered = recovery.log
        guard let initialConfiguration else { return }
        guard initialConfiguration.isVoter(settings.id) else {
            throw RaftError(
                .invalidConfiguration,
                "node \(settings.id) is not among the initial members \(initialConfiguration.voters); add it to the list, or join an existing cluster instead"
            )
        }
        guard !initialConfiguration.isJoint else {
            throw RaftError(
                .invalidConfiguration, "the initial members have two sets of voters; a new cluster must have one")
        }
        if recovered.last == .zero, recovered.hardState.currentTerm == 0 { return }
        guard let first = recovered.configurations.first, first.id.index == 1 else {
            if recovered.purged.index > 0 { return }
            throw RaftError(
                .alreadyInitialized,
                "the data directory has been in use (\(recovered.hardState), log ends at \(recovered.last)), but was not bootstrapped; start the node without bootstrap"
            )
        }
        let stored = try ClusterConfiguration(decoding: first.payload)
        guard stored == initialConfiguration else {
            throw RaftError(
                .invalidConfiguration,
                "the initial members \(initialConfiguration.addressList) differ from those that this node was bootstrapped with, \(stored.addressList); pass the same list, or change members through the leader"
            )
        }
    }

    // MARK: Refusals

    // The errors for callers of a node that cannot serve them: it has stopped, was never started, or has lost its loop.

    nonisolated func refuse(_ message: Message, _ reason: RaftError? = nil) {
        let error = reason ?? RaftError(.stopped, "node \(settings.id) has stopped")
        switch message {
        case .admin(.stop(let call)): if let call { succeedAtEnd(call) }
        case .client(let request): request.call.fail(error)
        case .admin(let request): request.call?.fail(error)
        case .peer, .local: break
        }
    }

    nonisolated var neverStarted: RaftError {
        RaftError(.stopped, "node \(settings.id) was never started; call start() or run() first")
    }

    nonisolated var lostLoop: RaftError {
        RaftError(
            .stopped,
            "node \(settings.id) has stopped because one of its loops has ended; keep the loops running until stop() has returned"
        )
    }

    /// Ends the node because a loop that it needs has ended. No caller may be left waiting.
    nonisolated func loopEnded() {
        if loops.loop.isIsolatingCurrentContext() == true { return onLoop { $0.loseLoop() } }
        handle.publishStop(lostLoop)
        for message in handle.mailbox.close() { refuse(message, lostLoop) }
        answerAtEnd()
    }

    // MARK: Pauses

    /// Tells the rules if a timer is so late that derived timers must allow for it.
    func notePause(since due: Instant) {
        guard settings.derivesTiming, let bounds = settings.timingBounds else { return }
        let pause = loops.loop.now - due
        if RecentPauses.electionTimeout(for: pause) > bounds.lowerBound { handle.mailbox.post(.local(.paused(pause))) }
    }

    // MARK: End

    // Tells those who wait that the node has ended.

    /// Calls `body` once everything is closed. Returns false, without calling it, if that is already the case.
    nonisolated func onEnd(_ body: @escaping @Sendable () -> Void) -> Bool {
        atEnd.withLock { atEnd in
            guard !atEnd.isClosed else { return false }
            atEnd.waiting.append(body)
            return true
        }
    }

    nonisolated func succeedAtEnd(_ call: PendingCompletion) {
        if !onEnd({ call.succeed() }) { call.succeed() }
    }

    nonisolated func answerAtEnd() {
        let waiting = atEnd.withLock { atEnd in
            atEnd.isClosed = true
            defer { atEnd.waiting = [] }
            return atEnd.waiting
        }
        for body in waiting { body() }
    }
}
