public import Raft

/// The settings that all groups of a host share.
public struct HostConfiguration: Sendable {
    /// The data center, rack or cloud zone of this host.
    public var zone: String?
    /// The zones whose hosts should lead; empty for all. Give every host the same zones.
    public var leaderZones: Set<String> = []
    /// Whether leadership moves to the hosts that are in ``leaderZones``, reach all voters and are near a quorum, until
    /// these lead about as many groups each. A host can be drained in any case.
    public var balancesLeaders = true
    /// Whether a group without calls quiesces (rests) and so sends no heartbeats, and whether a busy one sends fewer.
    public var restsIdleGroups = true
    /// The size of the shared log above which its oldest part is freed, at least 32 KiB. The log grows to twice what
    /// the groups still need if that is more. Three eighths of this size, at most 192 MiB, are reserved so that the log
    /// can also be freed on a full disk.
    public var maximumLogBytes = 128 << 20
    /// The memory for the entries of all groups: three quarters for uncommitted ones, the rest for recent ones. Calls
    /// to a group that takes too much fail with `.overloaded`. A host of actors lowers the default to a quarter of its
    /// memory limit, but not below 32 MiB.
    public var maximumMemoryBytes = 256 << 20
    /// The memory that the process of a host of actors may use, if that is less than its container or its machine has.
    /// With nil, their limit applies. Near the limit, the host's groups refuse messages that would create actors or
    /// idempotency keys. Memory is measured only on Linux. See `docs/actors/operate-hosts.md`.
    public var memoryLimitBytes: Int?
    /// The total rate at which this host sends snapshots, two at a time. With nil there is no limit.
    public var maximumSnapshotBytesPerSecond: Int?
    /// The `Configuration.skippedEntries` of each group, by its name. Give every host of the group the same entries.
    public var skippedEntries: [String: Set<LogID>] = [:]
    /// Whether the groups of replicated actors move by themselves: to added hosts, into more zones, and onto new disks.
    /// Give every host the same value.
    public var movesActorGroups = true
    /// With ``movesActorGroups``, how long a host may be silent or unable to write, or a replica stopped, before it is
    /// replaced. The time must be at least 1 s. With nil, it may last for ever.
    public var replacesHostsAfter: Duration? = .seconds(600)

    package var layout: GroupLayout?
    /// Whether the host was given no list of the others, so that those it remembers all count.
    package var recallsHosts = false
    /// Whether the damaged replicas of groups that the program places are built again.
    package var rejoins = false

    public init() {}

    package func validate() throws(RaftError) {
        for (name, value, least) in [
            ("maximumLogBytes", maximumLogBytes, 32 << 10), ("maximumMemoryBytes", maximumMemoryBytes, 1),
            ("maximumSnapshotBytesPerSecond", maximumSnapshotBytesPerSecond ?? 2, 2),
            ("memoryLimitBytes", memoryLimitBytes ?? 1, 1),
        ] where value < least {
            throw RaftError(.invalidConfiguration, "\(name) is \(value); it must be at least \(least)")
        }
        if let time = replacesHostsAfter, time < .seconds(1) {
            throw RaftError(
                .invalidConfiguration, "replacesHostsAfter is \(time); it must be at least a second, or nil")
        }
        for name in [zone] + leaderZones.sorted() {
            if let reason = MemberText.fault(ofZone: name) {
                throw RaftError(.invalidConfiguration, "\(name == zone ? "zone" : "leaderZones"): \(reason)")
            }
        }
    }
}

/// The groups of one host, as counted every five heartbeat intervals; every fifteen while thousands are idle.
public struct HostStatus: Hashable, Sendable {
    /// The groups of which this host has a replica.
    public var groupCount = 0
    /// Those that it leads.
    public var leaderCount = 0
    /// Those that rest.
    public var restingCount = 0
    /// Those for which it knows no leader.
    public var leaderlessCount = 0
    /// Those whose replica has stopped here; see `NodeStatus.stopReason`.
    public var stoppedCount = 0
    /// The other hosts that do not answer.
    public var unreachableHosts: [NodeID] = []
    /// Whether the host hands its leaderships to others.
    public var isDraining = false
    /// The part of the log that is still needed.
    public var liveLogBytes = 0
    /// What is in use of ``HostConfiguration/maximumMemoryBytes``.
    public var memoryBytes = 0

    /// The addresses of the other hosts.
    package var addresses: [String] = []
    /// The ids of those hosts, and of this one.
    package var knownHosts: [NodeID] = []
    /// The other hosts that answer.
    package var reachedHosts: [NodeID] = []
    /// The hosts that run, but whose link with this one is broken in either direction.
    package var cutOffHosts: Set<NodeID> = []
    /// While its own disk is full: this host, and the others that answer but complete no write. Otherwise empty.
    package var fullHosts: [NodeID] = []
    /// Why the host as a whole makes no progress.
    package var problem: String?
    /// The groups whose state machine does not get on with committed entries.
    package var stalledGroups: Set<String> = []
    /// The groups whose replica is closed, or knows of a stop of writes.
    package var differingGroups: Set<String> = []
    /// Why the host does not hold all its data and votes; nil if it does.
    package var lack: String? = "it is starting"
    /// In how many groups that is so.
    package var missingCount = 0
    /// The groups whose replica here does not count yet, or any more.
    package var lackingGroups: Set<String> = []
    /// Why groups that it leads are not placed as they should be.
    package var misplaced: [String: String] = [:]
    package var isRetired = false
    /// The least time that its groups wait for a leader.
    package var electionTimeout = Duration.zero
    /// The source of each unfinished move to this host.
    package var moves: [String: NodeID] = [:]

    package init() {}

    /// Why a group with these voters can elect no leader until somebody frees space; nil if that is not the reason.
    package func lackOfRoom(forVoters voters: [NodeID]) -> RaftError? {
        RoomRules.refusal(voterSets: [voters], full: fullHosts, noun: "host")
    }
}
