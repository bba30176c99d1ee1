struct ReplaceHost: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Move every group off a host: to the best hosts, or to a given one.",
        discussion: """
            The old host need not run. Without a new host it is retired: it gets no replicas again, and the others forget it \
            once it has stopped. With the same host twice, it gets back the replicas that it has lost or that have \
            stopped. Progress goes to standard error. --timeout applies to each move. After an interruption or an error, the \
            same command does what is left.

            \(Failure.exitCodeHelp)
            """)

    private static let concurrentCount = 8

    @Argument(help: "The id of the host to replace.", transform: { try NodeArgument(parsing: $0) }) var old:
        NodeArgument
    @Argument(help: "The id of the host that takes its place.", transform: { try NodeArgument(parsing: $0) }) var new:
        NodeArgument?
    @OptionGroup var options: ClientOptions

    func run() async throws {
        guard let new else { return try await HostRetirement(host: old.id, options: options).run() }
        let count = try await options.withAdmin(saysWaiting: false) { client, context in
            let endpoint = try await GroupTable.find(new.id, client, context)
            let table = try await client.retrying(for: options.timeout.duration) {
                try await GroupTable(client, context)
            }
            let names = Self.groups(from: old.id, to: new.id, in: table)
            try await Self.move(
                names.map { ($0, new.id) }, from: old.id, at: endpoint, client, timeout: options.timeout.duration)
            var lostCount = 0
            for row in table.rows where row.replica.learners.contains(old.id) && !names.contains(row.replica.group) {
                let name = row.replica.group
                let removal = "`raft member remove \(old.id) --group \(name)` removes it"
                let held = table.lists.first { $0.host == old.id }?.replicas.contains { $0.group == name }
                guard old.id == new.id, held == false else {
                    Console.error("host \(old.id) is a learner of group \(name); \(removal)")
                    continue
                }
                lostCount += 1
                Console.error(
                    "host \(old.id) has lost its learner of group \(name), which may have been a voter; `raft group move \(name) --from \(old.id) --to \(old.id)` makes it one, and \(removal)"
                )
            }
            guard lostCount == 0 else {
                throw Failure(
                    .refused, "\(names.count) groups are moved, and \(lostCount) need one of the commands above")
            }
            // Only the old host may be silent: groups on the others would be overlooked.
            let silent = table.hosts.filter { $0.result.failure != nil }.map(\.endpoint)
            guard silent.count <= (table.lists.contains { $0.host == old.id } ? 0 : 1) else {
                throw Failure(
                    .unknown,
                    "\(names.count) groups are moved, but \(silent.joined(separator: ", ")) did not answer and may have more; repeat the command when they do"
                )
            }
            return names.count
        }
        try Group.say("\(count) groups are moved from host \(old.id) to \(new.id)", options)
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
        let errors = await withTaskGroup(of: (String, RaftClientError?).self) { moves in
            var (waiting, doneCount, errors) = (names[...], 0, [RaftClientError]())
            func beginNext() {
                guard let (name, target) = waiting.popFirst() else { return }
                moves.addTask {
                    do throws(RaftClientError) {
                        try await client.change(.move(name, from: source, to: target), at: endpoint, timeout: timeout)
                        return (name, nil)
                    } catch { return (name, error) }
                }
            }
            for _ in 0..<Self.concurrentCount { beginNext() }
            while let (name, error) = await moves.next() {
                doneCount += 1
                Console.error("\(doneCount) of \(names.count): \(name): \(error?.message ?? "moved")")
                if let error { errors.append(error) }
                beginNext()
            }
            return errors
        }
        guard !errors.isEmpty else { return }
        throw Failure(
            errors.count { $0.code == .refused } == names.count ? .refused : .unknown,
            "\(errors.count) of \(names.count) groups are not moved, for the reasons above"
                + (errors.contains { $0.code != .refused }
                    ? "; large groups need a longer --timeout"
                    : "; `raft group replace-host \(source)` chooses the targets")
        )
    }
}
