internal import Raft

/// The actor that finds out whether this host is ready: whether it holds all its data and votes, so that the next host
/// may be stopped.
///
/// An emptied host cannot tell that from its own disk, because only the leaders know which groups name it. So it asks about
/// the groups of its layout, and about those whose members call it.
///
/// A host without any replica keeps asking, because it is the spare for a voter that fails later. Other hosts do not, or one
/// failure would make all of them unready.
actor Inventory<Machine: StateMachine>: HostActor {
    enum Message: Sendable {
        /// See ``ReplicaEvent`` for these two.
        case missing(String)
        case ended(String, wasSound: Bool)
        /// The process has not run for a while, so every replica may be behind.
        case processPaused
        case readEnded(Replica<Machine>, hasSucceeded: Bool)
    }

    /// A group that lacks this host, or may.
    struct Item: Sendable {
        let name: String
        /// Nil if it does not count until the other hosts have answered.
        let reason: ReplicaReadiness.Lack?
    }

    struct Finding: Sendable {
        /// How many groups lack this host.
        var missingCount = 0
        /// Why the host is not ready; nil if it is.
        var lack: String?
    }

    private static var maximumAbsentCount: Int { 100_000 }
    private static var maximumQuestionCount: Int { 256 }

    nonisolated let unownedExecutor: UnownedSerialExecutor
    nonisolated let context: HostContext
    private let replicas: ReplicaManager<Machine>
    private let deletedNames: DeletedNames
    /// The groups without a replica here that this host has to ask about, or whose leaders expect it.
    private var absent: [String: Item] = [:]
    private var hasListedLayout = false
    /// The beat since which this host has reached at least half of the others.
    private var connectedSince: Int?
    /// Whether that has lasted long enough for all its groups to call it.
    private var hasAwaitedCalls = false
    private var questionCount = 0
    /// Where the next scan goes on, so that all names get their turn.
    private var position = 0
    private var lastingBreaks: Set<BrokenLink> = []

    init(_ context: HostContext, replicas: ReplicaManager<Machine>, deletedNames: DeletedNames) {
        self.context = context
        self.replicas = replicas
        self.deletedNames = deletedNames
        unownedExecutor = context.executor.asUnownedSerialExecutor()
    }

    func receive(_ message: Message) {
        switch message {
        case .missing(let name): noteAbsent(name, isLikelyNeeded: true)
        case .ended(let name, let wasSound):
            // The group may still be short of a voter.
            if settings.layout?.index(of: name) != nil { noteAbsent(name, isLikelyNeeded: !wasSound) }
        case .processPaused: for replica in replicas.all { replica.readiness.isCaughtUp = false }
        case .readEnded(let replica, let hasSucceeded):
            questionCount -= 1
            if hasSucceeded { replica.readiness.isCaughtUp = true }
        }
    }

    // MARK: For a scan

    /// Returns an item if the replica does not count.
    nonisolated func check(_ replica: Replica<Machine>, _ summary: ReplicaSummary, now: Instant, grace: Duration)
        -> Item?
    {
        var arrival = ReplicaReadiness.Arrival.complete
        if let source = replica.move?.source {
            let peer = source == id ? nil : connections.peers[source]
            arrival = .moving(isSourceRunning: peer?.isReachable == true && peer?.beat?.isStalled == false)
        } else if summary.role == .learner, context.isPlanned(replica.name) {
            arrival = .learning
        }
        let lack = replica.readiness.lack(
            summary, arrival, hasReceivedSnapshot: &replica.transport.hasReceivedSnapshot, now: now, grace: grace,
            hasFailed: { replicas.stopReason(of: replica.name) != nil })
        return lack.map { Item(name: replica.name, reason: $0) }
    }

    /// Asks about what is in doubt, and returns what is known so far.
    ///
    /// - Parameter mayRead: false if the host is too busy for reads that find out whether replicas have caught up.
    nonisolated func take(_ lacking: [Item], links: LinkHistory, mayRead: Bool) -> Finding {
        onLoop { $0.update(lacking, links: links, mayRead: mayRead) }
    }

    /// How many running voters a group must have to do without this host; 0 if the planner gives it no replicas.
    private var wantedVoterCount: Int {
        let isPlaced = settings.movesActorGroups && !phase.isDrained && !connections.beat.isRetired
        return isPlaced ? settings.layout?.replicaCount ?? 0 : 0
    }

    private func update(_ lacking: [Item], links: LinkHistory, mayRead: Bool) -> Finding {
        lastingBreaks = links.lasting
        noteConnections()
        if !hasListedLayout || wantedVoterCount > 0 && replicas.all.isEmpty {
            for name in settings.layout?.names ?? [] { noteAbsent(name, isLikelyNeeded: !hasListedLayout) }
            hasListedLayout = true
        }
        for name in absent.keys where replicas[name] != nil { absent[name] = nil }
        let items = lacking + absent.values
        if !absent.isEmpty || mayRead && lacking.contains(where: { $0.reason == .catchingUp }) {
            investigate(items.sorted { $0.name < $1.name }, mayRead: mayRead)
        }
        return finding(items.filter { $0.reason != nil })
    }

    private func finding(_ missing: [Item]) -> Finding {
        if let first = missing.min(by: { $0.name < $1.name }), let reason = first.reason {
            let others = missing.count > 1 ? "; \(missing.count) groups lack this host" : ""
            return Finding(missingCount: missing.count, lack: "in group \(first.name), \(reason)\(others)")
        }
        if deletedNames.isIncomplete { return Finding(lack: "it is learning the names of deleted groups") }
        guard phase.isStarted else { return Finding(lack: "it is starting") }
        if settings.layout != nil || hasAwaitedCalls { return Finding() }
        return Finding(lack: connectedSince == nil ? "it reaches too few other hosts" : "it is starting")
    }

    private func noteAbsent(_ name: String, isLikelyNeeded: Bool) {
        guard absent[name] == nil, absent.count < Self.maximumAbsentCount, FoundingRules.fault(ofName: name) == nil
        else { return }
        absent[name] = Item(name: name, reason: isLikelyNeeded ? .other("it has no replica") : nil)
    }

    /// Without a layout, only their calls tell this host of the groups that it has lost.
    private func noteConnections() {
        let peers = connections.peers.values
        let count = connections.beatCount
        let isConnected = peers.count { $0.isReachable && connections.isCalled(by: $0.id) } * 2 >= peers.count
        connectedSince = isConnected ? connectedSince ?? count : nil
        let wait = template.maximumBackoff * 2 + template.electionTimeout.upperBound
        if let since = connectedSince, peers.isEmpty || context.hasLasted(count - since, wait) {
            hasAwaitedCalls = true
        } else if !peers.isEmpty, !isConnected, replicas.all.isEmpty {
            hasAwaitedCalls = false
        }
    }

    // MARK: Questions

    private func investigate(_ all: [Item], mayRead: Bool) {
        for _ in all.indices where questionCount < Self.maximumQuestionCount {
            position = (position + 1) % all.count
            let item = all[position]
            guard let replica = replicas[item.name] else {
                ask(about: item.name)
                continue
            }
            if item.reason == .catchingUp, mayRead { read(replica) }
        }
    }

    /// A linearizable read succeeds once the replica has applied all that was acknowledged.
    private func read(_ replica: Replica<Machine>) {
        guard let node = replica.node else { return }
        questionCount += 1
        node.readState(.linearizable, timeout: context.longestTimeout) { [self] _ in
            post(.readEnded(replica, hasSucceeded: true))
        } failure: { [self] _ in
            post(.readEnded(replica, hasSucceeded: false))
        }
    }

    private func ask(about name: String) {
        questionCount += 1
        inquire(about: name) { [self] reports in
            questionCount -= 1
            guard absent[name] != nil else { return }
            let claim = InventoryRules.claim(
                on: id, reports, isRequired: settings.layout?.index(of: name) != nil,
                wantedCount: wantedVoterCount, lastingBreaks: lastingBreaks)
            absent[name] = claim.map { Item(name: name, reason: .other($0)) }
        }
    }
}
