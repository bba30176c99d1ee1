package import NIOCore
internal import NIOPosix

/// The options of every client command.
package struct ClientOptions: ParsableArguments {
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
    package var timeout = TimeArgument(.seconds(5))

    @Option(name: [.customShort("o"), .customLong("output")], help: "The output format: table or json.")
    package var output = OutputFormat.table

    /// As long as a node waits for a handshake. A connection takes two round trips, so that serves nodes two seconds away.
    private static let connectTimeout = Duration.seconds(5)

    package init() {}

    package func loadContext() throws(Failure) -> ClusterContext {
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
    ///   - saysWaiting: false prints no notice, for commands that wait by design or report their own progress.
    ///     They have the timeout for each call, and so do reads of keys, which may have many pages. Others have it once.
    ///   - awaited: what the notice names; nil for the cluster. It names no address, because most may have answered.
    ///   - admitsRevoked: whether to connect to revoked members too, in order to give them their list.
    ///   - report: runs after `body`, also if that has failed, with some extra time.
    package func withAdmin<Result>(
        as role: Role = .admin, _ options: RaftClientOptions = .init(), isWrite: Bool = false, saysWaiting: Bool = true,
        awaited: String? = nil, inGroup: String? = nil, admitsRevoked: Bool = false,
        report: ((AdminClient, ClusterContext) async -> Void)? = nil,
        _ body: (AdminClient, ClusterContext) async throws -> Result
    ) async throws -> Result {
        let begun = ContinuousClock.now
        let context = inGroup == nil ? try loadContext() : try await contextWithAllHosts(role)
        let spent = inGroup == nil ? .zero : min(begun.duration(to: .now), timeout.duration / 2)
        let budget = saysWaiting && (role == .admin || isWrite) ? TimeBudget(timeout.duration - spent) : nil
        var options = options
        (options.budget, options.connectTimeout) = (budget, Self.connectTimeout)
        let client = try Self.client(
            context, role, timeout: timeout.duration, options, inGroup: inGroup, admitsRevoked: admitsRevoked)
        let notice = Task { [timeout] in
            try await Task.sleep(for: .seconds(1))
            guard saysWaiting else { return }
            let awaited = awaited ?? "cluster \(context.cluster)"
            Console.error("waiting for \(awaited), at most \(timeout.duration.formatted)")
        }
        defer { notice.cancel() }
        do {
            let result = try await body(client, context)
            notice.cancel()
            budget?.allowReport()
            await report?(client, context)
            await client.close()
            return result
        } catch let error as RaftClientError {
            notice.cancel()
            budget?.allowReport()
            await report?(client, context)
            throw Failure(error)
        }
    }

    /// Creates a client with the context's certificate for `role`.
    package static func client(
        _ context: ClusterContext, _ role: Role, timeout: Duration, _ options: RaftClientOptions = .init(),
        inGroup: String? = nil, admitsRevoked: Bool = false,
        on group: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton
    ) throws(Failure) -> AdminClient {
        var options = options
        options.timeout = timeout
        let tls = try context.tls(role, admitsRevoked: admitsRevoked).context
        return AdminClient(
            CallRouter(endpoints: context.endpoints, inGroup: inGroup, tls: tls, group: group, options: options))
    }
}
