internal import ArgumentParser
internal import Raft
internal import RaftServer
internal import RaftTransport

/// The settings of `raft serve`. Each comes from its flag or, without the flag, from its environment variable.
struct ServeOptions: ParsableArguments {
    @OptionGroup(title: "Node options") var node: Node
    @OptionGroup(title: "First start") var start: FirstStart
    @OptionGroup(title: "Certificates") var tls: Certificates
    @OptionGroup(title: "A separate listener for members") var peers: Peers
    @OptionGroup(title: "Timers") var timers: Timers
    @OptionGroup(title: "While the node leads") var leading: Leading
    @OptionGroup(title: "Backups, snapshots and history") var storage: Storage
    @OptionGroup(title: "Limits") var bounds: Limits
    @OptionGroup(title: "Monitoring") var monitoring: Monitoring
    @Flag(help: "Stop when standard input is closed, so that the node ends with the program that started it.")
    var stopOnEOF = false

    /// Builds the server's configuration, and checks everything that can be checked without reading a file.
    ///
    /// - Throws: a ``Failure`` with code ``Failure/Code/usage`` that names the flag or its variable.
    func configuration(
        environment: @escaping (String) -> String? = Console.environment
    ) throws(Failure) -> ServerConfiguration {
        let values = ServeValues(environment: environment)
        let idText = try values.required(node.id, "--id")
        guard let number = UInt64(idText), number > 0 else {
            throw Failure(.usage, "--id \"\(idText)\": a node id is a whole number above 0")
        }
        let listen = try values.required(node.listen, "--listen")
        try MembersArgument.checkAddress(listen, "--listen", anyPort: true)
        let members = try values.optional(start.members, "--members").map { text throws(Failure) in
            try MembersArgument.parse(text)
        }
        let advertise = values.optional(node.advertise, "--advertise")
        if let advertise { try MembersArgument.checkMemberAddress(advertise, "--advertise") }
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
        let isBootstrap = try values.flag(start.bootstrap, "--bootstrap")
        let isJoin = try values.flag(start.join, "--join")
        if isBootstrap, isJoin { throw Failure(.usage, "--bootstrap and --join exclude each other; give one of them") }
        if isBootstrap, members == nil {
            throw Failure(.usage, "--bootstrap needs --members, the same list on each initial member")
        }
        var configuration = ServerConfiguration(
            id: NodeID(number), cluster: try values.required(node.cluster, "--cluster"), listen: listen,
            data: try values.required(node.data, "--data"), certificate: try values.required(tls.cert, "--cert"),
            key: try values.required(tls.key, "--key"), ca: try values.required(tls.ca, "--ca"))
        configuration.advertise = advertise
        configuration.metrics = values.optional(monitoring.metrics, "--metrics")
        if let metrics = configuration.metrics { try MembersArgument.checkAddress(metrics, "--metrics", anyPort: true) }
        configuration.traces = values.optional(monitoring.trace, "--trace")
        configuration.audit = values.optional(monitoring.audit, "--audit")
        configuration.identities = values.optional(tls.identities, "--identities")
        configuration.crl = values.optional(tls.crl, "--crl")
        if let text = values.optional(tls.crlPolicy, "--crl-policy") {
            guard let policy = RevocationPolicy(rawValue: text) else {
                throw Failure(.usage, "--crl-policy \"\(text)\": write fail-closed or fail-open")
            }
            guard configuration.crl ?? values.optional(peers.peerCrl, "--peer-crl") != nil else {
                throw Failure(
                    .usage, "--crl-policy \(text) has no effect without --crl; add --crl, or leave --crl-policy out")
            }
            configuration.revocation = policy
        }
        switch values.optional(tls.tlsMin, "--tls-min") {
        case nil, "1.3": break
        case "1.2": configuration.acceptsTLS12 = true
        case let other?: throw Failure(.usage, "--tls-min \"\(other)\": write 1.3 or 1.2")
        }
        configuration.peerListener = try peers.listener(values)
        configuration.members = members
        if isBootstrap { configuration.firstStart = .bootstrap }
        if isJoin { configuration.firstStart = .join }
        try setTimes(&configuration, values)
        if let zone = values.optional(node.zone, "--zone") {
            do throws(ArgumentProblem) { configuration.zone = try ZoneArgument.parse(zone) } catch {
                throw Failure(.usage, "--zone: \(error)")
            }
        }
        configuration.compressesForDistantMembers = try !values.flag(leading.noCompression, "--no-compression")
        configuration.raisesClusterVersion = try !values.flag(leading.holdClusterVersion, "--hold-cluster-version")
        configuration.isWitness = try values.flag(node.witness, "--witness")
        configuration.rejoins = try values.flag(node.rejoin, "--rejoin")
        if let count = try values.integer(node.maxRejoins, "--max-rejoins", 1...10_000) {
            guard configuration.rejoins else {
                throw Failure(.usage, "--max-rejoins has no effect without --rejoin; add it")
            }
            configuration.maximumRejoinCount = count
        }
        configuration.health = values.optional(monitoring.health, "--health")
        configuration.backup = try backup(values, isWitness: configuration.isWitness)
        configuration.promotesLearners = try values.flag(leading.promoteLearners, "--promote-learners")
        let valueSizes = 1...ServerConfiguration.largestMaximumValueBytes
        if let count = try values.integer(bounds.maxValueBytes, "--max-value-bytes", valueSizes) {
            configuration.maximumValueBytes = count
        }
        let transactionCounts = 1...ServerConfiguration.largestMaximumTransactionCount
        if let count = try values.integer(bounds.maxTxnOperations, "--max-txn-operations", transactionCounts) {
            configuration.maximumTransactionCount = count
        }
        if let count = try values.integer(bounds.maxWatches, "--max-watches", 1...1_000_000) {
            configuration.maximumWatchCount = count
        }
        if let count = try values.integer(storage.historyRevisions, "--history-revisions", 1...(1 << 40)) {
            configuration.history.maximumRevisions = UInt64(count)
        }
        if let count = try values.integer(storage.historyBytes, "--history-bytes", (1 << 20)...(1 << 40)) {
            configuration.history.maximumBytes = count
        }
        if let age = try values.time(storage.historyAge, "--history-age") { configuration.history.maximumAge = age }
        configuration.quota = try values.size(storage.quota, "--quota", minimumMiB: 1)
        configuration.maximumSnapshotBytesPerSecond = try values.integer(
            storage.snapshotRate, "--snapshot-rate", ServerConfiguration.snapshotRates, unit: " bytes a second")
        if let count = try values.integer(storage.maxSnapshotBytes, "--max-snapshot-bytes", 1...Int.max, unit: " bytes")
        {
            configuration.maximumSnapshotBytes = count
        }
        try setLimits(&configuration.limits, values)
        return configuration
    }

