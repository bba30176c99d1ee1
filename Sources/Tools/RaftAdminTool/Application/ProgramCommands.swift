struct ProgramCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "program", abstract: "Show and raise the version of your program.",
        subcommands: [ProgramVersionCommand.self])
}

struct ProgramVersionCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "version",
        abstract: "Show the version that each member runs and the one in use, or raise that.",
        discussion: """
            The version is your service's `version`, or your `applicationVersion`; for the key-value server, that of its \
            commands. Raising it runs your migrations, and earlier \
            releases then no longer start. Nothing is changed unless every member answers and runs that version. The command \
            succeeds only if the version is in use afterwards: on hosts in all groups, unless --group names one. You can repeat it.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "Raise the program to this version.") var version: UInt32?
    @OptionGroup var options: AdminOptions

    func run() async throws {
        var versions = try await survey()
        guard let version else { return try show(versions) }
        if let refusal = versions.refusal(ofRaisingTo: version) {
            try show(versions)
            throw refusal
        }
        if !versions.hasReached(version) {
            try await forEachCluster { client, _ in
                try await client.change(.programVersion(version), timeout: options.timeout.duration)
            }
            versions = try await survey()
        }
        try show(versions)
        guard versions.hasReached(version) else {
            throw Failure(
                .unknown,
                "version \(version) is not in use everywhere, because a leader has not heard from all members; try again. A host that is gone for good needs `raft group forget-host`"
            )
        }
    }

    private func show(_ versions: ProgramVersions) throws {
        try Console.out(options.output == .json ? versions.json.text + "\n" : versions.text)
    }

    private func survey() async throws -> ProgramVersions {
        var versions = ProgramVersions()
        try await forEachCluster { client, context in versions.add(try await Status.gather(client, context)) }
        return versions
    }

    /// Calls `body` for the cluster of nodes, for the group of --group, or for every group of the hosts.
    private func forEachCluster(_ body: (AdminClient, ClusterContext) async throws -> Void) async throws {
        try await options.withAdmin { client, context in
            do { try await body(client, context) } catch let error as RaftClientError {
                // Only a host refuses so, and lists its groups.
                guard error.code == .refused, options.group == nil, let table = try? await GroupTable(client, context)
                else { throw error }
                guard !table.rows.isEmpty else { throw Failure(.absent, "the hosts have no group") }
                if version != nil, let doubt = table.doubtAboutGroups(besides: []) {
                    throw Failure(.unavailable, "\(doubt), so not all groups are known; try again when all hosts run")
                }
                try await table.forEachGroup(context, timeout: options.timeout.duration, body)
            }
        }
    }
}
