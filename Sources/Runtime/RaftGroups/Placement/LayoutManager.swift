internal import Logging
internal import Raft
internal import RaftStorage

/// The actor that surveys the groups of a ``GroupLayout``. It creates them for a new service, and otherwise passes the
/// answers to the ``Planner``.
///
/// It works in rounds. A round asks all hosts about the groups, and ends when all requests that follow are answered.
actor LayoutManager<Machine: StateMachine>: HostActor {
    enum Message: Sendable {
        case start
        case tick
        case awaitLeaders(HostCall)
    }

    private static var changeTimeout: Duration { .seconds(60) }
    /// Three of the pauses between the calls to a host that does not answer.
    private static var beatsUntilCalled: Int { 15 }

    nonisolated let unownedExecutor: UnownedSerialExecutor
    nonisolated let context: HostContext
    private let replicas: ReplicaManager<Machine>
    private let operations: GroupOperations<Machine>
    private let planner: Planner<Machine>
    /// Whether this host may begin a new service.
    private var bootstraps = false
    private var isInRound = false
    /// When all groups are surveyed next. Until then, only those that move are.
    private var dueAt = Instant.zero
    /// Why some groups do not exist, as it was last logged.
    private var warning: String?
    private var needsOperator = false

    init(
        _ context: HostContext, replicas: ReplicaManager<Machine>, operations: GroupOperations<Machine>,
        planner: Planner<Machine>
    ) {
        self.context = context
        self.replicas = replicas
        self.operations = operations
        self.planner = planner
        unownedExecutor = context.executor.asUnownedSerialExecutor()
    }

    func receive(_ message: Message) {
        switch message {
        case .start: if let layout = settings.layout { recallFirstStart(of: layout) }
        case .tick: if let layout = settings.layout, phase.isStarted, !phase.isStopping { tick(layout) }
        case .awaitLeaders(let call): awaitLeaders(of: settings.layout?.names ?? [], call)
        }
    }

    /// Why some replicated actors cannot be served until an operator acts.
    nonisolated var problem: String? { onLoop { $0.needsOperator ? $0.warning : nil } }

    // MARK: Rounds

    private func tick(_ layout: GroupLayout) {
        let hasReplicas = !replicas.all.isEmpty
        if hasReplicas, !memory.isFounding { memory.firstStart = nil }
        planner.send(.tick)
        let isDue = dueAt <= loop.now
        guard !isInRound, isDue || !planner.movingIndexes.isEmpty else { return }
        guard isFounder || planner.isInCharge else {
            planner.send(.pause)
            // This host then calls all members. Otherwise the planner, or the leader of a move, might never hear of it.
            if connections.beatCount % (Self.beatsUntilCalled * (hasReplicas ? 10 : 1)) == 0 {
                survey(layout.names) { _ in }
            }
            return warn(nil)
        }
        isInRound = true
        let indexes = isDue ? Array(layout.names.indices) : planner.movingIndexes
        survey(indexes.map { layout.names[$0] }) { [self] answers in
            let round = countdown { [self] in isInRound = false }
            if isDue {
                review(layout, answers, round)
            } else {
                planner.send(.plan(layout, answers.reports, indexes: indexes, round))
            }
            round.begin()
        }
    }

    /// Acts on the answers about all groups.
    private func review(_ layout: GroupLayout, _ answers: LayoutSurvey, _ round: Countdown) {
        dueAt = loop.now + context.patience / 2
        guard !phase.isStopping else { return }
        if answers.unknownIndexes.isEmpty {
            memory.isFounding = false
            memory.firstStart = nil
        }
        if BootstrapRules.isNewService(answers, isRestored: context.generation.id != 0, hasBegun: memory.isFounding) {
            return bootstrap(layout, answers, round)
        }
        warn(BootstrapRules.loss(of: layout.names, answers), needsOperator: true)
        planner.send(.plan(layout, answers.reports, indexes: Array(layout.names.indices), round))
    }

    private func survey(_ names: [String], then body: @escaping (LayoutSurvey) -> Void) {
        connections.survey(names, callback(body))
    }

    private func warn(_ text: String?, needsOperator: Bool = false) {
        if let text, text != warning { logger.log(level: needsOperator ? .error : .notice, "\(text)") }
        warning = text
        self.needsOperator = needsOperator
    }

    /// Asks about a few at a time, so that waiting costs little.
    private func awaitLeaders(of names: [String], _ call: HostCall) {
        guard !names.isEmpty else { return call.end(.success(())) }
        let asked = Array(names.prefix(8))
        survey(asked) { [self] answers in
            let open = zip(asked, answers.reports).filter { EndingRules.leader(in: $1) == nil }.map(\.0)
            let left = open + names.dropFirst(asked.count)
            guard let first = open.first else { return awaitLeaders(of: left, call) }
            let again = action { [self] in awaitLeaders(of: left, call) }
            context.retry(call, because: warning ?? "group \(first) has none", again)
        }
    }

    // MARK: A new service

    /// A service manager drops the settings of the first start once the process runs, which may be long before the other hosts
    /// do. So until this host has groups, a start without a list continues the last one with a list.
    private func recallFirstStart(of layout: GroupLayout) {
        bootstraps = layout.bootstraps
        guard log.contents.replicas.isEmpty || memory.isFounding else { return }
        guard settings.recallsHosts else {
            memory.firstStart = (layout.bootstraps, connections.listed)
            return
        }
        guard let first = memory.firstStart else { return }
        bootstraps = first.bootstraps
        connections.list(first.hosts)
    }

    private var isFounder: Bool {
        if memory.isFounding { return true }
        let isEmpty = replicas.all.isEmpty && !replicas.hasTombstones
        return bootstraps && isEmpty && connections.listed.keys.allSatisfy { $0 >= id }
    }

    private func bootstrap(_ layout: GroupLayout, _ answers: LayoutSurvey, _ round: Countdown) {
        dueAt = loop.now
        let rules = BootstrapRules(
            id: id, peers: connections.sortedPeers.map { .init(id: $0.id, beat: $0.beat) }, isFounder: isFounder,
            isPlanner: planner.isInCharge, hasAwaitedCalls: connections.beatCount >= Self.beatsUntilCalled)
        switch rules.decide(answers) {
        case .create: createGroups(layout, answers, round)
        case .wait(let reason): warn(reason)
        case .askOperator(let reason): warn(reason, needsOperator: true)
        case .leaveToOtherHost: break
        }
    }

    private func createGroups(_ layout: GroupLayout, _ answers: LayoutSurvey, _ round: Countdown) {
        let unknown = answers.unknownIndexes
        warn("creating \(unknown.count) empty groups for a new service")
        memory.isFounding = true
        let founders = planner.founders(of: layout)
        let begun = round.add()
        flushMemory { [self] in
            for index in unknown {
                let voters = FoundingRules.claimed(in: answers.reports[index])?.voters ?? founders[index]
                create(layout.names[index], on: voters, done: round.add())
            }
            begun()
        }
    }

    private func create(_ name: String, on voters: [NodeID], done: @escaping @Sendable () -> Void) {
        // Nobody outside the host has this call, so it ends on the loop.
        let ended = callback { [self] (result: Result<Void, RaftError>) in
            if let error = result.failure, !phase.isStopping {
                logger.warning("a group of actors could not be created, and is tried again: \(error.message)")
                dueAt = loop.now + context.patience / 2
            }
            done()
        }
        let call = HostCall(ended)
        context.begin(.create(name, on: voters), within: Self.changeTimeout, call) { [operations] in
            operations.create(name, on: voters, call)
        }
    }
}
