internal import ArgumentParser
internal import Raft
internal import RaftServer
internal import RaftTransport

/// The settings of `raft serve`. Each comes from its flag or, without the flag, from its environment variable.
struct ServeOptions: ParsableArguments {
    @Option(help: ArgumentHelp("This node's id, above 0.  [RAFT_ID]", valueName: "n")) var id: String?
    @Option(help: ArgumentHelp("The address to listen on.  [RAFT_LISTEN]", valueName: "host:port")) var listen: String?
    @Option(
        help: ArgumentHelp(
            "The address at which other nodes reach this one. Default: its entry in --members, else --listen.  [RAFT_ADVERTISE]",
            valueName: "host:port"))
    var advertise: String?
    @Option(
        help: ArgumentHelp(
            "Serve metrics at https://HOST:PORT/metrics, for certificates of role metrics or admin. Default: no metrics.  [RAFT_METRICS]",
            valueName: "host:port"))
    var metrics: String?
    @Option(
        help: ArgumentHelp(
            "Write the spans of traced calls to this file, as JSON lines of OpenTelemetry, and trace one call a second in any case. Default: spans are only kept in memory, for `raft put --trace`.  [RAFT_TRACE]",
            valueName: "file"))
    var trace: String?
    @Option(
        help: ArgumentHelp(
            "Answer `raft health` on this machine at this Unix socket, which needs no certificate. Default: no answers.  [RAFT_HEALTH]",
            valueName: "file"))
    var health: String?
    @Option(help: ArgumentHelp("The node's data directory.  [RAFT_DATA]", valueName: "dir")) var data: String?
    @Option(
        help: ArgumentHelp(
            "Make regular backups in this folder. Of the members with this option, one at a time makes the next backup of the cluster. Default: no regular backups.  [RAFT_BACKUP]",
            valueName: "dir"))
    var backup: String?
    @Option(
        help: ArgumentHelp(
            "The time between two regular backups of the cluster, such as 30m. Default: 6h.  [RAFT_EVERY]",
            valueName: "time"))
    var every: String?
    @Option(
        help: ArgumentHelp(
            "How many regular backups to keep in the folder. Default: 14.  [RAFT_KEEP]", valueName: "n"))
    var keep: String?
    @Option(help: ArgumentHelp("The node's certificate, of role peer.  [RAFT_CERT]", valueName: "file"))
    var cert: String?
    @Option(
        help: ArgumentHelp(
            "The certificate's key, readable by the owner alone; if root owns it, its group may read it too.  [RAFT_KEY]",
            valueName: "file"))
    var key: String?
    @Option(help: ArgumentHelp("The authority that signs the cluster's certificates.  [RAFT_CA]", valueName: "file"))
    var ca: String?
    @Option(
        help: ArgumentHelp(
            "The authorities' revocation lists. Default: certificates are not checked for revocation.  [RAFT_CRL]",
            valueName: "file"))
    var crl: String?
    @Option(
        help: ArgumentHelp(
            "What to do with certificates whose authority has no current revocation list: fail-closed (refuse them) or fail-open (accept them). Default: fail-closed.  [RAFT_CRL_POLICY]",
            valueName: "policy"))
    var crlPolicy: String?
    @Option(
        help: ArgumentHelp(
            "The oldest TLS version accepted from clients and administrators: 1.3, or 1.2 with ECDHE and AEAD suites. Default: 1.3. Members always use 1.3.  [RAFT_TLS_MIN]",
            valueName: "version"))
    var tlsMin: String?
    @Option(help: ArgumentHelp("The cluster's name, as in the certificates.  [RAFT_CLUSTER]", valueName: "name"))
    var cluster: String?
    @Option(
        help: ArgumentHelp(
            "The initial members, the same list on each: 1=host:port,2=host:port,… On a later start, only if all members have new addresses: the new list.  [RAFT_MEMBERS]",
            valueName: "list"))
    var members: String?
    @Flag(
        help: """
            Create the cluster with --members. Only for the very first start of an initial member. Never leave \
            RAFT_BOOTSTRAP in a unit file: a member that lost its disk would start as a new one, and acknowledged writes \
            could be lost.  [RAFT_BOOTSTRAP=1]
            """)
    var bootstrap = false
    @Flag(
        help: """
            Join an existing cluster. Only for the very first start of a member added later: it waits for \
            `raft member add`, becomes a learner, and gets a vote with `raft member promote`.  [RAFT_JOIN=1]
            """)
    var join = false
    @Option(
        help: ArgumentHelp(
            "Start an election after hearing no leader for this long, such as 1500ms; the node waits a random time between this and twice this. It wins over the timers that the cluster has recorded. Default: the leader derives it from the round trips between the members.  [RAFT_ELECTION_TIMEOUT]",
            valueName: "time"))
    var electionTimeout: String?
    @Option(
        help: ArgumentHelp(
            "The interval between a leader's heartbeats; less than half the election timeout. Giving it also fixes the election timeout, at 1s unless that is given. Default: derived, like the election timeout; 100ms if that is given.  [RAFT_HEARTBEAT]",
            valueName: "time"))
    var heartbeat: String?
    @Option(
        help: ArgumentHelp(
            "The shortest election timeout that the leader may derive from the round trips. Once the cluster has recorded timers, this node never waits less, whatever they are. Raise it if nodes often stall for longer. Default: 400ms.  [RAFT_MIN_ELECTION_TIMEOUT]",
            valueName: "time"))
    var minElectionTimeout: String?
    @Option(
        help: ArgumentHelp(
            "The data center, rack or cloud zone of this node, such as paris. Members and clients use it to keep traffic near. The cluster records the first one; later, change it with `raft member zone`.  [RAFT_ZONE]",
            valueName: "name"))
    var zone: String?
    @Flag(
        help: """
            Run as a witness: a voter that keeps no data and never leads. With members in two data centers and a witness in \
            a third place, either data center can fail. Always start it so.  [RAFT_WITNESS=1]
            """)
    var witness = false
    @Flag(
        help: """
            Never compress what is sent to distant members. Compressed sizes could tell somebody who can write to the cluster \
            and watch the network a little about the values of others.  [RAFT_NO_COMPRESSION=1]
            """)
    var noCompression = false
    @Flag(
        help: """
            Keep the version of the cluster while this node leads, so that an upgrade can be taken back. `raft cluster \
            version` shows and raises it.  [RAFT_HOLD_CLUSTER_VERSION=1]
            """)
    var holdClusterVersion = false
    @Option(
        help: ArgumentHelp(
            "The assumed maximum clock drift, in parts per million. The expiry of leases relies on it, and so do reads with --lease and --no-older-than. Default: 1000.  [RAFT_CLOCK_DRIFT]",
            valueName: "n"))
    var clockDrift: String?
    @Option(
        help: ArgumentHelp(
            "The largest value accepted from clients, in bytes. Default: 1572864.  [RAFT_MAX_VALUE_BYTES]",
            valueName: "n"))
    var maxValueBytes: String?
    @Option(
        help: ArgumentHelp(
            "The maximum number of comparisons in a transaction, and of operations in each of its lists. Default: 128.  [RAFT_MAX_TXN_OPERATIONS]",
            valueName: "n"))
    var maxTxnOperations: String?
    @Option(
        help: ArgumentHelp(
            "The maximum number of concurrent watches. Default: 20000.  [RAFT_MAX_WATCHES]", valueName: "n"))
    var maxWatches: String?
    @Option(
        help: ArgumentHelp(
            "Keep the changes of about this many revisions for watches. Default: 100000.  [RAFT_HISTORY_REVISIONS]",
            valueName: "n"))
    var historyRevisions: String?
    @Option(
        help: ArgumentHelp(
            "Keep about this many bytes of changes for watches. Default: 268435456.  [RAFT_HISTORY_BYTES]",
            valueName: "n"))
    var historyBytes: String?
    @Option(
        help: ArgumentHelp(
            "Keep changes for at most this long, such as 12h or 7d. Default: no limit by age.  [RAFT_HISTORY_AGE]",
            valueName: "time"))
    var historyAge: String?
    @Flag(
        help: """
            While this node leads, promote newly added learners automatically once they have caught up and are steady, \
            unless `raft member add` says otherwise.  [RAFT_PROMOTE_LEARNERS=1]
            """)
    var promoteLearners = false
    @Option(
        help: ArgumentHelp(
            "How long a member must answer and keep up before it counts as steady. Default: 5s.  [RAFT_STEADY_AFTER]",
            valueName: "time"))
    var steadyAfter: String?
    @Option(
        help: ArgumentHelp(
            "The minimum time between two automatic transfers of leadership to a preferred member. Default: 5s.  [RAFT_PREFERENCE_INTERVAL]",
            valueName: "time"))
    var preferenceInterval: String?
    @Option(
        help: ArgumentHelp(
            "While this node leads, transfer leadership to another zone once two thirds of the writes have come from there for this long: 10s to 1d. Give it to every member. A preferred zone or member has precedence. Off by default.  [RAFT_FOLLOW_WRITES]",
            valueName: "time"))
    var followWrites: String?
    @Option(
        help: ArgumentHelp(
            "The maximum rate at which to send a snapshot to one member, in bytes per second. Default: no limit.  [RAFT_SNAPSHOT_RATE]",
            valueName: "n"))
    var snapshotRate: String?
    @Option(
        help: ArgumentHelp(
            "The largest snapshot accepted from a leader, in bytes. Default: 1099511627776.  [RAFT_MAX_SNAPSHOT_BYTES]",
            valueName: "n"))
    var maxSnapshotBytes: String?
    @Option(
        help: ArgumentHelp(
            "The maximum number of connections; a part of them is reserved for members. Default: 4096.  [RAFT_MAX_CONNECTIONS]",
            valueName: "n"))
    var maxConnections: String?
    @Option(
        help: ArgumentHelp(
            "The maximum number of client connections from one address. Default: 1024.  [RAFT_MAX_CONNECTIONS_PER_ADDRESS]",
            valueName: "n"))
    var maxConnectionsPerAddress: String?
    @Option(
        help: ArgumentHelp(
            "The maximum number of open calls and streams on one connection. Default: 1024.  [RAFT_MAX_CALLS_PER_CONNECTION]",
            valueName: "n"))
    var maxCallsPerConnection: String?
    @Option(
        help: ArgumentHelp(
            "The maximum number of open calls and streams of all clients with the same identity. Default: 65536.  [RAFT_MAX_CALLS_PER_IDENTITY]",
            valueName: "n"))
    var maxCallsPerIdentity: String?
    @Option(
        help: ArgumentHelp(
            "The memory for clients' requests and answers, such as 256MiB or 2GiB. Above it, large requests and reads wait. Default: 512MiB, or a quarter of the container's limit if that is less.  [RAFT_MAX_MEMORY]",
            valueName: "size"))
    var maxMemory: String?
    @Option(
        help: ArgumentHelp(
            "How long a client that holds much memory may read nothing before its calls are ended. Default: 15s.  [RAFT_STALL_TIMEOUT]",
            valueName: "time"))
    var stallTimeout: String?
    @Option(
        help: ArgumentHelp(
            "How long any client may neither read nor answer before its connection is closed. Default: 2m.  [RAFT_PAUSE_TIMEOUT]",
            valueName: "time"))
    var pauseTimeout: String?
    @Flag(help: "Stop when standard input is closed, so that the node ends with the program that started it.")
    var stopOnEOF = false

