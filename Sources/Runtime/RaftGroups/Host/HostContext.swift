internal import Logging
internal import Raft
internal import RaftStorage

/// The settings and devices that all parts of a host use: its loop, its log and its connections. It knows no actor and
/// no replica.
final class HostContext: @unchecked Sendable {
    // @unchecked: the variables belong to the host's loop. What other threads read is constant, or has a lock.

    /// Only the ``HostSupervisor`` changes this.
    struct Phase {
        /// Whether all replicas that were found in the log have started, or have failed to.
        var isStarted = false
        var isDrained = false
        var isStopping = false
    }

    let id: NodeID
    let settings: HostConfiguration
    /// The settings of every replica.
    let template: Configuration
    let loops: HostLoops
    let loop: GridLoop
    let executor: HostExecutor
    let connections: HostConnections
    let log: SharedLog
    let memory: HostMemory
    let conditions = HostConditions()
    let budget: MemoryBudget
    let memoryPressure = MemoryPressure()
    let logger: Logger
    var phase = Phase()
    private var random: RandomSource
    private let publishedDisk: Locked<Incarnation>
    private let publishedGeneration = Locked(HostGeneration())
    private let publishedService = Locked<UInt64?>(nil)

    init(
        _ settings: HostConfiguration, template: Configuration, hosts: [NodeID: String], directory: DataDirectory,
        network: any HostNetwork, loops: HostLoops, seed: UInt64, logger: Logger
    ) throws(RaftError) {
        var template = template.bounded
        template.zone = settings.zone ?? template.zone
        if let rate = settings.maximumSnapshotBytesPerSecond {
            template.maximumSnapshotBytesPerSecond = rate / HostConnections.maximumTransferCount
        }
        // The host derives the timers for all its groups.
        let timers = HostTimers(template)
        template.timingBounds = nil

        id = template.id
        self.settings = settings
        self.template = template
        self.loops = loops
        self.logger = logger
        loop = GridLoop(loops.loop)
        executor = HostExecutor(loop)
        random = RandomSource(seed: seed)
        budget = MemoryBudget(byteCount: settings.maximumMemoryBytes)
        publishedDisk = Locked(directory.identity.incarnation)
        connections = HostConnections(
            id, hosts: hosts, zone: template.zone, timers: timers, network, on: loop, logger: logger)
        connections.joinsDrill = template.joinsDrill
        connections.beat.serviceVersion = template.applicationVersion
        connections.beat.groupCount = settings.layout?.names.count ?? 0
        log = try SharedLog(
            directory: directory, maximumBytes: settings.maximumLogBytes, loop: loop, disk: loops.disk,
            preparation: loops.preparation, syncs: loop.arrivals)
        memory = HostMemory(log)
    }

    /// Replays the log, and reads the host's notes from it.
    func open(_ events: SharedLog.Events) throws(RaftError) {
        try log.open(events)
        memory.load()
        publishGeneration()
        publishService()
        publishDisk()
        adoptAddressesOfDrill()
    }

    /// A drill may run with the settings of production, whose addresses it must neither call nor announce.
    private func adoptAddressesOfDrill() {
        let hosts = memory.drillHosts
        guard let own = hosts[id] else { return }
        if connections.listed.contains(where: { hosts[$0.key] != $0.value }) {
            logger.notice(
                "this host of a drill is at \(own), as it was restored; it ignores the addresses of hosts in its settings"
            )
        }
        connections.replaceList(by: hosts)
    }

    // MARK: Identity

    /// The id of the data directory. It decides with which incarnations this host founds groups.
    var disk: Incarnation { publishedDisk.withLock { $0 } }
    var generation: HostGeneration { publishedGeneration.withLock { $0 } }
    /// See ``HostBeat/service``.
    var service: UInt64? { publishedService.withLock { $0 } }

    /// Call it after ``HostMemory/service`` has changed.
    func publishService() {
        let service = memory.service
        connections.beat.service = service
        publishedService.withLock { $0 = service }
    }

    /// Call it after ``HostMemory/disk`` has changed.
    func publishDisk() {
        guard let disk = memory.disk else { return }
        publishedDisk.withLock { $0 = Incarnation(rawValue: disk) }
    }

    /// Call it after ``HostMemory/generation`` has changed.
    func publishGeneration() {
        let generation = memory.generation
        let awaitsDrill = connections.joinsDrill && generation.id == 0 && log.contents.replicas.isEmpty
        connections.beat.generation = awaitsDrill ? .awaitingDrill : generation
        conditions.awaitsRestoredHosts = generation.isPending
        publishedGeneration.withLock { $0 = generation }
    }

    /// How far the hosts of a restore have gathered; nil unless this host waits for them.
    var firstMeeting: FirstMeeting? {
        let own = generation
        guard own.isPending else { return nil }
        var present = connections.foreignBeats.compactMapValues { beat in
            beat.disk.map { FirstMeeting.Host(disk: $0.id, generation: beat.generation) }
        }
        present[id] = FirstMeeting.Host(disk: disk.rawValue, generation: own)
        return FirstMeeting(own: own, listed: memory.restoredHosts.keys.sorted(), present: present)
    }

    func drawSeed() -> UInt64 { random.next() }
    /// Returns a random number other than 0, which stands for no id.
    func drawID() -> UInt64 { max(random.next(), 1) }

    // MARK: Time

    /// How long a replica may be out of order before it is reconciled.
    var patience: Duration { longestTimeout * 5 }
    /// The upper end of the election timeout in force.
    var longestTimeout: Duration { connections.timing.electionTimeout.upperBound }

    /// Time is counted in beats, so that a pause of this process does not make other hosts look silent.
    func hasLasted(_ beatCount: Int, _ duration: Duration) -> Bool {
        template.heartbeatInterval * beatCount >= duration
    }

    // MARK: Placement

    var placesGroups: Bool { settings.layout != nil && settings.movesActorGroups }

    /// Whether the planner moves the replicas of a group.
    func isPlanned(_ name: String) -> Bool { placesGroups && settings.layout?.index(of: name) != nil }
}
