struct GroupBackup: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup", abstract: "Back up all groups now, into the backup folder of one host.",
        discussion: """
            The file is like a regular backup, counts as one, and holds everything acknowledged before the command. It waits \
            for 10 minutes, or for a longer --timeout; the backup goes on after that.

            \(Failure.exitCodeHelp)
            """)

    @Option(
        help: ArgumentHelp("The host that makes it. Default: the first one that can.", valueName: "id"),
        transform: { try NodeArgument(parsing: $0) })
    var on: NodeArgument?
    @OptionGroup var options: ClientOptions

    func run() async throws {
        let text = try await options.withAdmin(saysWaiting: false) { client, context in
            let (endpoint, host) = try Self.maker(
                on?.id, in: try await GroupTable(client, context, onlyHosts: on != nil))
            let path = try await client.backUp(at: endpoint, timeout: max(options.timeout.duration, .seconds(600)))
            return "host \(host) has written and verified \(MemberText.escaped(path))"
        }
        try Group.say(text, options)
    }

    static func maker(_ wanted: NodeID?, in table: GroupTable) throws(Failure) -> (endpoint: String, host: NodeID) {
        if wanted == nil, let row = table.rows.first(where: \.hasNamesake) {
            throw Failure(
                .refused,
                "the hosts have two groups \(row.replica.group), so the backup could be of the wrong one; see `raft group list`, and choose a host with --on"
            )
        }
        let hosts = table.hosts.compactMap { endpoint, result in (try? result.get()).map { (endpoint, $0) } }
        let able = hosts.filter { $1.host == wanted ?? $1.host && $1.backups != nil }
        guard
            let (endpoint, list) = able.first(where: { $1.problem == nil && $1.backups?.problem == nil }) ?? able.first
        else {
            let who = wanted.map { "host \($0) does not answer, or has no" } ?? "no host that answers has a"
            throw Failure(.refused, "\(who) folder for backups; start it with --backup")
        }
        return (endpoint, list.host)
    }
}
