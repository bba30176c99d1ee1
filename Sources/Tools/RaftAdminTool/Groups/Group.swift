struct Group: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "List, create, move and delete the Raft groups on hosts (Multi-Raft).",
        discussion: """
            For services of actors, and programs that use withRaftHost. If a change ends with exit code 5, the same command \
            completes it. For one group, `raft status`, `top`, `member`, `leader` and `snapshot` take --group.
            """,
        subcommands: [
            GroupListCommand.self, GroupCreate.self, GroupMove.self, GroupDelete.self, GroupDrain.self,
            GroupRecover.self, ReplaceHost.self, ForgetHost.self, GroupBackup.self,
        ])

    /// Makes a change, and says so.
    ///
    /// - Parameter host: the host to ask; nil for any.
    static func make(_ change: GroupChange, at host: NodeID? = nil, _ options: ClientOptions, _ done: String)
        async throws
    {
        try await options.withAdmin(awaited: "the hosts") { client, context in
            let deadline = ContinuousClock.now + options.timeout.duration
            let endpoint = try await client.retrying { try await GroupTable.find(host, client, context) }
            do throws(RaftClientError) {
                try await client.change(change, at: endpoint, timeout: deadline - .now)
            } catch {
                guard error.code == .unavailable else {
                    guard error.reason == .node(.unknownNode), await lacksGroup(change, client, context) else {
                        throw error
                    }
                    throw Failure(.absent, error.message)
                }
                // A host that runs out of time gives this advice itself.
                let advice = error.reason == .node(.deadlineExceeded) ? "" : "; repeat the command"
                throw Failure(.unknown, error.message + advice)
            }
        }
        try say(done, options)
    }

    /// Hosts give the same reason for a missing group and for a missing replica.
    private static func lacksGroup(
        _ change: GroupChange, _ client: some ClusterAdministration, _ context: ClusterContext
    ) async
        -> Bool
    {
        switch change {
        case .delete: true
        case .move(let name, _, _):
            (try? await GroupTable(client, context))?.rows.contains { $0.replica.group == name } == false
        case .create, .drain, .discard, .forget, .retire, .recover: false
        }
    }

    static func say(_ done: String, _ options: ClientOptions) throws {
        let text = options.output == .table ? done : JSON.object([.init("result", .string(done))]).text
        try Console.out(text + "\n", orExitWith: .unwritten)
    }
}

struct GroupListCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the hosts and the groups, those in trouble first.",
        discussion: Failure.exitCodeHelp)

    @Option(
        help: ArgumentHelp(
            "The most groups to print; 0 for all. Default: 50 in a table, and all as JSON.", valueName: "n"))
    var limit: UInt32?

    @OptionGroup var options: ClientOptions

    func run() async throws {
        let table = try await options.withAdmin { client, context in
            client.warnOfExpiry()
            return try await GroupTable(client, context, allowsConflict: true)
        }
        let count = limit.map { Int($0) } ?? (options.output == .table ? GroupTable.usualLimit : 0)
        switch options.output {
        case .table: try Console.out(table.text(limit: count == 0 ? .max : count, color: Console.usesColor))
        case .json: try Console.out(JSON.object(table.fields(limit: count == 0 ? .max : count)).text + "\n")
        }
    }
}

struct GroupCreate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Create a group, unless it exists.", discussion: Failure.exitCodeHelp)

    @Argument(help: "The group's name.") var name: String
    @Option(
        help: ArgumentHelp("The hosts of its replicas, such as 1,2,3.", valueName: "ids"),
        transform: {
            try HostList(
                ids: $0.split(separator: ",").map { try NodeArgument(parsing: String($0.filter { $0 != " " })).id })
        })
    var on: HostList
    @OptionGroup var options: ClientOptions

    struct HostList { let ids: [NodeID] }

    func run() async throws { try await Group.make(.create(name, on: on.ids), options, "group \(name) has a leader") }
}

