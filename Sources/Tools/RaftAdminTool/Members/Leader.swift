struct Leader: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Show the leader, transfer leadership, and set which members should lead.",
        subcommands: [LeaderShow.self, LeaderTransfer.self, LeaderPrefer.self, LeaderZone.self])
}

struct LeaderShow: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "show",
        abstract: "Show the leader, and which members should lead.",
        discussion: """
            Also works without a leader, if at least one node answers.

            \(Failure.exitCodeHelp)
            """)

    @OptionGroup var options: AdminOptions

    func run() async throws {
        let view = try await options.withAdmin { client, context in
            LeaderView(try await Status.gather(client, context))
        }
        try Leader.print(view, options.output)
    }
}

struct LeaderTransfer: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "transfer",
        abstract: "Transfer leadership to another voter.",
        discussion: """
            The leader waits until the other voter has caught up, then asks it to start an election. Writes are refused \
            meanwhile, for at most one election timeout. The command returns once the other node leads, and does nothing if \
            it already does. If the transfer fails, the old leader continues and reports the reason. A preferred member \
            gets leadership back after a while: see `raft leader prefer`.

            \(Failure.exitCodeHelp)
            """)

    @Argument(
        help: ArgumentHelp(
            "The voter's id. Default: the most suitable voter, preferred members first.", valueName: "id"),
        transform: { try NodeArgument(parsing: $0) })
    var node: NodeArgument?

    @OptionGroup var options: AdminOptions

    func run() async throws {
        let view = try await options.withAdmin { client, context in
            let before = LeaderView(try await Status.gather(client, context, timeout: options.timeout.duration / 3))
            if let node, before.leader == node.id.rawValue { return before }
            let watch = Task { await Self.watch(client, context) }
            defer { watch.cancel() }
            do {
                try await client.transferLeadership(to: node?.id, timeout: options.timeout.duration)
            } catch {
                // The transfer may have succeeded all the same: another request did it, or the answer was lost.
                client.budget?.allowReport()
                guard let node, let status = try? await Status.gatherOnce(client, context),
                    case let view = LeaderView(status), view.leader == node.id.rawValue
                else { throw error }
                return view
            }
            return try await Self.successor(of: before, client, context, options.timeout.duration)
        }
        try Leader.print(view, options.output, orExitWith: .unwritten)
        if let node, view.leader != node.id.rawValue {
            throw Failure(
                .unknown, "leadership was transferred, but \(view.headline); check again with `raft leader show`")
        }
    }

    /// Reports the progress of the transfer on standard error.
    private static func watch(_ client: some ClusterAdministration, _ context: ClusterContext) async {
        var told: String?
        while !Task.isCancelled {
            if let status = try? await Status.gather(client, context), let line = LeaderView(status).progress,
                line != told, !Task.isCancelled
            {
                told = line
                Console.error(line)
            }
            try? await Task.sleep(for: .milliseconds(100))
        }
    }

    /// Waits for a leader of a later term, and briefly for its first report. After the timeout, returns the last known
    /// status.
    private static func successor(
        of before: LeaderView, _ client: some ClusterAdministration, _ context: ClusterContext, _ timeout: Duration
    ) async throws -> LeaderView {
        let clock = ContinuousClock()
        var end = clock.now + (client.budget?.remaining ?? timeout)
        client.budget?.allowReport()
        var view = before
        while true {
            if let status = try? await Status.gather(client, context, timeout: max(timeout / 3, .seconds(1))) {
                view = LeaderView(status)
            }
            if view.leader != nil, view.term > before.term {
                if view.members.hasLeaderReport { return view }
                end = min(end, clock.now + MemberView.reportTimeout)
            }
            guard clock.now < end else { return view }
            try await Task.sleep(for: .milliseconds(50))
        }
    }
}

struct LeaderPrefer: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "prefer",
        abstract: "Set whether a member is preferred as leader, or must never lead.",
        discussion: """
            The preference is part of the membership configuration, so every leader follows it. Leadership moves to a \
            preferred voter once that voter has caught up and is steady, at most once per `raft serve \
            --preference-interval`, and never from one preferred voter to another. A member with "never" still votes; if it \
            alone has the newest log, it leads until another voter has caught up. Every node must run a version that \
            supports preferences.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The member's id.", transform: { try NodeArgument(parsing: $0) }) var node: NodeArgument
    @Argument(help: "preferred, ordinary or never.") var preference = PreferenceArgument(.preferred)
    @OptionGroup var options: MemberChangeOptions

    func run() async throws {
        let view = try await options.client.withAdmin { client, context in
            try await client.changeMembership(
                .prefer(node.id, preference.value), ifUnchangedSince: options.ifEntry?.id,
                timeout: options.client.timeout.duration)
            // The change is committed. It has succeeded even if no node answers this request.
            client.budget?.allowReport()
            return (try? await Status.gatherOnce(client, context)).map(LeaderView.init)
        }
        if let view { try Leader.print(view, options.client.output, orExitWith: .unwritten) }
    }
}

struct LeaderZone: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "zone",
        abstract: "Set the zone in which the cluster should be led.",
        discussion: """
            Leadership moves to a voter in this zone once one there has caught up and is steady, as if each of them were \
            preferred (`raft leader prefer`). Members with "never" stay excluded.

            \(Failure.exitCodeHelp)
            """)

    @Argument(
        help: "The name of a zone (`raft member zone`). Without it, any zone will do.",
        transform: { try ZoneArgument.parse($0) })
    var zone: String?
    @OptionGroup var options: MemberChangeOptions

    func run() async throws {
        let view = try await options.client.withAdmin { client, context in
            try await client.change(
                .preferredZone(zone), ifUnchangedSince: options.ifEntry?.id, timeout: options.client.timeout.duration)
            client.budget?.allowReport()
            return (try? await Status.gatherOnce(client, context)).map(LeaderView.init)
        }
        if let view { try Leader.print(view, options.client.output, orExitWith: .unwritten) }
    }
}

/// A leadership preference on the command line.
struct PreferenceArgument: Hashable, ExpressibleByArgument {
    let value: LeadershipPreference
    init(_ value: LeadershipPreference) { self.value = value }
    init?(argument: String) {
        guard let found = LeadershipPreference.allCases.first(where: { $0.word == argument }) else { return nil }
        value = found
    }
    var defaultValueDescription: String { value.word }
    static var allValueStrings: [String] { ["preferred", "ordinary", "never"] }
}

extension Leader {
    static func print(
        _ view: LeaderView, _ output: OutputFormat, orExitWith code: Failure.Code = .refused
    ) throws(Failure) {
        switch output {
        case .table:
            try Console.out(view.headline + "\n" + view.table.text(color: Console.usesColor), orExitWith: code)
            for note in view.notes { try Console.out(note + "\n", orExitWith: code) }
        case .json: try Console.out(view.json.text + "\n", orExitWith: code)
        }
    }
}
