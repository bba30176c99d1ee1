/// `raft group replace-host` without a new host.
struct HostRetirement {
    struct Move: Equatable {
        var name: String
        var source: NodeID
        var target: NodeID
    }

    let hosts: [NodeID]
    let options: ClientOptions

    /// How long it waits for the next group to leave.
    private var patience: Duration { max(options.timeout.duration, .seconds(120)) }

    func run() async throws {
        let text = try await options.withAdmin(saysWaiting: false) { client, context in
            let table = try await GroupTable(client, context)
            let moves = try Self.moves(from: hosts, in: table)
            for host in hosts { try await announce(host, in: table, client) }
            if table.lists.contains(where: \.placesGroups) {
                try await awaitPlanner(client, context)
            } else if let other = table.lists.first(where: { !hosts.contains($0.host) && $0.problem == nil }),
                let endpoint = table.endpoint(of: other.host)
            {
                // One host after the other, because a group makes one move at a time.
                for host in hosts {
                    let own = moves.filter { $0.source == host }.map { (name: $0.name, target: $0.target) }
                    try await ReplaceHost.move(own, from: host, at: endpoint, client, timeout: patience)
                }
            }
            return try await finish(completeTable(client, context), client)
        }
        try Group.say(text, options)
    }

    /// Where each group of the hosts can go: to another zone than its other voters, then to another machine, and then to
    /// the host with the fewest.
    ///
    /// - Throws: if a group would have to do with fewer voters, or would be less safe.
    static func moves(from hosts: [NodeID], in table: GroupTable) throws(Failure) -> [Move] {
        try table.checkExistence(of: hosts)
        let staying = table.lists.filter { !hosts.contains($0.host) }
        let open = staying.filter { $0.problem == nil && !$0.isDraining && !$0.isRetired }
        var loads = Dictionary(open.map { ($0.host, $0.replicas.count) }, uniquingKeysWith: +)
        var machines: [NodeID: String] = [:]
        for answer in table.hosts {
            if let list = try? answer.result.get() { machines[list.host] = MemberAddress(answer.endpoint).machine }
        }
        var moves: [Move] = []
        let check = GroupTable.MoveCheck(table)
        for row in groups(of: hosts, in: table) {
            let name = row.replica.group
            var voters = row.replica.voters
            for host in hosts {
                guard let position = voters.firstIndex(of: host) else {
                    // From a learner to a voter, a move removes the learner.
                    let voter =
                        voters.first { $0 == row.leader && !hosts.contains($0) } ?? voters.first { !hosts.contains($0) }
                    if row.replica.learners.contains(host), let voter {
                        moves.append(Move(name: name, source: host, target: voter))
                    }
                    continue
                }
                let others = staying.filter { voters.contains($0.host) }
                let zones = others.compactMap(\.zone)
                let taken = others.compactMap { machines[$0.host] }
                let ranks = open.filter { !voters.contains($0.host) }.map { list in
                    (
                        row.replica.learners.contains(list.host) ? 0 : 1, zones.count { ZoneID.areSame($0, list.zone) },
                        taken.count { $0 == machines[list.host] }, loads[list.host, default: 0], list.host
                    )
                }
                var current = row.replica
                current.voters = voters
                func refusal(_ target: NodeID) -> String? {
                    check.refusal(of: Move(name: name, source: host, target: target), in: current)
                }
                let candidates = ranks.sorted(by: <).map(\.4)
                guard let target = candidates.first(where: { refusal($0) == nil }) else {
                    if let reason = candidates.first.flatMap(refusal) {
                        throw Failure(.refused, "\(reason). Nothing was changed")
                    }
                    throw Failure(
                        .refused,
                        "no host can take the replica of group \(name) from host \(host): all others are among its voters \(voters), or are drained, retired, silent or in trouble. Add a host first"
                    )
                }
                loads[target, default: 0] += 1
                voters[position] = target
                moves.append(Move(name: name, source: host, target: target))
            }
        }
        return moves
    }

    private static func groups(of hosts: [NodeID], in table: GroupTable) -> [GroupTable.Row] {
        table.rows.filter { ($0.replica.voters + $0.replica.learners).contains(where: hosts.contains) }
    }

    /// Tells all hosts, because the retired one may be down, or unable to write.
    private func announce(_ host: NodeID, in table: GroupTable, _ client: some ClusterAdministration) async throws {
        guard !table.lists.contains(where: { $0.host == host && $0.isRetired }) else { return }
        for endpoint in table.lists.compactMap({ table.endpoint(of: $0.host) }) {
            try await client.change(.retire(host), at: endpoint, timeout: max(options.timeout.duration, .seconds(10)))
        }
    }

    private func awaitPlanner(_ client: some ClusterAdministration, _ context: ClusterContext) async throws {
        var (leftCount, advancedAt) = (Int.max, ContinuousClock.now)
        while true {
            let table = try await GroupTable(client, context)
            let left = Self.groups(of: hosts, in: table)
            guard let first = left.first else { return }
            if left.count < leftCount {
                (leftCount, advancedAt) = (left.count, .now)
                Console.error("\(left.count) groups have yet to leave \(GroupTable.name(hosts))")
            }
            guard .now < advancedAt + patience else {
                throw Failure(
                    .unknown,
                    "\(left.count) groups have not left \(GroupTable.name(hosts)) yet, such as \(first.replica.group): \(first.problem ?? "it waits for its turn"). The hosts go on; repeat the command to wait for them"
                )
            }
            try await Task.sleep(for: .milliseconds(500))
        }
    }

    /// Returns a table that overlooks no group. It asks again, because a group may be between two leaders.
    private func completeTable(_ client: some ClusterAdministration, _ context: ClusterContext) async throws
        -> GroupTable
    {
        let deadline = ContinuousClock.now + min(options.timeout.duration, .seconds(10))
        while true {
            let table = try await GroupTable(client, context)
            guard let doubt = table.doubtAboutGroups(besides: hosts) else { return table }
            guard .now < deadline else {
                throw Failure(
                    .unknown,
                    "\(doubt), and may have more groups with \(GroupTable.name(hosts)); repeat the command when all answer, or name all lost hosts at once, with commas between their ids"
                )
            }
            try await Task.sleep(for: .milliseconds(500))
        }
    }

    private func finish(_ table: GroupTable, _ client: some ClusterAdministration) async throws -> String {
        if let left = Self.groups(of: hosts, in: table).first?.replica.group {
            throw Failure(.unknown, "group \(left) has not left \(GroupTable.name(hosts)) yet; repeat the command")
        }
        let stopped = hosts.filter { table.endpoint(of: $0) == nil }
        // In this order the last host knows all ids until the end, so that an interrupted command can be repeated.
        for endpoint in table.lists.compactMap({ table.endpoint(of: $0.host) }) {
            for host in stopped { try await forget(host, at: endpoint, client) }
        }
        let lines = hosts.map { host in
            stopped.contains(host)
                ? "host \(host) has no groups, and the hosts \(table.lists.map(\.host)) have forgotten it"
                : "host \(host) is retired, and has no groups; stop it, and the others forget it"
        }
        return lines.joined(separator: "\n")
    }

    /// A follower hears of the last removal a moment after its leader.
    private func forget(_ host: NodeID, at endpoint: String, _ client: some ClusterAdministration) async throws {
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