struct GroupMove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "move", abstract: "Move a replica to another host.",
        discussion: """
            The old host need not run. With the same host twice, that host gets a replica if it has none, such as after the \
            loss of its disk, or a new one if its replica has stopped. An interrupted move goes on by \
            itself. To give it up, remove its learner with `raft member remove ID --group NAME`. Hosts of actors complete only \
            moves that improve the placement, and undo others.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The group's name.") var name: String
    @Option(
        help: ArgumentHelp("The host that has the replica.", valueName: "id"),
        transform: { try NodeArgument(parsing: $0) })
    var from: NodeArgument
    @Option(help: ArgumentHelp("The host that gets it.", valueName: "id"), transform: { try NodeArgument(parsing: $0) })
    var to: NodeArgument
    @OptionGroup var options: ClientOptions

    func run() async throws {
        try await Group.make(
            .move(name, from: from.id, to: to.id), options, "host \(to.id) is a voter of group \(name)")
    }
}

struct GroupDelete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete", abstract: "Delete a group and its data. Its name can never be used again.",
        discussion: Failure.exitCodeHelp)

    @Argument(help: "The group's name.") var name: String
    @Flag(help: "Delete it without a leader, if it has lost its majority.") var force = false
    @Option(
        help: ArgumentHelp(
            "Only set the replica on this host aside: one that has stopped, or is of a second group with this name.",
            valueName: "id"),
        transform: { try NodeArgument(parsing: $0) })
    var on: NodeArgument?
    @OptionGroup var options: ClientOptions

    func run() async throws {
        if let on {
            return try await Group.make(
                .discard(name), at: on.id, options, "host \(on.id) has no replica of group \(name)")
        }
        try await Group.make(.delete(name, force: force), options, "group \(name) is deleted")
        guard force else { return }
        Console.error("a host that is down keeps its replica until it reaches one that has deleted the group")
    }
}

struct GroupDrain: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "drain", abstract: "Make a host hand all its leaderships to others, until its next start.",
        discussion: Failure.exitCodeHelp)

    @Argument(help: "The host's id.", transform: { try NodeArgument(parsing: $0) }) var host: NodeArgument
    @Flag(help: "Let the host lead again. It also ends its retirement.") var end = false
    @OptionGroup var options: ClientOptions

    func run() async throws {
        try await Group.make(
            .drain(!end), at: host.id, options,
            "host \(host.id) \(end ? "may lead again" : "is drained, and keeps only groups without another voter")")
    }
}

struct ForgetHost: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Make all hosts that answer forget one that is gone for good.",
        discussion: """
            They no longer call it, nor count it for the majority that a new group needs. It is refused while that host runs, or \
            is a member of a group.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The host's id.", transform: { try NodeArgument(parsing: $0) }) var host: NodeArgument
    @OptionGroup var options: ClientOptions

    func run() async throws {
        let ids = try await options.withAdmin(awaited: "the hosts") { client, context in
            let table = try await GroupTable(client, context)
            if let name = table.rows.map(\.replica).first(where: { ($0.voters + $0.learners).contains(host.id) })?.group
            {
                throw Failure(
                    .refused,
                    "host \(host.id) is a member of group \(name); run `raft group replace-host \(host.id)` first")
            }
            for (endpoint, result) in table.hosts where result.failure == nil {
                try await client.change(.forget(host.id), at: endpoint, timeout: options.timeout.duration)
            }
            return table.lists.map(\.host)
        }
        try Group.say("the hosts \(ids) have forgotten host \(host.id)", options)
    }
}

struct GroupRecover: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "recover",
        abstract: "Continue a group that has lost its majority for good, from one host's replica.",
        discussion: """
            That host becomes the only voter. Acknowledged writes that only the lost hosts had are gone, and every entry of this \
            replica counts as committed. Never use it for hosts that are merely cut off. It is refused if the group has a leader, a \
            majority answers, or another host that answers holds more, or as much with a lower id.

            With --lost, it recovers every group that has no majority without those hosts, each from its best replica. All other \
            hosts must answer. Progress goes to standard error. After a failure, repeat the command.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The group's name.") var name: String?
    @Option(
        help: ArgumentHelp("The host that has survived.", valueName: "id"), transform: { try NodeArgument(parsing: $0) }
    )
    var on: NodeArgument?
    @Option(
        help: ArgumentHelp("In place of a name and --on: all hosts that are lost, such as 2,3.", valueName: "ids"),
        transform: { try HostsArgument(parsing: $0) })
    var lost: HostsArgument?
    @Flag(
        help:
            "Recover although this replica is damaged or outvoted, or such a replica has a newer log. Their intact records are set aside."
    )
    var acceptLoss = false
    @OptionGroup var options: ClientOptions

    func validate() throws {
        let isForOne = name != nil && on != nil && lost == nil
        let isForAll = name == nil && on == nil && lost != nil
        guard isForOne || isForAll else { throw ValidationError("give a group's name and --on, or only --lost") }
    }

    func run() async throws {
        if let lost {
            return try await ServiceRecovery(lost: lost.ids, acceptsLoss: acceptLoss, options: options).run()
        }
        guard let name, let on else { return }
        let table = await look()
        if let leader = table?.leader(of: name, cutOffFrom: on.id) {
            throw Failure(
                .refused,
                "recovery refused: host \(leader) leads group \(name), and host \(on.id) is merely cut off from it; repair the network"
            )
        }
        try await Group.make(
            .recover(name, acceptsLoss: acceptLoss), at: on.id, options,
            "host \(on.id) is the only voter of group \(name); add each other one with `raft group move \(name) --from ID --to ID`"
        )
    }

    /// Asks only briefly, because lost hosts never answer.
    private func look() async -> GroupTable? {
        var brief = options
        brief.timeout = TimeArgument(min(options.timeout.duration / 2, .seconds(3)))
        return try? await brief.withAdmin { try await StopCheck.groups($0, $1) }
    }
}
