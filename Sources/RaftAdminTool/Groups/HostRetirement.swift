/// `raft group replace-host` without a new host.
struct HostRetirement {
    let host: NodeID
    let options: ClientOptions

    /// How long it waits for the next group to leave.
    private var patience: Duration { max(options.timeout.duration, .seconds(120)) }

    func run() async throws {
        let text = try await options.withAdmin(saysWaiting: false) { client, context in
            var table = try await GroupTable(client, context)
            let moves = try Self.moves(from: host, in: table)
            try await announce(in: table, client)
            if table.lists.contains(where: \.placesGroups) {
                try await awaitPlanner(client, context)
            } else if let other = table.lists.first(where: { $0.host != host && $0.problem == nil }),
                let endpoint = table.endpoint(of: other.host)
            {
                try await ReplaceHost.move(moves, from: host, at: endpoint, client, timeout: patience)
            }
            table = try await GroupTable(client, context)
            return try await finish(table, client)
        }
        try Group.say(text, options)
    }

    /// Where each group of the host can go: to another zone than its other voters, and then to the host with the fewest.
    ///
    /// - Throws: if a group would have to do with fewer voters.
    static func moves(from host: NodeID, in table: GroupTable) throws(Failure) -> [(name: String, target: NodeID)] {
        let lists = table.lists
        guard
            lists.contains(where: { $0.host == host }) || !groups(of: host, in: table).isEmpty || !silent(table).isEmpty
        else { throw Failure(.absent, "there is no host \(host); the hosts are \(lists.map(\.host))") }
        let open = lists.filter { $0.host != host && $0.problem == nil && !$0.isDraining && !$0.isRetired }
        var loads = Dictionary(open.map { ($0.host, $0.replicas.count) }, uniquingKeysWith: +)
        var moves: [(name: String, target: NodeID)] = []
        for row in groups(of: host, in: table) {
            let (name, voters) = (row.replica.group, row.replica.voters)
            guard voters.contains(host) else {
                // From a learner to a voter, a move removes the learner.
                if let voter = row.leader ?? voters.first { moves.append((name, voter)) }
                continue
            }
            let zones = lists.filter { $0.host != host && voters.contains($0.host) }.compactMap(\.zone)
            let ranks = open.filter { !voters.contains($0.host) }.map { list in
                (
                    row.replica.learners.contains(list.host) ? 0 : 1, zones.count { $0 == list.zone },
                    loads[list.host, default: 0], list.host
                )
            }
            guard let target = ranks.min(by: <)?.3 else {
                throw Failure(
                    .refused,
                    "no host can take the replica of group \(name) from host \(host): all others are among its voters \(voters), or are drained, retired, silent or in trouble. Add a host first"
                )
            }
            loads[target, default: 0] += 1
            moves.append((name, target))
        }
        return moves
    }

    private static func groups(of host: NodeID, in table: GroupTable) -> [GroupTable.Row] {
        table.rows.filter { ($0.replica.voters + $0.replica.learners).contains(host) }
    }

    private static func silent(_ table: GroupTable) -> [String] {
        table.hosts.filter { $0.result.failure != nil }.map(\.endpoint)
    }

    /// Tells all hosts, because the retired one may be down, or unable to write.
    private func announce(in table: GroupTable, _ client: some ClusterAdministration) async throws {
        guard !table.lists.contains(where: { $0.host == host && $0.isRetired }) else { return }
        for endpoint in table.lists.compactMap({ table.endpoint(of: $0.host) }) {
            try await client.change(.retire(host), at: endpoint, timeout: max(options.timeout.duration, .seconds(10)))
        }
    }

    private func awaitPlanner(_ client: some ClusterAdministration, _ context: ClusterContext) async throws {
        var (leftCount, advancedAt) = (Int.max, ContinuousClock.now)
        while true {
            let table = try await GroupTable(client, context)
            let left = Self.groups(of: host, in: table)
            guard let first = left.first else { return }
            if left.count < leftCount {
                (leftCount, advancedAt) = (left.count, .now)
                Console.error("host \(host) is still a member of \(left.count) groups")
            }
            guard .now < advancedAt + patience else {
                throw Failure(
                    .unknown,
                    "\(left.count) groups have not left host \(host) yet, such as \(first.replica.group): \(first.problem ?? "it waits for its turn"). The hosts go on; repeat the command to wait for them"
                )
            }
            try await Task.sleep(for: .milliseconds(500))
        }
    }

    private func finish(_ table: GroupTable, _ client: some ClusterAdministration) async throws -> String {
        let (isRunning, silent) = (table.endpoint(of: host) != nil, Self.silent(table))
        if let left = Self.groups(of: host, in: table).first?.replica.group {
            throw Failure(.unknown, "host \(host) is still a member of group \(left); repeat the command")
        }
        guard silent.count <= (isRunning ? 0 : 1) else {
            throw Failure(
                .unknown,
                "\(silent.joined(separator: ", ")) did not answer, and may have more groups with host \(host); repeat the command when they do"
            )
        }
        if isRunning { return "host \(host) is retired, and has no groups; stop it, and the others forget it" }
        for endpoint in table.lists.compactMap({ table.endpoint(of: $0.host) }) {
            try await forget(at: endpoint, client)
        }
        return "host \(host) has no groups, and the hosts \(table.lists.map(\.host)) have forgotten it"
    }

    /// A follower hears of the last removal a moment after its leader.
    private func forget(at endpoint: String, _ client: some ClusterAdministration) async throws {
        let deadline = ContinuousClock.now + options.timeout.duration
        while true {
            do throws(RaftClientError) {
                return try await client.change(.forget(host), at: endpoint, timeout: options.timeout.duration)
            } catch {
                guard .now < deadline else { throw error }
            }
            try await Task.sleep(for: .milliseconds(200))
        }
    }
}