    /// The configuration of a node that is started without flags.
    static func configuration(of variables: @escaping (String) -> String?) throws(Failure) -> ServerConfiguration {
        let options: ServeOptions
        do { options = try parse([]) } catch { throw Failure(.usage, message(for: error)) }
        return try options.configuration(environment: variables)
    }

    private func setLimits(_ limits: inout TransportLimits, _ values: ServeValues) throws(Failure) {
        if let count = try values.integer(bounds.maxConnections, "--max-connections", 16...65_536) {
            limits.maximumConnections = count
            limits.reservedPeerConnections = min(limits.reservedPeerConnections, count / 4)
            limits.maximumHandshakes = min(limits.maximumHandshakes, count / 2)
        }
        if let count = try values.integer(bounds.maxConnectionsPerAddress, "--max-connections-per-address", 1...65_536)
        {
            limits.maximumConnectionsPerAddress = count
        }
        // Members use the same limit, and forward the calls of many clients on one connection.
        if let count = try values.integer(bounds.maxCallsPerConnection, "--max-calls-per-connection", 128...65_536) {
            limits.maximumCallsInFlight = count
        }
        if let count = try values.integer(bounds.maxCallsPerIdentity, "--max-calls-per-identity", 1...(1 << 24)) {
            limits.maximumCallsInFlightPerCaller = count
        }
        if let size = try values.size(bounds.maxMemory, "--max-memory", minimumMiB: 16) {
            limits.maximumMemoryBytes = size
        }
        if let time = try values.time(bounds.stallTimeout, "--stall-timeout", maximumDays: 1) {
            limits.stallTimeout = time
        }
        if let time = try values.time(bounds.pauseTimeout, "--pause-timeout", maximumDays: 1) {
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
        let interval = try values.time(storage.every, "--every", maximumDays: 366)
        let count = try values.integer(storage.keep, "--keep", 1...100_000)
        let directory = values.optional(storage.backup, "--backup")
        func command(_ value: String?, _ flag: String) throws(Failure) -> [String]? {
            guard let text = values.optional(value, flag) else { return nil }
            guard directory != nil else {
                throw Failure(.usage, "\(flag) has no effect without --backup; add the folder for backups")
            }
            return try CommandWords.split(text, flag)
        }
        // An empty variable, as a template leaves it, must not mean plaintext.
        let encryption = storage.backupEncrypt ?? directory.flatMap { _ in values.environment("RAFT_BACKUP_ENCRYPT") }
        let encrypt = try command(encryption, "--backup-encrypt")
        let upload = try command(storage.backupUpload, "--backup-upload")
        let fetch = try command(storage.backupFetch, "--backup-fetch")
        guard let directory else {
            guard interval == nil, count == nil else {
                throw Failure(.usage, "--every and --keep have no effect without --backup; add the folder for backups")
            }
            return nil
        }
        guard !isWitness else {
            throw Failure(.usage, "--backup: a witness has no data; give the option to other members")
        }
        var settings = BackupSettings(directory: directory)
        (settings.encrypt, settings.upload, settings.fetch) = (encrypt, upload, fetch)
        if let problem = settings.commandProblem(prefix: "--backup-") { throw Failure(.usage, problem) }
        if let count { settings.maximumCount = count }
        if let interval {
            guard interval >= .seconds(1) else { throw Failure(.usage, "--every \(interval.formatted): at least 1s") }
            settings.interval = interval
        }
        return settings
    }

    /// Sets the time-outs and intervals that were given, and checks that the heartbeat fits the election timeout.
    private func setTimes(_ configuration: inout ServerConfiguration, _ values: ServeValues) throws(Failure) {
        if let least = try values.time(timers.electionTimeout, "--election-timeout", maximumDays: 1) {
            configuration.electionTimeout = least...(least * 2)
        }
        if let least = try values.time(timers.minElectionTimeout, "--min-election-timeout", maximumDays: 1) {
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
        if let time = try values.time(leading.steadyAfter, "--steady-after") { configuration.steadyInterval = time }
        if let time = try values.time(leading.preferenceInterval, "--preference-interval") {
            configuration.preferenceInterval = time
        }
        if let time = try values.time(storage.scrubInterval, "--scrub-interval") {
            guard time >= .milliseconds(100) else { throw Failure(.usage, "--scrub-interval must be at least 100ms") }
            configuration.scrubInterval = time
        }
        if let period = try values.time(leading.followWrites, "--follow-writes") {
            guard ServerConfiguration.followingPeriods.contains(period) else {
                throw Failure(.usage, "--follow-writes \(period.formatted): must be 10s to 1d")
            }
            configuration.followsWritesAfter = period
        }
        if let heartbeat = try values.time(timers.heartbeat, "--heartbeat", maximumDays: 1) {
            // The timers are no longer derived, so the lower bound must apply here.
            if let least = configuration.timingBounds?.lowerBound, least > configuration.electionTimeout.lowerBound,
                !configuration.hasOwnTiming
            {
                configuration.electionTimeout = least...(least * 2)
            }
            configuration.heartbeatInterval = heartbeat
        }
        if let drift = try values.integer(timers.clockDrift, "--clock-drift", 0...500_000, unit: " millionths") {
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
