internal import DequeModule
internal import Logging
internal import Synchronization

/// Opens and closes a node for the ``Supervisor``, and holds the messages that arrive before the first role begins.
///
/// Opening goes from the stores to the state machine to the transport, and ends by giving the node's state to the
/// Supervisor. Closing begins with the connections and ends with the stores. Callers get an answer even if the node
/// is never started, or if its loops end at any time.
actor NodeLifecycle {
    /// A node passes through these in this order. It may skip any of them, and never goes back.
    private enum State {
        case created
        /// A call waits for the node to be started. Services that start side by side may call it a little early.
        case awaitingStart
        /// The node was not started within `startTimeout` of that call. It refuses calls until it is.
        case startOverdue
        case opening
        /// A stop was requested during the opening. The node closes when its state machine has opened.
        case openingCancelled
        case running
        /// The node's loop has ended. Its last work is a step in which the current role answers its callers.
        case losingLoop
        /// The node has begun to close, or has closed.
        case ended

        var isUnstarted: Bool { self == .created || self == .awaitingStart || self == .startOverdue }
    }

    /// A request to start the node.
    struct Start: Sendable {
        let initialConfiguration: ClusterConfiguration?
        /// Gets the node's state, once everything is open.
        let supervisor: Supervisor
        let call: PendingCompletion
    }

    private static let startTimeout = Duration.seconds(5)

    nonisolated let unownedExecutor: UnownedSerialExecutor
    nonisolated let endWaiters = EndWaiters()
    private nonisolated let settings: Configuration
    private nonisolated let loops: NodeLoops
    private nonisolated let stores: NodeStores
    private nonisolated let parts: NodeParts
    private nonisolated let logger: Logger

    private var state = State.created
    /// The messages for the first role. They have a lock, because the end of the loop can be reported on any thread.
    private nonisolated let held = Locked<[Message]>([])
    /// The number of calls in `held`.
    private var heldCallCount = 0
    // Several threads may notice that a loop has ended, and each of them goes on to close the node.
    private nonisolated let hasBegunClosingState = Atomic(false)
    private nonisolated let hasReleasedLoops = Atomic(false)

    init(settings: Configuration, loops: NodeLoops, stores: NodeStores, parts: NodeParts, logger: Logger) {
        self.settings = settings
        self.loops = loops
        self.stores = stores
        self.parts = parts
        self.logger = logger
        unownedExecutor = loops.loop.asUnownedSerialExecutor()
    }

    /// Continues the opening on the node's loop, or closes what is open if that has ended. It can be called on any thread.
    private nonisolated func resume(_ start: Start, _ body: @escaping @Sendable (isolated NodeLifecycle) -> Void) {
        loops.loop.post(
            AwaitedBlock { [self] in
                onLoop { body($0) }
            } ifEnded: { [self] in
                endWaiters.add(isFirst: true) { [lostLoop] in start.call.fail(lostLoop) }
                refuseCallsWithoutLoop()
                closeState()
            })
    }

    // MARK: Opening

    /// Opens the node. It can be called on any thread.
    nonisolated func open(_ start: Start) {
        // A loop that has ended runs nothing any more. In that case the node's end fails the call.
        guard endWaiters.add({ [call = start.call, alreadyStarted] in call.fail(alreadyStarted) }) else { return }
        loops.loop.post(
            AwaitedBlock { [self] in
                onLoop { $0.openStores(start) }
            } ifEnded: { [lostLoop] in
                start.call.fail(lostLoop)
            })
    }

    private func openStores(_ start: Start) {
        guard state.isUnstarted else { return start.call.fail(alreadyStarted) }
        state = .opening
        loops.disk.post(
            AwaitedBlock { [self] in
                do {
                    let recovery = try stores.open(logger: logger)
                    resume(start) { $0.openStateMachine(recovery, start) }
                } catch {
                    let failure = RaftError(error, or: .storage)
                    resume(start) { $0.fail(start, failure) }
                }
            } ifEnded: { [self] in
                resume(start) { $0.fail(start, $0.lostLoop) }
            })
    }

    private func openStateMachine(_ recovery: SnapshotRecovery, _ start: Start) {
        do { try recovery.checkStart(settings, initialConfiguration: start.initialConfiguration) } catch {
            return fail(start, error)
        }
        parts.transport.remember(recovery.configurations.map(\.configuration))
        let applierStart = ApplierStart(
            logEnd: recovery.log.last, purged: recovery.log.purged, terms: recovery.terms,
            snapshots: recovery.snapshots.filter { !recovery.unusable.contains($0.id) },
            configurations: recovery.configurations, clusterGenerationID: recovery.membership.clusterGenerationID,
            incarnation: recovery.log.incarnation)
        parts.applier.open(applierStart) { [self] result in
            let findings = applierStart.findings.withLock { $0 }
            for warning in findings.warnings { logger.warning("\(warning)") }
            var recovery = recovery
            recovery.unusable += findings.unusable
            switch result {
            case .success(let applied):
                resume(start) { [recovery] in $0.run(recovery, applied: applied ?? .zero, findings.seals, start) }
            case .failure(let error): resume(start) { $0.fail(start, error) }
            }
        }
    }

    /// Starts the transport, and lets the Supervisor begin the first role.
    private func run(_ recovery: SnapshotRecovery, applied: LogID, _ seals: SealStanding, _ start: Start) {
        guard state == .opening else {
            return fail(start, RaftError(.stopped, "the node was stopped during its start"))
        }
        var node = makeNodeState(recovery, applied: applied)
        node.seals = seals
        let incarnation = recovery.log.incarnation
        parts.applier.gate.begin(node.beginFloor(isFounding: start.initialConfiguration != nil))
        var status = NodeStatus(node, role: .learner, cluster: settings.cluster, incarnation: incarnation)
        status.role = node.isVoter ? .follower : .learner
        parts.handle.publish(
            status, configurationID: recovery.membership.currentID,
            clusterGenerationID: recovery.membership.clusterGenerationID, history: node.history)
        do { try parts.transport.start(parts.handle) } catch {
            return fail(start, RaftError(error, or: .transport, "the transport could not be started: "))
        }
        logger.info(
            "started: \(node.hardState), log ends \(node.log.last), applied \(applied.index), incarnation \(incarnation)"
        )
        if let contradiction = node.contradiction { logger.critical("stopped: \(contradiction.message)") }
        // The log can be ahead of the vote file's term only if the vote file lost a write. The log's term is then
        // right.
        if node.hardState != node.durableHardState {
            var effects = Effects()
            _ = node.persist(node.hardState, &effects)
            var decided = effects.takeAll()
            parts.executor.perform(&decided)
        }
        if let members = start.initialConfiguration, node.isPristine {
            node.inbox.append(.admin(.initialize(members, PendingCompletion { _ in })))
        }
        state = .running
        start.supervisor.begin(node, with: takeHeld(), start.call)
    }

    private func makeNodeState(_ recovery: SnapshotRecovery, applied: LogID) -> NodeState {
        let incarnation = recovery.log.incarnation
        var node = NodeState(
            settings: settings, recovered: recovery.log, membership: recovery.membership, applied: applied,
            joinedExistingCluster: parts.handle.joinedExistingCluster(incarnation),
            historyID: parts.handle.keptHistoryID, random: RandomSource(seed: parts.roleSeed), now: loops.loop.now,
            snapshots: SnapshotState(
                builder: incarnation, isEnabled: stores.snapshots != nil && parts.applier.makesSnapshots,
                newest: recovery.newest, now: loops.loop.now))
        node.commitIndexAtStart = max(node.commitIndexAtStart, parts.handle.keptCommit(of: recovery.log) ?? 0)
        node.contradictedCommit = parts.handle.keptContradiction(of: recovery.log)
        if node.membership.current != nil { node.survey.begin(in: node.currentTerm, now: node.now) }
        node.hasBeenWitness = parts.handle.hasBeenWitness(incarnation)
        node.zoneSetting = ZoneSetting(settings, remembered: parts.handle.rememberedZone)
        for id in recovery.unusable { node.snapshots.noteDamage(id) }
        // Releases before 0.8.0 could fill the disk with snapshots, and then no new one can be recorded.
        node.snapshots.isPruningDue = recovery.snapshots.count > 2 && recovery.unusable.isEmpty
        return node
    }

    /// Closes a node that cannot start. The caller gets the error once everything is closed, so it can try again at
    /// once.
    private func fail(_ start: Start, _ error: RaftError) {
        // This goes first, because the other waiters would only report that the node has ended.
        endWaiters.add(isFirst: true) { [call = start.call] in call.fail(error) }
        let wasRequested = state == .openingCancelled && error.code == .stopped
        close(wasRequested ? nil : error)
    }

    // MARK: Messages without a role

    /// Holds a request for the first role. Refuses it if no role will come, or if too many calls are waiting.
    func holdOrRefuse(_ request: Message) {
        switch state {
        case .openingCancelled, .losingLoop, .ended:
            refuse(request, stopped)
        case .startOverdue:
            refuse(request, neverStarted)
        case _ where heldCallCount + request.callCount > settings.maximumWaitingCalls:
            let reason = "\(heldCallCount) calls are already waiting for the node to start (maximumWaitingCalls)"
            refuse(request, RaftError(.overloaded, reason))
        case .created, .awaitingStart, .opening, .running:
            heldCallCount += request.callCount
            held.withLock { $0.append(request) }
            if state == .created { awaitStart() }
        }
    }

    /// Holds an event for the first role, however many calls wait and however late the node starts. Nobody would send
    /// it again.
    func hold(_ event: Message) {
        if state != .ended { held.withLock { $0.append(event) } }
    }

    private func awaitStart() {
        state = .awaitingStart
        loops.loop.after(Self.startTimeout, Block { [self] in onLoop { $0.startTimedOut() } })
    }

    private func startTimedOut() {
        guard state == .awaitingStart else { return }
        state = .startOverdue
        for message in takeHeld() {
            switch message {
            case .client, .admin: refuse(message, neverStarted)
            case .peer, .local: hold(message)
            }
        }
    }

    private func takeHeld() -> [Message] {
        heldCallCount = 0
        return held.withLock { exchange(&$0, with: []) }
    }

    /// Stops a node that has no role. The call succeeds once everything is closed.
    func stop(_ call: PendingCompletion?) {
        if let call { endWaiters.add(call) }
        if state == .opening {
            state = .openingCancelled
        } else if state.isUnstarted || state == .losingLoop {
            close(nil)
        }
    }

    /// Answers a message that no role will get.
    private nonisolated func refuse(_ message: Message, _ error: RaftError) {
        switch message {
        case .admin(.stop(let call)): if let call { endWaiters.add(call) }
        case .admin(let request): request.call?.fail(error)
        case .client(let request): request.call.fail(error)
        case .peer, .local: break
        }
    }

    // MARK: Closing

    /// Answers the callers that the last role has left in the node's state. It can be called on any thread.
    nonisolated func answerCallers(of ended: consuming NodeState) {
        var node = ended
        for call in node.snapshots.takeCallers() { call.fail(stopped) }
        for call in node.indexReads.takeAll() { call.fail(stopped) }
        node.acceptance?.fail(stopped)
        for call in node.stopRequests { endWaiters.add(call) }
        node.initializing?.fail(
            RaftError(.stopped, "node \(settings.id) stopped before its first entry was durable", outcome: .unknown))
        for message in node.inbox { refuse(message, stopped) }
    }

    /// Closes everything in order: first connections, then the log writer, the state machine and the stores.
    ///
    /// - Parameters:
    ///   - reason: Nil if the stop was requested.
    ///   - unhandled: The messages that the Supervisor has taken, and that no role has answered.
    func close(_ reason: RaftError?, refusing unhandled: [Message] = []) {
        guard state != .ended else { return }
        state = .ended
        if let reason { logger.critical("stopped: \(reason)") } else { logger.info("stopped") }
        parts.handle.publishStop(reason)
        parts.disconnect()
        for message in takeHeld() + unhandled { refuse(message, stopped) }
        for message in parts.handle.mailbox.close() { refuse(message, stopped) }
        let closeRest: @Sendable () -> Void = { [self] in closeState() }
        parts.writer.onLoop { $0.close(closeRest) }
    }

    /// Closes the state machine, and then the stores. It can be called on any thread.
    private nonisolated func closeState() {
        if hasBegunClosingState.exchange(true, ordering: .relaxed) { return }
        // The state machine must not be closed while a snapshot of it is being written.
        parts.applier.afterBuilds { [self] in parts.applier.close { [self] in closeStores($0) } }
    }

    private nonisolated func closeStores(_ failure: RaftError?) {
        // Reads that were posted earlier must finish first.
        afterWork(of: loops.reads) { [self] in
            afterWork(of: loops.disk) { [self] in
                stores.close()
                afterWork(of: loops.loop) { [self] in closed(failure) }
            }
        }
    }

    /// Runs `body` on `loop`, or on any thread if that has ended. Either way, the loop's earlier work is over.
    private nonisolated func afterWork(of loop: any Loop, _ body: @escaping @Sendable () -> Void) {
        loop.post(AwaitedBlock(body, ifEnded: body))
    }

    private nonisolated func closed(_ failure: RaftError?) {
        if let failure { parts.handle.publishStop(failure) }
        // Release the loops first. A caller may give them to another node at once, which must then see that they have
        // ended.
        if !hasReleasedLoops.exchange(true, ordering: .relaxed) { loops.release() }
        endWaiters.answerAll()
    }

    // MARK: Lost loops

    /// Ends the node because its loop has ended. No caller may be left waiting. It can be called on any thread.
    nonisolated func loopEnded(_ supervisor: Supervisor) {
        if loops.loop.isIsolatingCurrentContext() == true { return onLoop { $0.loseLoop(supervisor) } }
        refuseCallsWithoutLoop()
        endWaiters.answerAll()
    }

    private nonisolated func refuseCallsWithoutLoop() {
        parts.handle.publishStop(lostLoop)
        let early = held.withLock { exchange(&$0, with: []) }
        for message in early + parts.handle.mailbox.close() { refuse(message, lostLoop) }
    }

    /// Ends the node as the last work on its loop's thread, so that the current role can still answer all callers.
    private func loseLoop(_ supervisor: Supervisor) {
        guard state != .losingLoop, state != .ended else { return }
        state = .losingLoop
        parts.handle.mailbox.post(.local(.applyFailed(lostLoop)))
        supervisor.runLastStep(lostLoop)
        // Results that the state machine would deliver through this loop never arrive, so do not wait for them.
        loops.builds.post(Block { [applier = parts.applier] in applier.close { _ in } })
        closed(nil)
    }

    // MARK: Errors

    private nonisolated var stopped: RaftError { RaftError(.stopped, "node \(settings.id) has stopped") }

    private nonisolated var alreadyStarted: RaftError {
        RaftError(.stopped, "node \(settings.id) has already been started or stopped")
    }

    private nonisolated var neverStarted: RaftError {
        RaftError(.stopped, "node \(settings.id) was never started; call start() or run() first")
    }

    private nonisolated var lostLoop: RaftError {
        RaftError(
            .stopped,
            "node \(settings.id) has stopped because one of its loops has ended; keep the loops running until stop() has returned"
        )
    }
}
