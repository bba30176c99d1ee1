internal import ArgumentParser
internal import NIOCore
internal import NIOPosix
internal import Raft
internal import RaftClient
internal import RaftTransport

/// The options of every client command.
struct ClientOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "The cluster's context file, or a directory that contains it as context.json.",
            discussion: """
                Default: $RAFT_CONTEXT, else ./raft-dev/context.json, which `raft dev` writes, else \
                /etc/raft/context.json. `raft bundle create` writes such a file:
                \(ClusterContext.example)
                Paths are relative to the file. "client" is the certificate for commands that read and write keys; "admin" the one for status, member, leader, snapshot, auth and session. Add "identities" with the file of `raft serve --identities` if these or the nodes' certificates need its rules.
                """, valueName: "file"))
    var context: String?

    @Option(
        help: ArgumentHelp(
            "The total time to try: a number and ms, s, m, h or d, such as 500ms. Default: 5s.", valueName: "time"),
        transform: { try TimeArgument(parsing: $0) })
    var timeout = TimeArgument(.seconds(5))

    @Option(name: [.customShort("o"), .customLong("output")], help: "The output format: table or json.")
    var output = OutputFormat.table

    /// As long as a node waits for a handshake. A connection takes two round trips, so that serves nodes two seconds away.
    private static let connectTimeout = Duration.seconds(5)

    func loadContext() throws(Failure) -> ClusterContext {
        try ClusterContext.load(ClusterContext.path(context.map(ByteText.plain)))
    }

    /// Adds the hosts that those of the context file know, because a group may have moved there.
    private func contextWithAllHosts(_ role: Role) async throws -> ClusterContext {
        var context = try loadContext()
        let client = try Self.client(context, role, timeout: min(timeout.duration / 2, .seconds(2)))
        // If none answers, the command itself says why.
        let hosts = (try? await GroupTable(client, context, onlyHosts: true))?.hosts ?? []
        await client.close()
        context.endpoints += hosts.filter { $0.result.failure == nil && !context.endpoints.contains($0.endpoint) }.map(
            \.endpoint)
        return context
    }

    /// Runs `body` with a client, and closes the client afterwards. Prints a notice on standard error after one second.
    ///
    /// - Parameters:
    ///   - forwarding: the `--forward` option of a command without ``WriteOptions``.
    ///   - saysWaiting: false prints no notice, for commands that wait by design or report their own progress.
    ///     They have the timeout for each call, and so do reads of keys, which may have many pages. Others have it once.
    ///   - awaited: what the notice names; nil for the endpoints.
    func withClient<Result>(
        _ role: Role, writing write: WriteOptions? = nil, usesSessions: Bool = false,
        forwarding: ForwardOption? = nil, saysWaiting: Bool = true, awaited: String? = nil, inGroup: String? = nil,
        _ body: (KeyValueClient, ClusterContext) async throws -> Result
    ) async throws -> Result {
        let begun = ContinuousClock.now
        let context = inGroup == nil ? try loadContext() : try await contextWithAllHosts(role)
        let spent = inGroup == nil ? .zero : min(begun.duration(to: .now), timeout.duration / 2)
        let budget = saysWaiting && (role == .admin || write != nil) ? TimeBudget(timeout.duration - spent) : nil
        let trace = write?.trace == true ? CommandTrace() : nil
        let client = try Self.client(
            context, role, timeout: timeout.duration, usesSessions: write?.session ?? usesSessions,
            forwardsWrites: write?.forwarding.forward ?? forwarding?.forward ?? false, tracer: trace?.recorder,
            connectTimeout: Self.connectTimeout, inGroup: inGroup, budget: budget)
        let notice = Task { [timeout] in
            try await Task.sleep(for: .seconds(1))
            guard saysWaiting else { return }
            let awaited = awaited ?? context.endpoints.joined(separator: ", ")
            Console.error("waiting for \(awaited), at most \(timeout.duration.formatted)")
        }
        defer { notice.cancel() }
        do {
            let result = try await body(client, context)
            if let copies = write?.copies {
                do throws(RaftClientError) {
                    try await client.untilDurable(inZones: copies)
                } catch {
                    let reason =
                        error.code == .unavailable
                        ? " after \(timeout.duration.formatted); `raft member list` shows each member's zone and lag"
                        : ": \(error.message)"
                    throw Failure(
                        .unknown, "the write is committed, but not known to be on disk in \(copies) zones\(reason)")
                }
            }
            notice.cancel()
            budget?.allowReport()
            await trace?.report(client, context.endpoints)
            await client.close()
            return result
        } catch let error as RaftClientError {
            notice.cancel()
            budget?.allowReport()
            await trace?.report(client, context.endpoints)
            throw Failure(error)
        }
    }

    /// Creates a client with the context's certificate for `role`.
    static func client(
        _ context: ClusterContext, _ role: Role, timeout: Duration, usesSessions: Bool = false,
        spreadsReads: Bool = false, forwardsWrites: Bool = false, tracer: (any CallTracer)? = nil,
        connectTimeout: Duration? = nil, inGroup: String? = nil, budget: TimeBudget? = nil,
        on group: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton
    ) throws(Failure) -> KeyValueClient {
        let tls = try context.tls(role).context
        var options = KeyValueClient.Options()
        options.timeout = timeout
        options.usesSessions = usesSessions
        options.forwardsWrites = forwardsWrites
        options.spreadsReads = spreadsReads
        options.budget = budget
        options.tracer = tracer
        options.reloadsCertificates = true
        if let connectTimeout { options.connectTimeout = connectTimeout }
        return KeyValueClient(
            CallRouter(endpoints: context.endpoints, inGroup: inGroup, tls: tls, group: group, options: options))
    }
}

/// The options of commands that change keys or leases.
struct WriteOptions: ParsableArguments {
    @Flag(
        help: """
            Write in a session: if the reply is lost, the write is sent again until --timeout, and the cluster applies it \
            only once. Costs one more round trip.
            """)
    var session = false
    @Option(
        help: ArgumentHelp(
            "Return only when the write is on disk in this many zones (`raft member zone`), so that it survives the loss of one. If that takes longer than --timeout, the exit code is 5, and the write stays committed.",
            valueName: "zones"))
    var copies: Int?
    @Flag(
        help: """
            Print what each node did for the write, and how long it took, on standard error. Asks every node in the context \
            file.
            """)
    var trace = false

    func validate() throws {
        if let copies, !(1...255).contains(copies) {
            throw ValidationError("--copies \(copies): must be 1 to 255 zones")
        }
    }

    @OptionGroup var forwarding: ForwardOption
}

/// The option of every command that writes, including those without a choice of sessions.
///
/// Without it, a node forwards writes too, but only while the client is not connected to the leader.
struct ForwardOption: ParsableArguments {
    @Flag(
        help: """
            Always let the nearest node forward the write to the leader. Otherwise it does so only until the client is \
            connected to the leader itself.
            """)
    var forward = false
}
