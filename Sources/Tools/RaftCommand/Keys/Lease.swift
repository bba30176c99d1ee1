internal import ArgumentParser
internal import RaftClient
internal import RaftKeyValueModel
internal import RaftTransport

struct Lease: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Manage leases, which remove their keys when they expire.",
        discussion: """
            A lease expires after its time unless it is kept alive, which restarts its time. When a lease ends, all keys \
            that were put with it (`raft put --lease`) are removed atomically. The leader measures the time, and a new \
            leader starts from the beginning, so a lease may last longer than its time, but never less.

            Ids are decimal numbers. Write 0x before one that etcdctl printed, because those are hexadecimal.
            """,
        subcommands: [
            LeaseGrant.self, LeaseKeepAlive.self, LeaseRevoke.self, LeaseListing.self, LeaseShow.self,
        ])
}

struct LeaseGrant: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "grant", abstract: "Create a lease, and print its id.", discussion: Failure.exitCodeHelp)

    @Argument(
        help: ArgumentHelp(
            "The time after which the lease expires unless it is kept alive, such as 30s or 7d.", valueName: "time"),
        transform: { try TimeArgument(parsing: $0) })
    var time: TimeArgument
    @Option(
        help: ArgumentHelp(
            "The id of the lease. Default: the cluster chooses it. Every member must know this option.", valueName: "id"
        ), transform: LeaseIDArgument.id)
    var id: UInt64?
    @OptionGroup var write: WriteOptions
    @OptionGroup var options: ClientOptions

    func run() async throws {
        let lease = try await options.withClient(.client, writing: write) { client, _ in
            guard let id else { return try await client.grantLease(for: time.duration) }
            try await client.grantLease(id, for: time.duration)
            return id
        }
        switch options.output {
        case .table: try Console.out("\(lease)\n", orExitWith: .unwritten)
        case .json:
            try Console.out(JSON.object([.init("lease", .number(lease))]).text + "\n", orExitWith: .unwritten)
        }
    }
}

struct LeaseKeepAlive: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "keep-alive",
        abstract: "Keep a lease alive until this program is stopped.",
        discussion: """
            Renews the lease three times within its time. After an error it tries again until that time is over. \
            The exit code is 3 if the lease has ended. A node that is not the \
            leader always forwards the request, even without --forward.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The id of the lease.", transform: LeaseIDArgument.id) var lease: UInt64
    @Flag(help: "Renew the lease once, and exit.") var once = false
    @OptionGroup var forwarding: ForwardOption
    @OptionGroup var options: ClientOptions

    func run() async throws {
        try await options.withClient(.client, forwarding: forwarding, saysWaiting: false) { client, _ in
            // Until when the lease lasts at least. An error is not final before that.
            var end: ContinuousClock.Instant?
            while true {
                let sent = ContinuousClock.now
                do throws(RaftClientError) {
                    guard let time = try await client.keepLeaseAlive(lease) else { break }
                    end = sent + time
                } catch {
                    guard let end, ContinuousClock.now < end else { throw error }
                    Console.error("\(error.message); trying again")
                    try await Task.sleep(for: .milliseconds(500))
                    continue
                }
                let time = (end ?? sent) - sent
                if once { return try Console.out("\(time.formatted)\n", orExitWith: .unwritten) }
                try await Task.sleep(for: time / 3)
            }
            throw Failure(.absent, "there is no lease \(lease)")
        }
    }
}

struct LeaseRevoke: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "revoke", abstract: "End a lease immediately, and remove its keys.",
        discussion: Failure.exitCodeHelp)

    @Argument(help: "The id of the lease.", transform: LeaseIDArgument.id) var lease: UInt64
    @OptionGroup var write: WriteOptions
    @OptionGroup var options: ClientOptions

    func run() async throws {
        let count = try await options.withClient(.client, writing: write) { client, _ in
            try await client.revokeLease(lease)
        }
        guard let count else { throw Failure(.absent, "there is no lease \(lease)") }
        switch options.output {
        case .table: try Console.out("\(count) removed\n", orExitWith: .unwritten)
        case .json:
            try Console.out(JSON.object([.init("deleted", .number(count))]).text + "\n", orExitWith: .unwritten)
        }
    }
}

struct LeaseListing: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List all leases.", discussion: Failure.exitCodeHelp)

    @OptionGroup var options: ClientOptions

    func run() async throws {
        let leases = try await options.withClient(.client) { client, _ in try await client.leases() }
        switch options.output {
        case .table: try Console.out(Self.table(leases).text(color: Console.usesColor))
        case .json: try Console.out(Self.json(leases).text + "\n")
        }
    }

    static func table(_ leases: [LeaseSummary]) -> Table {
        var table = Table(["LEASE", "TIME", "KEYS"])
        for lease in leases {
            let time = Duration.milliseconds(Int64(clamping: lease.milliseconds)).formatted
            table.add([.init("\(lease.id)"), .init(time), .init("\(lease.keyCount)")])
        }
        return table
    }

    static func json(_ leases: [LeaseSummary]) -> JSON {
        .array(
            leases.map {
                .object([
                    .init("lease", .number($0.id)), .init("milliseconds", .number($0.milliseconds)),
                    .init("keys", .number($0.keyCount)),
                ])
            })
    }
}

struct LeaseShow: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "show", abstract: "Print how long a lease lasts, and its keys.",
        discussion: """
            The exit code is 3 if the lease does not exist.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The id of the lease.", transform: LeaseIDArgument.id) var lease: UInt64
    @OptionGroup var options: ClientOptions

    func run() async throws {
        let status = try await options.withClient(.client) { client, _ in
            try await client.leaseStatus(lease, includesKeys: true)
        }
        guard let status else { throw Failure(.absent, "there is no lease \(lease)") }
        switch options.output {
        case .table: try Console.out(Self.text(status))
        case .json: try Console.out(Self.json(status).text + "\n")
        }
    }

    static func text(_ status: LeaseStatus) -> String {
        func time(_ milliseconds: UInt64) -> String { Duration.milliseconds(Int64(clamping: milliseconds)).formatted }
        return "\(time(status.leftMilliseconds)) of \(time(status.milliseconds)) left\n"
            + status.keys.map { ByteText.shown($0) + "\n" }.joined()
    }

    static func json(_ status: LeaseStatus) -> JSON {
        .object([
            .init("lease", .number(status.id)), .init("milliseconds", .number(status.milliseconds)),
            .init("leftMilliseconds", .number(status.leftMilliseconds)),
            .init("keys", .array(status.keys.map { .object([JSON.bytes("key", $0)]) })),
        ])
    }
}
