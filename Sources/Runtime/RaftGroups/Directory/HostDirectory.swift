internal import Logging
internal import Raft
internal import RaftStorage

/// The actor that remembers the other hosts across restarts, and which of them are retired.
///
/// It also notices a host that must not take part, which may be this one: a host that has started from an old copy of its
/// data directory, or one that a restore has superseded. After a restore, it waits for the ``FirstMeeting``.
actor HostDirectory<Machine: StateMachine>: HostActor {
    enum Message: Sendable {
        case start(onSuperseded: (@Sendable (NodeID) -> Void)?)
        case tick
        case retire(NodeID, HostCall)
        /// Another host says that an operator has retired this one.
        case retireItself
        case endRetirement
        case forget(NodeID, HostCall)
    }

    /// How often the progress of a host that answers is written down.
    private static var beatsPerNote: Int { 150 }
    /// How often this host looks whether a retired one has stopped.
    private static var beatsPerRetirement: Int { 25 }
    private static var formerDiskCount: Int { 63 }

    nonisolated let unownedExecutor: UnownedSerialExecutor
    nonisolated let context: HostContext
    private let replicas: ReplicaManager<Machine>
    private var metHosts: [NodeID: HostMemory.MetHost] = [:]
    /// The hosts that an operator has retired and that do not say so themselves yet, each with the id of its directory.
    private var retiredHosts: [NodeID: UInt64] = [:]
    /// Whether this run was found to have begun on an old copy of the directory.
    private var isFenced = false
    private var onSuperseded: (@Sendable (NodeID) -> Void)?

    init(_ context: HostContext, replicas: ReplicaManager<Machine>) {
        self.context = context
        self.replicas = replicas
        unownedExecutor = context.executor.asUnownedSerialExecutor()
    }

    func receive(_ message: Message) {
        switch message {
        case .start(let onSuperseded):
            self.onSuperseded = onSuperseded
            recallHosts()
        case .tick: tick()
        case .retire(let host, let call): retire(host, call)
        case .retireItself: retireItself()
        case .endRetirement:
            memory.isRetired = false
            connections.beat.isRetired = false
        case .forget(let host, let call):
            if let reason = need(of: host) { return call.end(.failure(RaftError(.invalidConfiguration, reason))) }
            forget(host)
            memory.flush { call.end(.success(())) }
        }
    }

    // MARK: For other parts

    nonisolated var metIDs: [NodeID] { onLoop { Array($0.metHosts.keys) } }
    /// The ids of the data directories on which the other hosts were last seen.
    nonisolated var metDisks: [UInt64] { onLoop { $0.metHosts }.values.compactMap { $0.disks.first?.id } }

    /// Whether an operator has retired a host that does not say so itself yet.
    nonisolated func isRetiring(_ host: NodeID) -> Bool { onLoop { $0.retiredHosts[host] != nil } }

    /// Takes a beat, and returns false if its host runs on an old copy of its directory.
    nonisolated func admit(_ beat: HostBeat, from host: NodeID) -> Bool { onLoop { $0.heard(beat, from: host) } }

    /// Hears of a host of another generation, and returns true if this one has changed its own.
    nonisolated func meet(_ other: HostGeneration, on host: NodeID, mayJoin: Bool) -> Bool {
        onLoop { $0.heard(of: other, from: host, mayJoin: mayJoin) }
    }

    // MARK: Remembering hosts

    private func recallHosts() {
        connections.beat.isRetired = memory.isRetired
        retiredHosts = memory.retiredHosts
        for host in memory.hosts {
            guard let known = memory[host: host] else { continue }
            // An operator has retired it.
            if known.isListed, !settings.recallsHosts, connections.listed[host] == nil {
                memory[host: host] = nil
                continue
            }
            metHosts[host] = known
            connections.learn(host, at: known.address)
        }
        if context.generation.isPending {
            for (host, address) in memory.restoredHosts where host != id { connections.learn(host, at: address) }
        }
        connections.beat.disk = DiskState(
            id: context.disk.rawValue, run: context.drawID(), openedAt: log.openedAt.rawValue,
            position: log.position.rawValue)
        noteVersions()
    }

    private func noteVersions() {
        context.conditions.versions = connections.peers.mapValues { $0.beat?.version ?? .lowest }
        guard settings.layout != nil else { return }
        // A host that was not heard may run any version.
        context.conditions.serviceVersions = connections.peers.mapValues { $0.beat?.serviceVersion ?? 0 }
    }

    private func tick() {
        connections.beat.disk?.position = log.position.rawValue
        let isDue = phase.isStopping || connections.beatCount % Self.beatsPerNote == 0 && !connections.beat.isStalled
        for peer in connections.sortedPeers where isDue || !peer.isReachable && !connections.isCalled(by: peer.id) {
            memory[host: peer.id] = metHosts[peer.id]
        }
        noteVersions()
        if context.service == nil, !replicas.all.isEmpty { note(service: context.disk.rawValue) }
        passOnRetirements()
        if phase.isStarted, connections.beatCount % Self.beatsPerRetirement == 0 { forgetRetiredHosts() }
    }

    // MARK: Old copies and other generations

    private func heard(_ beat: HostBeat, from host: NodeID) -> Bool {
        if beat.outdatedRun == connections.beat.disk?.run { fence(noticedBy: host) }
        let known = metHosts[host]?.disks ?? []
        if let disk = beat.disk, known.contains(where: disk.isBehind) { return false }
        let disks =
            beat.disk.map { disk in [disk] + known.filter { $0.id != disk.id }.prefix(Self.formerDiskCount) } ?? known
        let isNew = metHosts[host] == nil || known.first?.run != disks.first?.run
        metHosts[host] = .init(address: beat.address, isListed: connections.listed[host] != nil, disks: disks)
        if isNew { memory[host: host] = metHosts[host] }
        if let service = beat.service { note(service: service) }
        context.conditions.versions[host] = beat.version
        if settings.layout != nil { context.conditions.serviceVersions[host] = beat.serviceVersion ?? 0 }
        return true
    }

    private func note(service: UInt64) {
        guard service < context.service ?? .max, context.generation.id == 0, !phase.isStopping else { return }
        memory.service = service
        context.publishService()
    }

    /// Stops all replicas for good; even a sole voter may have had others since. The directory then takes a new id, with
    /// which the other hosts admit it again.
    private func fence(noticedBy host: NodeID) {
        guard !isFenced, !phase.isStopping else { return }
        isFenced = true
        logger.error("host \(host) has seen more of this host's log: \(RaftError.outdated(host: id).message)")
        replicas.send(.fenceAll)
        memory.disk = context.drawID()
        context.publishDisk()
        flushMemory { [self] in connections.beat.disk?.id = context.disk.rawValue }
    }

    private func heard(of other: HostGeneration, from host: NodeID, mayJoin: Bool) -> Bool {
        guard !phase.isStopping else { return false }
        if other.supersedes(context.generation, named: names) {
            onSuperseded.take()?(host)
            return false
        }
        if let meeting = context.firstMeeting {
            guard let generation = meeting.outcome else { return false }
            logger.notice("all hosts of the restore run, and begin generation \(String(generation.id, radix: 16))")
            adopt(generation)
            return true
        }
        guard mayJoin, other.id > context.generation.id, !replicas.hasChanges, !memory.isFounding,
            replicas.knownNames.isEmpty
        else {
            return false
        }
        logger.notice("this empty host joins generation \(String(other.id, radix: 16)) of host \(host)")
        adopt(other)
        return true
    }

    /// The note precedes every later record of a replica in the log.
    private func adopt(_ generation: HostGeneration) {
        memory.generation = generation
        context.publishGeneration()
    }

    /// What a restore may call this host, if that was never restored. An empty host may join the restored ones instead.
    private var names: [UInt64] {
        let own = [context.disk.rawValue]
        guard !replicas.knownNames.isEmpty else { return own }
        // A backup of 0.8.0 names only directories.
        return own + (context.service.map { [$0] } ?? []) + metHosts.values.flatMap(\.disks).map(\.id)
    }

    // MARK: Retiring and forgetting hosts

    private func retire(_ host: NodeID, _ call: HostCall) {
        guard host != id else {
            // The others remember it meanwhile. Its disk may be the reason, and may never finish.
            retireItself()
            return call.end(.success(()))
        }
        retiredHosts[host] = retiredHosts[host] ?? metHosts[host]?.disks.first?.id ?? 0
        memory[retiredDiskOf: host] = retiredHosts[host]
        if connections.beat.isStalled { return call.end(.success(())) }
        memory.flush { call.end(.success(())) }
    }

    private func retireItself() {
        guard !memory.isRetired, !phase.isStopping else { return }
        memory.isRetired = true
        flushMemory { [self] in connections.beat.isRetired = memory.isRetired }
    }

    /// Tells a retired host so until it has written that down. With another directory it is a new host.
    private func passOnRetirements() {
        for (host, disk) in retiredHosts.sorted(by: { $0.key < $1.key }) {
            guard let peer = connections.peers[host], peer.isReachable, let beat = peer.beat, let own = beat.disk else {
                continue
            }
            if beat.isRetired || own.id != disk {
                retiredHosts[host] = nil
                memory[retiredDiskOf: host] = nil
            } else {
                connections.ask(host, .retire, "") { _ in }
            }
        }
    }

    private func forgetRetiredHosts() {
        for peer in connections.sortedPeers where peer.beat?.isRetired == true && need(of: peer.id) == nil {
            logger.notice("forgetting host \(peer.id), which is retired and has stopped")
            forget(peer.id)
        }
    }

    /// Why a host cannot be forgotten; nil if it can.
    private func need(of host: NodeID) -> String? {
        guard host != id, connections.peers[host]?.isReachable != true, !connections.isCalled(by: host) else {
            return "host \(host) is running; stop it first"
        }
        let names = replicas.all.map(\.name).sorted()
        return names.first { replicas.report($0).configuration?.contains(host) == true }.map {
            "host \(host) is a member of group \($0); run `raft group replace-host \(host)` first"
        }
    }

    private func forget(_ host: NodeID) {
        metHosts[host] = nil
        memory[host: host] = nil
        memory.forget(drillHost: host)
        connections.forget(host)
        // A group whose founders are all gone can be founded again.
        for name in memory.claimedNames
        where memory[claim: name].founding?.voters.allSatisfy({ connections.address(of: $0) == nil }) == true {
            memory[claim: name] = Claim()
        }
    }
}
