internal import ArgumentParser
internal import RaftClient
internal import RaftEtcd
internal import RaftEtcdClient
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftServer
internal import RaftTransport

struct KeyImport: AsyncParsableCommand, TakesBytes {
    static let configuration = CommandConfiguration(
        commandName: "import",
        abstract: "Set keys from lines of standard input, or copy them from a running etcd.",
        discussion: """
            With -, existing keys get the new value; keys that are not in the input are kept. The lines are applied in \
            order, in batches. After a failure, import the same lines again: that is safe. A line with a lease needs \
            --keep-leases.

            With --etcd, all keys of an etcd cluster (3.4 or newer) are copied with their leases, and then its changes, \
            in their order, until you press Ctrl-C. Before the end all keys are compared once more:

              1. raft kv import --etcd https://a.example:2379 --dry-run
              2. raft kv import --etcd https://a.example:2379
              3. When every change is copied, stop the programs that write to etcd, and press Ctrl-C.
              4. When the command has ended, start the programs with the addresses of this cluster.

            If etcd comes back with older or other data, the command ends and removes nothing. If etcd checks \
            permissions, this cluster must too: see `raft auth enable`.

            Write nothing to the copied keys here before the command has ended: it would be overwritten. After an \
            interruption, run it again with --replace; only what differs is written. Revisions and versions of keys are \
            not copied, because they count the changes of a cluster.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "-, for standard input.") var source: String?
    @OptionGroup var etcd: EtcdOptions
    @Option(help: ArgumentHelp("Import only the keys that begin with this prefix.", valueName: "prefix"))
    var prefix: String?
    @Flag(help: "With -: set only keys that do not exist, so that newer values stay.") var ifAbsent = false
    @Flag(help: "With -: attach each key to the lease that its line names, or leave it out if that lease has ended.")
    var keepLeases = false
    @Flag(
        help: """
            Copy although the cluster has such keys. They are overwritten, or removed if etcd does not have them. \
            Also continues an interrupted import.
            """)
    var replace = false
    @Flag(
        help: """
            Copy nothing. Count the keys of etcd, and list those that the cluster would not accept. The exit code is 1 if \
            the import would be refused.
            """)
    var dryRun = false
    @Flag(
        help: """
            At the end, also copy the users and roles of etcd, without passwords. Needs the role root there, and the \
            context's admin certificate.
            """)
    var users = false
    @Flag(help: "End as soon as every change is copied, without Ctrl-C.") var untilCaughtUp = false
    @Flag(help: "Leave out keys and values that are too large, instead of ending with an error.")
    var skipOversized = false
    @Option(
        help: ArgumentHelp(
            "The largest value that the cluster accepts, if `raft serve` has this option.", valueName: "bytes"))
    var maxValueBytes = KeyValueLimits.defaultMaximumValueBytes
    @OptionGroup var forwarding: ForwardOption
    @OptionGroup var options: ClientOptions

    func validate() throws {
        if let source, source != "-" {
            throw ValidationError("\"\(source)\": write - instead, and pass the lines on standard input")
        }
        if source != nil, etcd.etcd != nil {
            throw ValidationError("- and --etcd exclude each other; give one of them")
        }
        if source == nil, etcd.etcd == nil {
            throw ValidationError("nothing to import; write - for lines of standard input, or name an etcd with --etcd")
        }
        let only = [
            ("--replace", replace), ("--dry-run", dryRun),
            ("--until-caught-up", untilCaughtUp), ("--skip-oversized", skipOversized), ("--users", users),
        ]
        if etcd.etcd == nil, let stray = etcd.strayOption ?? only.first(where: \.1)?.0 {
            throw ValidationError("\(stray) needs --etcd")
        }
        if source == nil, ifAbsent || keepLeases {
            throw ValidationError(
                "\(ifAbsent ? "--if-absent" : "--keep-leases") is for lines; leave it out with --etcd")
        }
        if !(1...ServerConfiguration.largestMaximumValueBytes).contains(maxValueBytes) {
            throw ValidationError(
                "--max-value-bytes \(maxValueBytes): must be 1 to \(ServerConfiguration.largestMaximumValueBytes)")
        }
    }

    func run() async throws {
        if etcd.etcd == nil { try await importLines() } else { try await importEtcd() }
    }

    // MARK: Lines

    private func importLines() async throws {
        let summary = try await options.withClient(
            .client, usesSessions: true, forwarding: forwarding, saysWaiting: false
        ) { client, _ in
            let range = KeyRange(prefix: prefix.map { ByteText.bytes(ofArgument: $0) } ?? [])
            var job = LineImport(client, range: range, ifAbsent: ifAbsent, keepsLeases: keepLeases)
            var number = 0
            var lines = LineReader()
            while true {
                let parsed: KeyLines.Line?
                do throws(Failure) {
                    guard let line = try lines.next() else { break }
                    number += 1
                    parsed = try KeyLines.parse(line, number: number)
                } catch {
                    try await job.flush()
                    throw error
                }
                if let parsed { try await job.add(parsed) }
            }
            try await job.flush()
            return job.summary
        }
        Console.error(summary, prefix: "")
    }

    // MARK: etcd

    private func importEtcd() async throws {
        let source = try etcd.client(timeout: options.timeout.duration)
        var settings = EtcdImport.Settings()
        settings.range = KeyRange(prefix: prefix.map { ByteText.bytes(ofArgument: $0) } ?? [])
        settings.replaces = replace
        settings.skipsOversized = skipOversized
        settings.endsWhenCaughtUp = untilCaughtUp
        settings.limits.maximumValueBytes = maxValueBytes
        settings.timeout = options.timeout.duration
        try await options.withClient(.client, usesSessions: true, forwarding: forwarding, saysWaiting: false) {
            [settings] client, context in
            var settings = settings
            settings.ownClusterID = EtcdHeader.clusterID(of: context.cluster)
            let job = EtcdImport(
                from: source, to: ClusterTarget(client: client), settings, clock: client.clock
            ) { Console.error($0) }
            let user = try context.tls(.client).context.principal.name
            let before = try await job.connected { try await job.permissions($0) }
            Console.error(before.text(copiesUsers: users))
            if users { try await importUsers(job, writes: false) }
            if dryRun {
                var survey = try await job.survey()
                survey.permissions = before
                try Console.out(options.output == .json ? survey.json.text + "\n" : survey.text)
                let isRefused = survey.presentCount > 0 && !replace || survey.problemCount > 0 && !skipOversized
                try before.check()
                // The output has said why.
                if isRefused { throw Failure(.refused, "") }
                return
            }
            let summary = try await Self.stoppable(job)
            Console.error(summary.text, prefix: "")
            if users { try await importUsers(job, writes: true) }
            if let step = before.lastStep(for: user) { Console.error(step) }
        }
    }

    /// Runs the import. The first signal asks for its end, and a second one exits at once.
    private static func stoppable(_ job: EtcdImport) async throws -> EtcdImport.Summary {
        let signals = Signals([.interrupt, .terminate])
        return try await withThrowingTaskGroup(of: EtcdImport.Summary?.self) { group in
            group.addTask { try await job.run() }
            group.addTask {
                for await _ in signals.events {
                    signals.leaveIfRepeated()
                    try job.stop()
                }
                return nil
            }
            defer { group.cancelAll() }
            while let summary = try await group.next() {
                if let summary { return summary }
            }
            throw CancellationError()
        }
    }

    /// Checks that the users and roles of etcd can be copied, and copies them if `writes` is set.
    func importUsers(_ job: EtcdImport, writes: Bool) async throws {
        let theirs = try await job.connected { connection in
            do throws(RPCStatus) { return try await connection.usersAndRoles(timeout: job.settings.timeout) } catch {
                guard error.code == .permissionDenied else { throw error }
                throw Failure(.notAuthorized, "etcd: \(error.message); --users needs a user of etcd with the role root")
            }
        }
        try await options.withClient(.admin, saysWaiting: false) { admin, _ in
            let plan = UserImport(from: theirs, to: try await admin.accessRules(), within: job.settings.range)
            guard plan.bystanders.isEmpty else {
                throw Failure(
                    .refused,
                    "the roles of etcd would change the rights of users that only this cluster has: \(plan.bystanders.joined(separator: ", ")); give them roles with other names, or leave out --users"
                )
            }
            guard replace || plan.conflicts.isEmpty else {
                throw Failure(
                    .refused,
                    "the cluster already has \(plan.conflicts.joined(separator: ", ")) with other rights; add --replace to give them those of etcd"
                )
            }
            for change in writes ? plan.changes : [] {
                do throws(RaftClientError) { try await admin.changeAccess(change) } catch {
                    throw Failure(
                        Failure(error).code,
                        "the keys are copied, but \"\(change)\" failed: \(error.message); \(EtcdImport.continuation)")
                }
            }
            for line in plan.lines(isDone: writes) { Console.error(line, prefix: "") }
        }
    }
}
