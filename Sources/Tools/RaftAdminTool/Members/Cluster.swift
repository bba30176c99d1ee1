struct Cluster: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Show and raise the version of the cluster.", subcommands: [ClusterVersionCommand.self])
}

struct ClusterVersionCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "version",
        abstract: "Show what the members may write, or raise it.",
        discussion: """
            Each version adds to what swift-raft may write. The leader raises it once every member can read the next one, unless \
            the nodes run with --hold-cluster-version. Once it is raised, the earlier release cannot be started on the data. On \
            hosts of many groups it applies to all groups, unless --group names one. The version of your program, or of the \
            server's commands, has its own command: `raft program version`.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "Raise the cluster to this version.") var version: UInt16?
    @OptionGroup var options: MemberChangeOptions

    func run() async throws {
        let view = try await options.client.withAdmin { client, context in
            do { return try await self.view(client, context) } catch let error as RaftClientError {
                // Only a host refuses so, and lists its groups.
                guard error.code == .refused, options.client.group == nil, options.ifEntry == nil,
                    let table = try? await GroupTable(client, context)
                else { throw error }
                return try await viewOfAllGroups(in: table, context)
            }
        }
        switch options.client.output {
        case .table: try Console.out(view.text)
        case .json: try Console.out(view.json.text + "\n")
        }
    }

    private func view(_ client: AdminClient, _ context: ClusterContext) async throws -> ClusterVersionView {
        if let version {
            try await client.change(
                .version(ClusterVersion(rawValue: version)), ifUnchangedSince: options.ifEntry?.id,
                timeout: options.client.timeout.duration)
            client.budget?.allowReport()
        }
        return ClusterVersionView(try await Status.gather(client, context))
    }

    private func viewOfAllGroups(in table: GroupTable, _ context: ClusterContext) async throws -> ClusterVersionView {
        var views: [ClusterVersionView] = []
        try await table.forEachGroup(context, timeout: options.client.timeout.duration) { client, context in
            views.append(try await view(client, context))
        }
        guard let lowest = ClusterVersionView(lowestOf: views) else {
            throw Failure(.absent, "the hosts have no group")
        }
        return lowest
    }
}

/// The version of a cluster, and what its members can read.
struct ClusterVersionView: Hashable {
    var version: UInt64
    var commandVersion: UInt64
    var members: [Member]
    /// The members that raise the versions only on request.
    var holders: [NodeID]
    /// For all groups of hosts, how many there are.
    private var groupCount: Int?

    struct Member: Hashable {
        var id: UInt64
        /// The newest version that the member can read; nil if it did not answer.
        var version: UInt64?
    }

    init(_ status: ClusterStatus) {
        let statuses = status.nodes.compactMap(\.status)
        holders = status.holders
        let newest = statuses.max { ($0.commit, $0.last) < ($1.commit, $1.last) }
        version = UInt64(newest?.policy.version.rawValue ?? 1)
        commandVersion = UInt64(newest?.policy.applicationVersion ?? 0)
        members = (newest?.members ?? []).map { member in
            let answer = statuses.first { $0.id == member.id }
            return Member(id: member.id.rawValue, version: answer.map { UInt64($0.supportedVersion.rawValue) })
        }
    }

    /// The lowest versions of several groups, and all their members.
    init?(lowestOf views: [ClusterVersionView]) {
        guard let first = views.first else { return nil }
        self = first
        for view in views {
            (version, commandVersion) = (min(version, view.version), min(commandVersion, view.commandVersion))
            members += view.members.filter { member in !members.contains { $0.id == member.id } }
        }
        members.sort { $0.id < $1.id }
        (holders, groupCount) = (Set(views.flatMap(\.holders)).sorted(), views.count)
    }

    var text: String {
        (groupCount.map { "the lowest versions of \($0) groups:\n" } ?? "")
            + "cluster version \(version)\n"
            + members.map { member in
                "node \(member.id) \(member.version.map { "can read version \($0)" } ?? "did not answer")\n"
            }.joined() + (ClusterStatus.note(ofHolders: holders).map { $0 + "\n" } ?? "")
    }

    var json: JSON {
        .object([
            .init("version", .number(version)), .init("commandVersion", .number(commandVersion)),
            .init(
                "members",
                .array(members.map { .object([.init("id", .number($0.id)), .init("version", .number($0.version))]) })),
            .init("heldBy", .array(holders.map { .number($0.rawValue) })),
        ])
    }
}