    /// Builds the server's configuration, and checks everything that can be checked without reading a file.
    ///
    /// - Throws: a ``Failure`` with code ``Failure/Code/usage`` that names the flag or its variable.
    func configuration(
        environment: @escaping (String) -> String? = Console.environment
    ) throws(Failure) -> ServerConfiguration {
        let values = ServeValues(environment: environment)
        let idText = try values.required(id, "--id")
        guard let number = UInt64(idText), number > 0 else {
            throw Failure(.usage, "--id \"\(idText)\": a node id is a whole number above 0")
        }
        let listen = try values.required(listen, "--listen")
        try MembersArgument.checkAddress(listen, "--listen", anyPort: true)
        let members = try values.optional(members, "--members").map { text throws(Failure) in
            try MembersArgument.parse(text)
        }
        let advertise = values.optional(advertise, "--advertise")
        if let advertise { try MembersArgument.checkAddress(advertise, "--advertise") }
        if let members {
            guard let own = members.address(of: NodeID(number)) else {
                throw Failure(
                    .usage,
                    "--members does not name node \(number), which is this node; it names \(members.addressList)")
            }
            if let advertise, own != advertise {
                throw Failure(
                    .usage,
                    "--advertise \(advertise), but --members says that node \(number) is at \(own); make them agree")
            }
        }
        let isBootstrap = try values.flag(bootstrap, "--bootstrap")
        let isJoin = try values.flag(join, "--join")
        if isBootstrap, isJoin { throw Failure(.usage, "--bootstrap and --join exclude each other; give one of them") }
        if isBootstrap, members == nil {
            throw Failure(.usage, "--bootstrap needs --members, the same list on each initial member")
        }
        var configuration = ServerConfiguration(
            id: NodeID(number), cluster: try values.required(cluster, "--cluster"), listen: listen,
            data: try values.required(data, "--data"), certificate: try values.required(cert, "--cert"),
            key: try values.required(key, "--key"), ca: try values.required(ca, "--ca"))
        configuration.advertise = advertise
        configuration.metrics = values.optional(metrics, "--metrics")
        if let metrics = configuration.metrics { try MembersArgument.checkAddress(metrics, "--metrics", anyPort: true) }
        configuration.traces = values.optional(trace, "--trace")
        configuration.crl = values.optional(crl, "--crl")
        if let text = values.optional(crlPolicy, "--crl-policy") {
            guard let policy = RevocationPolicy(rawValue: text) else {
                throw Failure(.usage, "--crl-policy \"\(text)\": write fail-closed or fail-open")
            }
            guard configuration.crl != nil else {
                throw Failure(
                    .usage, "--crl-policy \(text) has no effect without --crl; add --crl, or leave --crl-policy out")
            }
            configuration.revocation = policy
        }
        switch values.optional(tlsMin, "--tls-min") {
        case nil, "1.3": break
        case "1.2": configuration.acceptsTLS12 = true
        case let other?: throw Failure(.usage, "--tls-min \"\(other)\": write 1.3 or 1.2")
        }
        configuration.members = members
        if isBootstrap { configuration.firstStart = .bootstrap }
        if isJoin { configuration.firstStart = .join }
        try setTimes(&configuration, values)
        if let zone = values.optional(zone, "--zone") {
            do throws(ArgumentProblem) { configuration.zone = try ZoneArgument.parse(zone) } catch {
                throw Failure(.usage, "--zone: \(error)")
            }
        }
        configuration.compressesForDistantMembers = try !values.flag(noCompression, "--no-compression")
        configuration.raisesClusterVersion = try !values.flag(holdClusterVersion, "--hold-cluster-version")
        configuration.isWitness = try values.flag(witness, "--witness")
        configuration.health = values.optional(health, "--health")
        configuration.backup = try backup(values, isWitness: configuration.isWitness)
        configuration.promotesLearners = try values.flag(promoteLearners, "--promote-learners")
        let valueSizes = 1...ServerConfiguration.largestMaximumValueBytes
        if let count = try values.integer(maxValueBytes, "--max-value-bytes", valueSizes) {
            configuration.maximumValueBytes = count
        }
        let transactionCounts = 1...ServerConfiguration.largestMaximumTransactionCount
        if let count = try values.integer(maxTxnOperations, "--max-txn-operations", transactionCounts) {
            configuration.maximumTransactionCount = count
        }
        if let count = try values.integer(maxWatches, "--max-watches", 1...1_000_000) {
            configuration.maximumWatchCount = count
        }
        if let count = try values.integer(historyRevisions, "--history-revisions", 1...(1 << 40)) {
            configuration.history.maximumRevisions = UInt64(count)
        }
        if let count = try values.integer(historyBytes, "--history-bytes", (1 << 20)...(1 << 40)) {
            configuration.history.maximumBytes = count
        }
        if let age = try values.time(historyAge, "--history-age") { configuration.history.maximumAge = age }
        configuration.maximumSnapshotBytesPerSecond = try values.integer(
            snapshotRate, "--snapshot-rate", ServerConfiguration.snapshotRates, unit: " bytes a second")
        if let count = try values.integer(maxSnapshotBytes, "--max-snapshot-bytes", 1...Int.max, unit: " bytes") {
            configuration.maximumSnapshotBytes = count
        }
        try setLimits(&configuration.limits, values)
        return configuration
    }

