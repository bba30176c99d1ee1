package struct Status: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        abstract: "Show the status of every node or host; works without a leader.",
        discussion: """
            For hosts of many groups, it shows the hosts with their zones, and the groups as `raft group list` does. The exit \
            code is 0 if at least one node or host answered.

            \(Failure.exitCodeHelp)
            """)

    private typealias Answer = (endpoint: String, result: Result<MemberStatus, RaftClientError>)

    private enum Report {
        case nodes(ClusterStatus, warnings: [String])
        case hosts(GroupTable, cluster: String)
    }

    @OptionGroup var options: AdminOptions

    package init() {}

    package func run() async throws {
        let report = try await options.withAdmin { client, context in
            client.warnOfExpiry()
            return try await Self.report(client, context, mayBeHosts: options.group == nil)
        }
        switch report {
        case .nodes(let status, let warnings): try show(status, warnings: warnings)
        case .hosts(let table, let cluster): try show(table, of: cluster)
        }
    }

    private static func report(_ client: AdminClient, _ context: ClusterContext, mayBeHosts: Bool) async throws
        -> Report
    {
        var status: ClusterStatus
        do {
            // Hosts refuse this question. A silent one must not use up the time for asking the others theirs.
            status = try await client.retrying {
                try await gatherOnce(client, context, endsAtRefusal: mayBeHosts, allowsConflict: true)
            }
        } catch let error as RaftClientError where error.code == .refused && mayBeHosts {
            if let table = try await StopCheck.groups(client, context, allowsConflict: true) {
                return .hosts(table, cluster: context.cluster)
            }
            status = try await gather(client, context, allowsConflict: true)
        }
        if let count = status.failureTolerance, count < 0, client.hasTime(.seconds(2)) {
            // A leader that has just been elected has not heard from its followers yet: look again.
            try await Task.sleep(for: .milliseconds(500))
            status = try await gather(client, context, allowsConflict: true)
        }
        return .nodes(status, warnings: await AddressCheck.warnings(status, client))
    }

    private func show(_ table: GroupTable, of cluster: String) throws {
        switch options.output {
        case .table: try Console.out("cluster \(cluster)\n" + table.statusText(color: Console.usesColor))
        case .json:
            let fields = [JSON.Field("cluster", .string(cluster))] + table.fields(limit: .max)
            try Console.out(JSON.object(fields).text + "\n")
        }
    }

    private func show(_ status: ClusterStatus, warnings: [String]) throws {
        switch options.output {
        case .table:
            if let note = status.leaderNote { try Console.out("\(note); the reasons are below the table\n") }
            try Console.out(
                "cluster \(status.cluster)\(options.group.map { ", group \($0)" } ?? ""), term \(status.term)\n")
            try Console.out(status.table.text(color: Console.usesColor))
            let safeguards = status.safeguards
            for note in status.notes + safeguards.notes
                + [status.missingBackupsLine, safeguards.generationLine].compactMap(\.self)
            {
                try Console.out("\(note)\n")
            }
        case .json: try Console.out(status.json.text + "\n")
        }
        for warning in warnings { Console.error(warning) }
    }

    /// Asks all endpoints concurrently, then the members that their answers name and that were not asked. The result is
    /// about one generation: see `GenerationChoice`.
    ///
    /// - Parameter allowsConflict: whether two unrelated leaders are no error, for commands that only show them.
    /// - Throws: when no node answers within the client's budget.
    package static func gather(
        _ client: some ClusterAdministration, _ context: ClusterContext, timeout: Duration? = nil,
        allowsConflict: Bool = false
    ) async throws -> ClusterStatus {
        try await client.retrying {
            try await gatherOnce(client, context, timeout: timeout, allowsConflict: allowsConflict)
        }
    }

    /// - Parameter endsAtRefusal: whether to throw the first refusal of an endpoint, without waiting for the others.
    package static func gatherOnce(
        _ client: some ClusterAdministration, _ context: ClusterContext, timeout: Duration? = nil,
        endsAtRefusal: Bool = false, allowsConflict: Bool = false
    ) async throws -> ClusterStatus {
        var answers = await ask(client, context.endpoints, timeout: timeout, endsAtRefusal: endsAtRefusal)
        let refusal = answers.compactMap(\.result.failure).first { $0.code == .refused }
        if endsAtRefusal, let refusal { throw refusal }
        answers += await ask(client, ClusterStatus.missing(answers), timeout: timeout)
        if !answers.contains(where: { (try? $0.result.get()) != nil }) {
            let errors = answers.compactMap(\.result.failure)
            if errors.allSatisfy(isWithoutReplica), let first = errors.first {
                throw Failure(.absent, "\(first.message), nor has any other; `raft group list` shows the groups")
            }
            if let refusal = errors.first(where: { $0.code == .refused }) { throw refusal }
            throw RaftClientError(ofAll: errors)
        }
        func assemble(_ answers: [Answer]) throws(Failure) -> ClusterStatus {
            let choice = GenerationChoice(
                answers.compactMap { endpoint, result in
                    let refusal = client.admin.router.generationRefusal(at: endpoint)
                    return (try? result.get()).map { GenerationChoice.Answer(endpoint: endpoint, $0, refusal: refusal) }
                })
            if let conflict = choice.conflict, !allowsConflict { throw Failure(.refused, conflict) }
            return ClusterStatus(cluster: context.cluster, answers: withoutBystanders(answers, choice), choice: choice)
        }
        let status = try assemble(answers)
        guard status.leading == nil, status.nodes.contains(where: { $0.status?.leader != nil }) else { return status }
        // While this client waited for the leader, its followers may have given it up.
        let again = await ask(client, status.nodes.compactMap(\.answeredAt), timeout: timeout)
            .filter { $0.result.failure == nil }
        return try assemble(answers.map { old in again.first { $0.endpoint == old.endpoint } ?? old })
    }

    /// For one group of many, leaves out the hosts that are not its members.
    private static func withoutBystanders(_ answers: [Answer], _ choice: GenerationChoice) -> [Answer] {
        let current = newest(of: answers.compactMap { try? choice.screening($0.result, of: $0.endpoint).get() })
        guard let current, current.cluster.contains("/"), !current.members.isEmpty else { return answers }
        return answers.filter { endpoint, result in
            current.members.contains { $0.address == endpoint || $0.id == (try? result.get().id) }
        }
    }

    /// The status that knows the members best.
    static func newest(of statuses: [MemberStatus]) -> MemberStatus? {
        statuses.max { ($0.commit, $0.last) < ($1.commit, $1.last) }
    }

    /// - Parameter error: of a call that every member answers itself, so that only a host without one sends the caller on.
    static func isWithoutReplica(_ error: RaftClientError) -> Bool { error.reason == .node(.notLeader) }

    /// Asks the endpoints concurrently. The answers are in their order.
    static func ask(
        _ client: some ClusterAdministration, _ endpoints: [String], timeout: Duration? = nil,
        endsAtRefusal: Bool = false
    ) async -> [(endpoint: String, result: Result<MemberStatus, RaftClientError>)] {
        let timeout = timeout ?? client.roundTimeout
        return await withTaskGroup { group in
            for (position, endpoint) in endpoints.enumerated() {
                group.addTask {
                    let result: Result<MemberStatus, RaftClientError>
                    do throws(RaftClientError) {
                        result = .success(try await client.status(of: endpoint, timeout: timeout))
                    } catch {
                        result = .failure(error)
                    }
                    return (position, result)
                }
            }
            var results: [(position: Int, result: Result<MemberStatus, RaftClientError>)] = []
            for await (position, result) in group {
                results.append((position, result))
                if endsAtRefusal, result.failure?.code == .refused { group.cancelAll() }
            }
            return results.sorted { $0.position < $1.position }.map { (endpoints[$0.position], $0.result) }
        }
    }
}
