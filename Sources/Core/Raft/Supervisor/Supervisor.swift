internal import Logging

/// The actor at the top of a node. It lives as long as the node, and makes no Raft decisions itself.
///
/// - It **routes** the requests of clients and administrators, and all other messages: see ``route()``.
/// - It runs one **role** at a time, and moves the node's state to the next role when one ends: see ``startRole(_:_:)``.
/// - It **restarts failed replication streams** through its child, the ``StreamSupervisor``, by the ``RestartPolicy``.
///
/// It never restarts the log writer or the Applier, because nobody knows what a failed write or a failed state machine
/// has left behind. The node stops instead, and ``NodeStatus/stopReason`` gives the reason.
///
/// ``NodeParts`` lists its children, and ``NodeLifecycle`` opens and closes them. All of them share the node's loop, so
/// a message between them needs no `await`.
actor Supervisor: Activated {
    nonisolated let unownedExecutor: UnownedSerialExecutor
    nonisolated let loop: any Loop
    nonisolated let handle: NodeHandle
    nonisolated let lifecycle: NodeLifecycle
    private nonisolated let settings: Configuration
    private let parts: NodeParts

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

    init(settings: Configuration, loops: NodeLoops, stores: NodeStores, parts: NodeParts, logger: Logger) {
        self.settings = settings
        self.parts = parts
        loop = loops.loop
        handle = parts.handle
        lifecycle = NodeLifecycle(settings: settings, loops: loops, stores: stores, parts: parts, logger: logger)
        unownedExecutor = loop.asUnownedSerialExecutor()
        handle.mailbox.setOwner(self)
    }

    // MARK: Routing

    nonisolated func activate() {
        loop.checkActivation()
        onLoop(()) { me, _ in me.route() }
    }

    /// Sends each message in the mailbox to the part of the node that can answer it.
    ///
    /// | sender | at a leader | at another role | before the first role |
    /// |---|---|---|---|
    /// | client | served by ``LeaderRules`` | served, given to the ``Forwarder``, or refused with the leader's address | held for a while |
    /// | administrator | served by ``LeaderRules`` | served if it concerns only this node, or refused likewise | held for a while |
    /// | peer, or a part of this node | handled by ``LeaderRules`` | handled by its rules, or by ``Housekeeping`` | held |
    ///
    /// After the last role, the ``NodeLifecycle`` refuses every request.
    private func route() {
        // A running node gives all messages to its role, whose `handle` has one branch for each sender.
        if let role = currentRole { return step(role) }

        // The node has yet to start, or has ended.
        var waiting: [Message] = []
        handle.mailbox.takeAll(into: &waiting)
        for message in waiting {
            switch message {
            case .admin(.stop(let call)): lifecycle.onLoop { $0.stop(call) }
            case .client, .admin: lifecycle.onLoop { $0.holdOrRefuse(message) }
            case .peer, .local: lifecycle.onLoop { $0.hold(message) }
            }
        }
    }

    /// Gives the role all waiting messages in one step, in the order of their arrival.
    private func step(_ role: any RoleActor) {
        if areWritesUnawaited { parts.writer.onLoop(()) { writer, _ in writer.awaitAgain() } }
        handle.mailbox.takeAll(into: &messages)
        // Read the clock only after taking the messages. A lease that was valid when a message was sent may have
        // expired by now.
        let now = loop.now
        if settings.environment.hooks != nil { shortenStep() }
        if let deadline, now > deadline, now - deadline > handle.timing(settings).electionTimeout.lowerBound {
            // The role must see this before the messages that have been waiting, because another leader may have been
            // elected.
            messages.insert(.local(.overslept(now - deadline)), at: 0)
            self.deadline = nil
        }
        if let deadline, now >= deadline { messages.append(.local(.tick)) }
        if let next = role.deliver(&messages, now: now, parts.executor) {
            if let state = role.releaseState() { startRole(next, state) }
        }
        guard let role = currentRole else { return }
        publish(role, now)
        arm()
    }

    /// Makes a step take only some of the waiting messages. A mailbox guarantees their order, but not which of them
    /// arrive together.
    private func shortenStep() {
        messages.insert(contentsOf: postponed, at: 0)
        postponed = []
        guard messages.count > 1, settings.shouldInject(.shortStep) else { return }
        postponed = Array(messages[(messages.count / 2)...])
        messages.removeLast(postponed.count)
        loop.post(self)
    }

    // MARK: Roles

    /// Gives the node's state to a new role. A role may end at once, so this repeats until one stays or the node stops.
    private func startRole(_ first: NextRole, _ taken: consuming NodeState) {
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
                lifecycle.answerCallers(of: state)
                return close(reason)
            }
            guard let newRole = currentRole else { return }
            publishRole(state, newRole)
            next = newRole.begin(state, now: loop.now, parts.executor)
            if next == nil {
                // Handle the messages that the previous role left in the same step.
                next = newRole.deliver(&messages, now: loop.now, parts.executor)
            }
            if next != nil { held = newRole.releaseState() }
        }
    }

    // MARK: Time

    private func arm() {
        guard let deadline, armed.map({ deadline < $0 }) ?? true else { return }
        overtaken = armed
        armed = deadline
        loop.after(max(deadline - loop.now, .zero), StepTimer(self, due: deadline))
    }

    func timerFired(_ due: Instant) {
        if overtaken == due { overtaken = nil }
        if armed == due { armed = overtaken.take() }
        notePause(since: due)
        // Under load most deadlines move before they are reached.
        if let deadline, loop.now < deadline { return arm() }
        if settings.environment.share == nil { route() } else { loop.post(self) }
    }

    /// Tells the rules if a timer is so late that derived timers must allow for it.
    private func notePause(since due: Instant) {
        guard settings.derivesTiming, let bounds = settings.timingBounds else { return }
        let pause = loop.now - due
        if RecentPauses.electionTimeout(for: pause) > bounds.lowerBound { handle.mailbox.post(.local(.paused(pause))) }
    }

    // MARK: Status

    private func publish(_ role: any RoleActor, _ now: Instant) {
        let withPeers =
            now - peersReportedAt >= settings.heartbeatInterval || settings.shouldInject(.freshStatus)
        if withPeers {
            peersReportedAt = now
            parts.applier.commitWaiters.expire(now: now)
        }
        let (report, members) = handle.update { status in role.report(into: &status, withPeers: withPeers) }
        deadline = report.deadline
        areWritesUnawaited = report.areWritesUnawaited
        if areWritesUnawaited { parts.writer.onLoop(()) { writer, _ in writer.stopAwaiting() } }
        if report.unawaitedOrder != unawaitedOrder {
            unawaitedOrder = report.unawaitedOrder
            if unawaitedOrder == nil {
                parts.applier.delay?.stopCollecting()
            } else {
                parts.applier.delay?.noteRun(now: now)
            }
        }
        if let members { parts.transport.remember([members]) }
        guard let leader = report.leader, leader != followed else { return }
        followed = leader
        parts.forwards.onLoop(leader) { $0.follow($1) }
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
        if let members = status.configuration { parts.transport.remember([members]) }
    }

    // MARK: Start and end

    /// Opens the node, and begins the first role. `done` is called once, on any thread.
    nonisolated func start(
        initialConfiguration: ClusterConfiguration?, _ done: @escaping @Sendable (Result<Void, RaftError>) -> Void
    ) {
        let members = settings.environment.isRejoining ? nil : initialConfiguration
        lifecycle.open(.init(initialConfiguration: members, supervisor: self, call: PendingCompletion(done)))
    }

    /// Begins the first role with the messages that have waited for it. The lifecycle calls this on the node's loop.
    nonisolated func begin(_ state: consuming NodeState, with early: [Message], _ started: PendingCompletion) {
        var held: NodeState? = consume state
        onLoop(&held, (early: early, started: started)) { me, held, start in
            guard let state = held.take() else { return }
            me.messages = start.early
            me.startRole(state.passiveRole, state)
            start.started.succeed()
            me.route()
        }
    }

    nonisolated func loopEnded() { lifecycle.loopEnded(self) }

    /// Lets the current role answer its callers, and closes the node. The lifecycle calls this as the last work on a loop
    /// that has ended.
    nonisolated func runLastStep(_ reason: RaftError) {
        onLoop { me in
            me.route()
            me.close(reason)
        }
    }

    private func close(_ reason: RaftError?) {
        currentRole = nil
        deadline = nil
        let unhandled = exchange(&messages, with: []) + exchange(&postponed, with: [])
        lifecycle.onLoop { $0.close(reason, refusing: unhandled) }
    }
}