    private func setLimits(_ limits: inout TransportLimits, _ values: ServeValues) throws(Failure) {
        if let count = try values.integer(maxConnections, "--max-connections", 16...65_536) {
            limits.maximumConnections = count
            limits.reservedPeerConnections = min(limits.reservedPeerConnections, count / 4)
            limits.maximumHandshakes = min(limits.maximumHandshakes, count / 2)
        }
        if let count = try values.integer(maxConnectionsPerAddress, "--max-connections-per-address", 1...65_536) {
            limits.maximumConnectionsPerAddress = count
        }
        // Members use the same limit, and forward the calls of many clients on one connection.
        if let count = try values.integer(maxCallsPerConnection, "--max-calls-per-connection", 128...65_536) {
            limits.maximumCallsInFlight = count
        }
        if let count = try values.integer(maxCallsPerIdentity, "--max-calls-per-identity", 1...(1 << 24)) {
            limits.maximumCallsInFlightPerCaller = count
        }
        if let size = try values.size(maxMemory, "--max-memory", minimumMiB: 16) { limits.maximumMemoryBytes = size }
        if let time = try values.time(stallTimeout, "--stall-timeout", maximumDays: 1) { limits.stallTimeout = time }
        if let time = try values.time(pauseTimeout, "--pause-timeout", maximumDays: 1) {
            guard time > limits.keepaliveInterval * 2 else {
                throw Failure(
                    .usage,
                    "--pause-timeout \(time.formatted) is not above \((limits.keepaliveInterval * 2).formatted); leave time for the answer to a ping"
                )
            }
            limits.pauseTimeout = time
        }
    }

