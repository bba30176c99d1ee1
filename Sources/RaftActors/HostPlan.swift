internal import RaftCommandLine
internal import RaftStorage

/// The settings of a host: the program's defaults, and over them the variables and flags.
struct HostPlan: Sendable {
    let id: NodeID
    let cluster: String
    let listen: String
    let data: String
    let tls: TLSFiles
    let hosts: [NodeID: String]
    let bootstraps: Bool
    let joins: Bool
    let maximumEffectCount: Int
    let effectTimeout: Duration
    private(set) var options = HostOptions()
    private(set) var groups: Configuration

    /// Checks everything that can be checked without reading a file.
    init(_ flags: HostFlags, _ values: ServeValues, defaults: (inout HostOptions, inout Configuration) -> Void)
        throws(Failure)
    {
        id = try values.id(flags.host.id)
        cluster = try values.required(flags.host.cluster, "--cluster")
        listen = try values.required(flags.host.listen, "--listen")
        try MembersArgument.checkAddress(listen, "--listen")
        data = try values.required(flags.host.data, "--data")
        tls = try flags.tls.files(values, cluster: cluster, peers: flags.peers)
        let members = try MembersArgument.parse(try values.required(flags.host.members, "--members"))
        hosts = members.members.reduce(into: [:]) { $0[$1.id] = $1.address }
        guard hosts[id] != nil else {
            throw Failure(.usage, "--members does not name host \(id), which is this host; add \(id)=HOST:PORT")
        }
        bootstraps = try values.flag(flags.host.bootstrap, "--bootstrap")
        joins = try values.flag(flags.host.join, "--join")
        if bootstraps, joins { throw Failure(.usage, "--bootstrap and --join exclude each other; give one of them") }
        maximumEffectCount = try values.integer(flags.groups.maxEffects, "--max-effects", 1...65_536) ?? 16
        effectTimeout = try values.time(flags.groups.effectTimeout, "--effect-timeout", maximumDays: 1) ?? .seconds(60)
        groups = Configuration(onHost: id, cluster: cluster)
        defaults(&options, &groups)
        try setServices(flags, values)
        try set(flags.placement, values)
        try set(flags.groups, values)
    }

    /// Gives a host's groups these settings. The version stays that of the service.
    func configure(_ configuration: inout Configuration) {
        let version = configuration.applicationVersion
        configuration = groups
        configuration.applicationVersion = version
    }

    /// Refuses the certificate of another cluster, and a directory that is empty by accident.
    func checkFiles() throws {
        let certified = try TLSContext(tls.beside(options.peerListener)).principal.cluster
        guard certified == cluster else {
            throw Failure(
                .refused,
                "\(tls.certificate) is for cluster \"\(certified)\", but --cluster is \"\(cluster)\"; correct one of them"
            )
        }
        guard !bootstraps, !joins, try DataDirectory.contents(of: data) == .empty else { return }
        throw Failure(
            .refused,
            "there is no data in \(data); check --data, and that its disk is mounted. The first hosts of a new service need --bootstrap; a host that is added or has lost its disk needs --join"
        )
    }

    private mutating func setServices(_ flags: HostFlags, _ values: ServeValues) throws(Failure) {
        if let metrics = values.optional(flags.monitoring.metrics, "--metrics") {
            try MembersArgument.checkAddress(metrics, "--metrics")
            options.metrics = metrics
        }
        if let path = values.optional(flags.monitoring.health, "--health") { options.health = path }
        if let path = values.optional(flags.monitoring.audit, "--audit") { options.audit = path }
        if let listener = try flags.peers.listener(values) { options.peerListener = listener }
        if let backup = try flags.backups.settings(values, isWitness: false) {
            guard backup.encrypt != nil || options.backup?.encrypt == nil else {
                throw Failure(
                    .usage, "--backup replaces this program's settings, which encrypt backups; add --backup-encrypt")
            }
            options.backup = backup
        }
        if try values.flag(flags.host.onlyListedHosts, "--only-listed-hosts") { options.acceptsUnlistedHosts = false }
        try flags.connections.set(&options.limits, values)
    }

    private mutating func set(_ flags: HostFlags.Placement, _ values: ServeValues) throws(Failure) {
        if let zone = try values.zone(flags.zone) { options.configuration.zone = zone }
        if let list = values.optional(flags.leaderZones, "--leader-zones") {
            let zones = list.split(separator: ",", omittingEmptySubsequences: false).map { String($0.trimmed) }
            do { options.configuration.leaderZones = Set(try zones.map(ZoneArgument.parse)) } catch {
                throw Failure(.usage, "--leader-zones: \(error)")
            }
        }
        if try values.flag(flags.noGroupMoves, "--no-group-moves") { options.configuration.movesActorGroups = false }
        if values.optional(flags.replaceHostsAfter, "--replace-hosts-after") == "never" {
            options.configuration.replacesHostsAfter = nil
        } else if let time = try values.time(flags.replaceHostsAfter, "--replace-hosts-after") {
            guard time >= .seconds(1) else { throw Failure(.usage, "--replace-hosts-after must be at least 1s") }
            guard options.configuration.movesActorGroups else {
                throw Failure(.usage, "--replace-hosts-after has no effect while groups do not move; leave it out")
            }
            options.configuration.replacesHostsAfter = time
        }
    }

    private mutating func set(_ flags: HostFlags.Groups, _ values: ServeValues) throws(Failure) {
        if let least = try values.time(flags.electionTimeout, "--election-timeout", maximumDays: 1) {
            groups.electionTimeout = least...(least * 2)
        }
        if let time = try values.time(flags.heartbeat, "--heartbeat", maximumDays: 1) {
            groups.heartbeatInterval = time
        }
        try ServeValues.check(electionTimeout: groups.electionTimeout.lowerBound, heartbeat: groups.heartbeatInterval)
        if let drift = try values.integer(flags.clockDrift, "--clock-drift", 0...500_000, unit: " millionths") {
            groups.maximumClockDrift = drift
        }
        if try values.flag(flags.holdClusterVersion, "--hold-cluster-version") { groups.raisesClusterVersion = false }
        if try values.flag(flags.noCompression, "--no-compression") { groups.compressesForDistantMembers = false }
        if let rate = try values.integer(
            flags.snapshotRate, "--snapshot-rate", (64 << 10)...(1 << 40), unit: " bytes a second")
        {
            options.configuration.maximumSnapshotBytesPerSecond = rate
        }
        if let count = try values.integer(flags.maxSnapshotBytes, "--max-snapshot-bytes", 1...Int.max, unit: " bytes") {
            groups.maximumSnapshotBytes = count
        }
        if let time = try values.time(flags.scrubInterval, "--scrub-interval") {
            guard time >= .milliseconds(100) else { throw Failure(.usage, "--scrub-interval must be at least 100ms") }
            groups.scrubInterval = time
        }
    }
}
