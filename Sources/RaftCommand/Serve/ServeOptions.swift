internal import ArgumentParser
internal import Raft
internal import RaftServer
internal import RaftTransport

/// The settings of `raft serve`. Each comes from its flag or, without the flag, from its environment variable.
///
/// A debug build of ArgumentParser validates a group again for each level above it, which multiplies the time of a parse
/// by four or five. So no group contains another, and this type is the command itself.
struct ServeOptions: ParsableArguments {
    @OptionGroup(title: "Node options") var node: Node
    @OptionGroup(title: "First start") var start: FirstStart
    @OptionGroup(title: "Certificates") var tls: CertificateFlags
    @OptionGroup(title: "A separate listener for members") var peers: PeerFlags
    @OptionGroup(title: "Timers") var timers: Timers
    @OptionGroup(title: "While the node leads") var leading: Leading
    @OptionGroup(title: "Backups, snapshots and history") var backups: BackupFlags
    @OptionGroup(title: "Backups, snapshots and history") var storage: Storage
    @OptionGroup(title: "Limits") var bounds: Limits
    @OptionGroup(title: "Limits") var connections: ConnectionFlags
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
        let id = try values.id(node.id)
        let listen = try values.required(node.listen, "--listen")
        try MembersArgument.checkAddress(listen, "--listen", anyPort: true)
        let members = try values.optional(start.members, "--members").map { text throws(Failure) in
            try MembersArgument.parse(text)
        }
        let advertise = values.optional(node.advertise, "--advertise")
        if let advertise { try MembersArgument.checkMemberAddress(advertise, "--advertise") }
        if let members {
            guard let own = members.address(of: id) else {
                throw Failure(
                    .usage,
                    "--members does not name node \(id), which is this node; it names \(members.addressList)")
            }
            if let advertise, own != advertise {
                throw Failure(
                    .usage,
                    "--advertise \(advertise), but --members says that node \(id) is at \(own); make them agree")
            }
        }
        let isBootstrap = try values.flag(start.bootstrap, "--bootstrap")
        let isJoin = try values.flag(start.join, "--join")
        if isBootstrap, isJoin { throw Failure(.usage, "--bootstrap and --join exclude each other; give one of them") }
        if isBootstrap, members == nil {
            throw Failure(.usage, "--bootstrap needs --members, the same list on each initial member")
        }
        let (cluster, data) = (try values.required(node.cluster, "--cluster"), try values.required(node.data, "--data"))
        let files = try tls.files(values, cluster: cluster, peers: peers)
        var configuration = ServerConfiguration(
            id: id, cluster: cluster, listen: listen, data: data, certificate: files.certificate, key: files.key,
            ca: files.ca)
        configuration.advertise = advertise
        configuration.metrics = values.optional(monitoring.metrics, "--metrics")
        if let metrics = configuration.metrics { try MembersArgument.checkAddress(metrics, "--metrics", anyPort: true) }
        configuration.traces = values.optional(monitoring.trace, "--trace")
        configuration.audit = values.optional(monitoring.audit, "--audit")
        (configuration.identities, configuration.acceptsTLS12) = (files.identities?.path, files.acceptsTLS12)
        (configuration.crl, configuration.revocation) = (files.crl, files.revocation)
        configuration.peerListener = try peers.listener(values)
        configuration.members = members
        if isBootstrap { configuration.firstStart = .bootstrap }
        if isJoin { configuration.firstStart = .join }
        try setTimes(&configuration, values)
        configuration.zone = try values.zone(node.zone)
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
        configuration.backup = try backups.settings(values, isWitness: configuration.isWitness)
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
        try connections.set(&configuration.limits, values)
        return configuration
    }

    private static let withoutFlags = Result { try parse([]) }.mapError { Failure(.usage, message(for: $0)) }

    /// The configuration of a node that is started without flags.
    static func configuration(of variables: @escaping (String) -> String?) throws(Failure) -> ServerConfiguration {
        try withoutFlags.get().configuration(environment: variables)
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
        try ServeValues.check(
            electionTimeout: configuration.electionTimeout.lowerBound, heartbeat: configuration.heartbeatInterval)
    }
}