    /// Returns a warning for each environment variable with our prefix that is no setting, and so has no effect.
    ///
    /// It is no error: a setting of another release has to be ignored, and Kubernetes sets variables such as `RAFT_PORT`.
    static func misspelled(_ variables: some Sequence<String>) -> [String] {
        let prefix = "RAFT_"
        // The help names the variable of every option.
        let known = Set(
            helpMessage(includeHidden: true, columns: 1000).split {
                !$0.isASCII || !($0.isUppercase || $0.isNumber || $0 == "_")
            }
            .filter { $0.hasPrefix(prefix) }.map { String($0.dropFirst(prefix.count)) })
        return variables.filter { $0.hasPrefix(prefix) }.sorted().compactMap { variable in
            let name = String(variable.dropFirst(prefix.count))
            let words = name.split(separator: "_")
            let isOfKubernetes = words.contains("PORT") || words.suffix(2) == ["SERVICE", "HOST"]
            guard !known.contains(name), name != "CONTEXT", !isOfKubernetes else { return nil }
            let advice = SimilarName.closest(to: name, known.sorted()).map { "did you mean \(prefix)\($0)?" }
            return "\(variable) is not a setting and has no effect; \(advice ?? "`raft serve --help` lists them")"
        }
    }

    private func backup(_ values: ServeValues, isWitness: Bool) throws(Failure) -> BackupSettings? {
        let interval = try values.time(every, "--every", maximumDays: 366)
        let count = try values.integer(keep, "--keep", 1...100_000)
        guard let directory = values.optional(backup, "--backup") else {
            guard interval == nil, count == nil else {
                throw Failure(.usage, "--every and --keep have no effect without --backup; add the folder for backups")
            }
            return nil
        }
        guard !isWitness else {
            throw Failure(.usage, "--backup: a witness has no data; give the option to other members")
        }
        var settings = BackupSettings(directory: directory)
        if let count { settings.maximumCount = count }
        if let interval {
            guard interval >= .seconds(1) else { throw Failure(.usage, "--every \(interval.formatted): at least 1s") }
            settings.interval = interval
        }
        return settings
    }

