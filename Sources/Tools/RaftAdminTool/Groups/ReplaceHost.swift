struct ReplaceHost: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Move every group off a host: to the best hosts, or to a given one.",
        discussion: """
            The old host need not run. Without a new host it is retired: it gets no replicas again, and the others forget it \
            once it has stopped. With the same host twice, it gets back the replicas that it has lost or that have \
            stopped. Progress goes to standard error. --timeout applies to each move. After an interruption or an error, the \
            same command continues.

            \(Failure.exitCodeHelp)
            """)

    @Argument(
        help: "The id of the host to replace, or those of several to retire, such as 1,4.",
        transform: { try HostsArgument(parsing: $0) })
    var old: HostsArgument
    @Argument(help: "The id of the host that takes its place.", transform: { try NodeArgument(parsing: $0) }) var new:
        NodeArgument?
    @OptionGroup var options: ClientOptions

    func validate() throws {
        guard new == nil || old.ids.count == 1 else {
            throw ValidationError("a new host takes the place of one old host; to retire several, name no new one")
        }
    }

    func run() async throws {
        guard let new, let old = old.ids.first else {
            return try await HostRetirement(hosts: old.ids, options: options).run()
        }
        let count = try await options.withAdmin(saysWaiting: false) { client, context in
            let endpoint = try await GroupTable.find(new.id, client, context)
            let table = try await client.retrying(for: options.timeout.duration) {
                try await GroupTable(client, context)
            }
            try table.checkExistence(of: [old])
            let names = Self.groups(from: old, to: new.id, in: table)
            try table.checkMoves(of: names, from: old, to: new.id)
            try await Self.move(
                names.map { ($0, new.id) }, from: old, at: endpoint, client, timeout: options.timeout.duration)
            var lostCount = 0
            for row in table.rows where row.replica.learners.contains(old) && !names.contains(row.replica.group) {
                let name = row.replica.group
                let removal = "`raft member remove \(old) --group \(name)` removes it"
                let held = table.lists.first { $0.host == old }?.replicas.contains { $0.group == name }
                guard old == new.id, held == false else {
                    Console.error("host \(old) is a learner of group \(name); \(removal)")
                    continue
                }
                lostCount += 1
                Console.error(
                    "host \(old) has lost its learner of group \(name), which may have been a voter; `raft group move \(name) --from \(old) --to \(old)` makes it one, and \(removal)"
                )
            }
            guard lostCount == 0 else {
                throw Failure(
                    .refused, "\(names.count) groups are moved, and \(lostCount) need one of the commands above")
            }
            // Only the old host may be silent: groups on the others would be overlooked.
            if let doubt = table.doubtAboutGroups(besides: [old]) {
                throw Failure(
                    .unknown,
                    "\(names.count) groups are moved, but \(doubt) and may have more; repeat the command when they do"
                )
            }
            return names.count
        }
        try Group.say("\(count) groups are moved from host \(old) to \(new.id)", options)
    }

    /// The groups that still need their move.
    static func groups(from old: NodeID, to new: NodeID, in table: GroupTable) -> [String] {
        let replicas = table.lists.first { $0.host == new }?.replicas ?? []
        let moving = Set(replicas.filter { $0.movingFrom == old }.map(\.group))
        let intact = Set(
            replicas.filter { old == new && ![NodeRole.stopped.rawValue, NodeRole.learner.rawValue].contains($0.role) }
                .map(\.group))
        // Replicas that do not run name no voters.
        let held = Set(table.lists.first { $0.host == old }?.replicas.map(\.group) ?? [])
        return table.rows.map(\.replica).filter {
            moving.contains($0.group)
                || ($0.voters.contains(old) || $0.voters.isEmpty && held.contains($0.group))
                    && !intact.contains($0.group)
        }
        .map(\.group).sorted()
    }

    /// One group that fails does not hold up the others.
    static func move(
        _ names: [(name: String, target: NodeID)], from source: NodeID, at endpoint: String,
        _ client: some ClusterAdministration, timeout: Duration
    ) async throws(Failure) {
        let errors = await EachGroup.run(names.map(\.name)) { position in
            let move = names[position]
            try await client.change(.move(move.name, from: source, to: move.target), at: endpoint, timeout: timeout)
            return "moved"
        }
        let advice =
            errors.contains { $0.code != .refused }
            ? "large groups need a longer --timeout" : "`raft group replace-host \(source)` chooses the targets"
        try EachGroup.check(errors, of: names.count, done: "moved", advice: advice)
    }
}
