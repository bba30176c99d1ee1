internal import Raft

/// The settings of a scenario, from the lines before its first statement.
struct ScenarioSettings {
    /// The initial durable state of a node or a ghost.
    struct Beginning {
        var state = HardState()
        /// The entries from index 2 on. Every log starts with entry 1, the cluster's configuration.
        var log: [LogID] = []
    }

    /// Where a node really is, and who knows it.
    struct Place {
        var zone: String
        /// Whether the node is started with the name of its zone.
        var isNamed = true
        /// Whether the first configuration records the zone.
        var isRecorded = true
    }

    enum Change {
        case nodes(Int)
        case real([NodeID])
        case seed(UInt64)
        case electionTimeout(ClosedRange<Duration>, of: [NodeID]?)
        case heartbeat(Duration)
        case delay(ClosedRange<Int64>)
        case disk(ClosedRange<Int64>)
        case duplicates(perMille: Int)
        case losses(perMille: Int)
        case reorders
        case preparesSegments
        case window(Int)
        case appendLimit(Int)
        case uncommittedLimit(Int)
        case tailLimit(Int)
        case applyLimit(Int)
        case snapshotEvery(Int?)
        case pieces(Int)
        case keep(Int)
        case lagLimit(Int)
        case sessionTimeout(Duration)
        case sessions(Int)
        case begins([NodeID], Beginning)
        case prefers([NodeID], LeadershipPreference)
        case joins([NodeID])
        case steady(Duration)
        case preferenceInterval(Duration)
        case leases(Duration)
        case drift(partsPerMillion: Int)
        case place([NodeID], Place)
        case witnesses([NodeID], isRecorded: Bool)
        case copies(Int)
        case preferredZone(String)
        case derivedTimers
        case heldVersion
        case unboundIncarnations
        case runs([NodeID], [StartOption])
    }

    var nodeCount = 3
    /// Whether nodes purge their logs after a snapshot.
    var makesSnapshots = false
    /// The initial lease window of the cluster.
    var leaseWindow: Duration?
    var real: [NodeID]?
    var seed: UInt64 = 1
    /// Without timers, because a timer that was set once counts as chosen by the operator.
    private var configuration = Configuration(id: 1, cluster: "scenario")
    /// The timers of all nodes; empty if the leader derives them.
    private var timers: [StartOption] = [
        .electionTimeout(.milliseconds(150)...(.milliseconds(300))), .heartbeat(.milliseconds(50)),
    ]
    private var options: [NodeID: [StartOption]] = [:]
    private(set) var places: [NodeID: Place] = [:]
    private(set) var witnesses: Set<NodeID> = []
    private var recordedWitnesses: Set<NodeID> = []
    private var policy = ClusterConfiguration.Policy()
    var network = NetworkProfile()
    var diskLatency: ClosedRange<Int64> = 50_000...200_000
    /// Whether logs create their next segment before it is needed.
    var preparesSegments = false
    var beginnings: [NodeID: Beginning] = [:]
    var preferences: [NodeID: LeadershipPreference] = [:]
    /// The nodes that belong to no cluster at first.
    var joining: [NodeID] = []
    /// As in a real cluster. It costs an entry, which a scenario that begins with given logs may not want.
    var bindsIncarnations = true

    init() {
        configuration.maximumBackoff = .milliseconds(200)
        configuration.snapshotPolicy = .manual
        network.delay = 500_000...1_000_000
    }

    var ids: [NodeID] { (1...nodeCount).map { NodeID(UInt64($0)) } }
    func isReal(_ id: NodeID) -> Bool { real?.contains(id) ?? true }

    var founders: [NodeID] { ids.filter { !joining.contains($0) } }

    /// The settings that all nodes share.
    var common: Configuration { configuration.with(timers) }

    /// The settings with which a node starts at first.
    func configuration(of id: NodeID) -> Configuration {
        var own = common.with(options[id] ?? [])
        own.id = id
        own.zone = places[id].flatMap { $0.isNamed ? $0.zone : nil }
        own.environment.isWitness = witnesses.contains(id)
        return own
    }

    /// The first configuration of the cluster.
    func members() throws -> ClusterConfiguration {
        let members = founders.map { id in
            ClusterConfiguration.Member(
                id: id, address: "simulated:\(id)", preference: preferences[id] ?? .ordinary,
                zone: places[id].flatMap { $0.isRecorded ? $0.zone : nil }, isWitness: recordedWitnesses.contains(id))
        }
        return try ClusterConfiguration(
            voterSets: [founders], members: members, leaseWindow: leaseWindow, policy: policy)
    }

    mutating func make(_ change: Change) {
        switch change {
        case .nodes(let count): nodeCount = count
        case .real(let ids): real = ids
        case .seed(let value): seed = value
        case .electionTimeout(let range, nil): timers.append(.electionTimeout(range))
        case .electionTimeout(let range, let ids?): make(.runs(ids, [.electionTimeout(range)]))
        case .heartbeat(let interval): timers.append(.heartbeat(interval))
        case .delay(let range): network.delay = range
        case .disk(let range): diskLatency = range
        case .duplicates(let count): network.duplicatePerMille = count
        case .losses(let count): network.lossPerMille = count
        case .reorders: network.isOrdered = false
        case .preparesSegments: preparesSegments = true
        case .window(let count): configuration.maximumInflightAppends = count
        case .appendLimit(let bytes): configuration.maximumAppendBytes = bytes
        case .uncommittedLimit(let bytes): configuration.maximumUncommittedBytes = bytes
        case .tailLimit(let bytes): configuration.maximumTailBytes = bytes
        case .applyLimit(let bytes): configuration.maximumApplyBytes = bytes
        case .snapshotEvery(let count):
            configuration.snapshotPolicy.entryCount = count
            makesSnapshots = true
        case .pieces(let bytes): configuration.snapshotPieceBytes = bytes
        case .keep(let count): configuration.maximumKeptEntries = count
        case .lagLimit(let count): configuration.maximumReplicationLag = count
        case .sessionTimeout(let time): configuration.sessionTimeout = time
        case .sessions(let count): configuration.maximumSessions = count
        case .begins(let ids, let beginning): for id in ids { beginnings[id] = beginning }
        case .prefers(let ids, let preference): for id in ids { preferences[id] = preference }
        case .joins(let ids): joining += ids
        case .steady(let interval): configuration.steadyInterval = interval
        case .preferenceInterval(let interval): configuration.preferenceInterval = interval
        case .leases(let window): leaseWindow = window
        case .drift(let bound): configuration.maximumClockDrift = bound
        case .place(let ids, let place): for id in ids { places[id] = place }
        case .witnesses(let ids, let isRecorded):
            witnesses.formUnion(ids)
            if isRecorded { recordedWitnesses.formUnion(ids) }
        case .copies(let count): policy.durableZones = count
        case .preferredZone(let zone): policy.preferredZone = zone
        case .derivedTimers: timers = []
        case .unboundIncarnations: bindsIncarnations = false
        case .heldVersion: configuration.raisesClusterVersion = false
        case .runs(let ids, let given): for id in ids { options[id, default: []] += given }
        }
    }
}