    /// Sets the time-outs and intervals that were given, and checks that the heartbeat fits the election timeout.
    private func setTimes(_ configuration: inout ServerConfiguration, _ values: ServeValues) throws(Failure) {
        if let least = try values.time(electionTimeout, "--election-timeout", maximumDays: 1) {
            configuration.electionTimeout = least...(least * 2)
        }
        if let least = try values.time(minElectionTimeout, "--min-election-timeout", maximumDays: 1) {
            guard (.milliseconds(20)...(.seconds(600))).contains(least) else {
                throw Failure(.usage, "--min-election-timeout \(least.formatted): must be 20ms to 10m")
            }
            guard !configuration.hasOwnTiming else {
                throw Failure(
                    .usage,
                    "--min-election-timeout has no effect with --election-timeout, which is used as it is; give one of them"
                )
            }
            configuration.timingBounds = least...max(least, .seconds(10))
        }
        if let time = try values.time(steadyAfter, "--steady-after") { configuration.steadyInterval = time }
        if let time = try values.time(preferenceInterval, "--preference-interval") {
            configuration.preferenceInterval = time
        }
        if let period = try values.time(followWrites, "--follow-writes") {
            guard ServerConfiguration.followingPeriods.contains(period) else {
                throw Failure(.usage, "--follow-writes \(period.formatted): must be 10s to 1d")
            }
            configuration.followsWritesAfter = period
        }
        if let heartbeat = try values.time(heartbeat, "--heartbeat", maximumDays: 1) {
            // The timers are no longer derived, so the lower bound must apply here.
            if let least = configuration.timingBounds?.lowerBound, least > configuration.electionTimeout.lowerBound,
                !configuration.hasOwnTiming
            {
                configuration.electionTimeout = least...(least * 2)
            }
            configuration.heartbeatInterval = heartbeat
        }
        if let drift = try values.integer(clockDrift, "--clock-drift", 0...500_000, unit: " millionths") {
            configuration.maximumClockDrift = drift
        }
        let (least, heartbeat) = (configuration.electionTimeout.lowerBound, configuration.heartbeatInterval)
        guard least > heartbeat * 2 else {
            throw Failure(
                .usage,
                "--election-timeout \(least.formatted) is not above twice --heartbeat \(heartbeat.formatted); raise --election-timeout or lower --heartbeat"
            )
        }
    }
}
