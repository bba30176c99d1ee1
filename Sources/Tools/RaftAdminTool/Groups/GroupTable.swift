/// The hosts and their groups, assembled from each host's own answer.
struct GroupTable {
    typealias Answer = (endpoint: String, result: Result<GroupList, RaftClientError>)

    struct Row {
        /// The leader's replica, or else the one that knows most.
        var replica: GroupList.Replica
        var leader: NodeID?
        var problem: String?
        /// Whether hosts have different groups of this name, as after a recovery that old hosts have missed.
        var hasNamesake = false
        var differences = Differences()
    }

    let hosts: [Answer]
    /// Those without a leader first, and then those with another problem.
    let rows: [Row]
    /// The answers of the hosts of other generations. They are shown, but otherwise these hosts count as silent.
    private let outsiders: [String: GroupList]
    private let conflict: String?

    init(_ answers: [Answer], choice: GenerationChoice = GenerationChoice()) {
        var outsiders: [String: GroupList] = [:]
        var seen: Set<[UInt64]> = []
        var hosts: [Answer] = []
        for (endpoint, result) in answers {
            // A host may answer at two addresses, and another generation may use its id.
            if let list = try? result.get() {
                guard seen.insert([list.host.rawValue, list.safeguards?.generation ?? 0]).inserted else { continue }
                if let reason = choice.outsiders[endpoint] {
                    outsiders[endpoint] = list
                    // A restored host that waits says how to go on.
                    let text = "\(endpoint): \(reason)" + (list.problem.map { "; \($0)" } ?? "")
                    hosts.append((endpoint, .failure(RaftClientError(.unavailable, text))))
                    continue
                }
            }
            hosts.append((endpoint, choice.screening(result, of: endpoint)))
        }
        self.outsiders = outsiders
        conflict = choice.conflict
        self.hosts = hosts.sorted { Self.order($0) < Self.order($1) }
        var replicas: [String: [(host: NodeID, replica: GroupList.Replica)]] = [:]
        let lists = self.hosts.compactMap { try? $0.result.get() }
        for list in lists {
            for replica in list.replicas { replicas[replica.group, default: []].append((list.host, replica)) }
        }
        let answering = Set(lists.map(\.host))
        let troubled = lists.compactMap { list in
            list.problem.map { (host: list.host, text: "host \(list.host): \($0)") }
        }
        var zoneProblems: [String: String] = [:]
        for list in lists {
            for replica in list.replicas {
                if let problem = list.zoneProblem(of: replica) { zoneProblems[replica.group] = problem }
            }
        }
        rows = replicas.values.compactMap { Self.row($0, answering, troubled, zoneProblems) }.sorted {
            ($0.leader == nil ? 0 : $0.problem == nil ? 2 : 1, $0.replica.group)
                < ($1.leader == nil ? 0 : $1.problem == nil ? 2 : 1, $1.replica.group)
        }
    }

    private static func order(_ answer: Answer) -> (NodeID, String) {
        ((try? answer.result.get().host) ?? NodeID(.max), answer.endpoint)
    }

    private static func row(
        _ all: [(host: NodeID, replica: GroupList.Replica)], _ answering: Set<NodeID>,
        _ troubled: [(host: NodeID, text: String)], _ zoneProblems: [String: String]
    ) -> Row? {
        func rank(_ replica: GroupList.Replica) -> (UInt64, Int, UInt64) {
            (replica.term, replica.role == "leader" ? 1 : 0, replica.applied)
        }
        guard let best = all.max(by: { rank($0.replica) < rank($1.replica) })?.replica else { return nil }
        // A leader that has answered speaks for itself.
        let leader = best.leader.flatMap { best.role == "leader" || !answering.contains($0) ? $0 : nil }
        let stopped = all.first { $0.replica.role == "stopped" }.map { host, replica in
            let cure = "; `raft group move \(best.group) --from \(host) --to \(host)` builds it again"
            return (replica.problem ?? "the replica on host \(host) has stopped") + (leader == nil ? "" : cure)
        }
        let missing = best.voters.filter { voter in !all.contains { $0.host == voter } }.map {
            answering.contains($0) ? "host \($0) has no replica" : "host \($0) does not answer"
        }
        let copies = "; writes need copies in \(best.durableZones) zones, see `raft member copies`"
        let lacking = missing.isEmpty ? nil : missing.joined(separator: "; ") + (best.durableZones > 1 ? copies : "")
        let namesake = all.first { ![0, best.generation].contains($0.replica.generation) && best.generation != 0 }.map {
            "host \($0.host) has another group of this name, with the voters \($0.replica.voters)"
        }
        let stalled = troubled.first { (best.voters + best.learners).contains($0.host) }?.text
        let moves = all.map { host, replica in
            replica.movingFrom.map { "the move from host \($0) to \(host) is not complete" }
        }
        let trapped = all.first(where: \.replica.isTrapped)?.replica.problem
        let members = all.map { host, replica in
            Differences.Report(
                id: host, leads: host == leader && replica.role == "leader", writeStop: replica.writeStop,
                closure: replica.closure)
        }
        let differences = Differences(members)
        let standstill = differences.standstill(noun: "host")
        let absence = lacking.map { $0 + ((trapped ?? standstill).map { "; \($0)" } ?? "") }
        let closure = differences.closed.first?.text(noun: "host")
        let own: [String?] = [namesake, stopped, absence, stalled, standstill, closure, best.problem]
        let problems: [String?] =
            own
            + all.map(\.replica.problem) + moves + [zoneProblems[best.group]]
        let problem = problems.compactMap { $0 }.first
        return Row(
            replica: best, leader: leader,
            problem: leader == nil ? "no leader" + (problem.map { "; \($0)" } ?? "") : problem,
            hasNamesake: namesake != nil, differences: differences)
    }

    var lists: [GroupList] { hosts.compactMap { try? $0.result.get() } }

    /// The broken links between the hosts that have answered.
    var brokenLinks: [BrokenLink] { BrokenLink.among(lists.map { ($0.host, $0.unreachableHosts) }) }

    func endpoint(of host: NodeID) -> String? { hosts.first { (try? $0.result.get().host) == host }?.endpoint }

    // MARK: Asking

    /// Asks the endpoints, and then the hosts that they know. The table is about one generation: see `GenerationChoice`.
    ///
    /// - Parameter allowsConflict: whether two unrelated generations with leaders are no error.
    init(
        _ client: some ClusterAdministration, _ context: ClusterContext, onlyHosts: Bool = false,
        allowsConflict: Bool = false
    ) async throws {
        var answers = try await client.retrying { try await Self.answers(client, context, onlyHosts: onlyHosts) }
        if onlyHosts, Self.haveSeveralGenerations(answers) {
            // Only the groups show who leads.
            answers = try await client.retrying { try await Self.answers(client, context, onlyHosts: false) }
        }
        let choice = GenerationChoice(
            answers.compactMap { endpoint, result in
                (try? result.get())?.answer(at: endpoint, refusal: client.admin.router.generationRefusal(at: endpoint))
            })
        if let conflict = choice.conflict, !allowsConflict { throw Failure(.refused, conflict) }
        self.init(answers, choice: choice)
    }

    private static func haveSeveralGenerations(_ answers: [Answer]) -> Bool {
        Set(answers.compactMap { try? $0.result.get().safeguards?.generation }).count > 1
    }

    private static func answers(_ client: some ClusterAdministration, _ context: ClusterContext, onlyHosts: Bool)
        async throws
        -> [Answer]
    {
        var (answers, next): ([Answer], [String]) = ([], context.endpoints)
        while !next.isEmpty {
            answers += await Self.ask(client, next, onlyHosts: onlyHosts)
            let known = answers.flatMap { (try? $0.result.get().addresses) ?? [] }
            next = Set(known).subtracting(answers.map(\.endpoint)).sorted()
        }
        let errors = answers.compactMap(\.result.failure)
        guard errors.count < answers.count else { throw Self.failure(errors) }
        return answers
    }

    private static func ask(_ client: some ClusterAdministration, _ endpoints: [String], onlyHosts: Bool) async
        -> [Answer]
    {
        await withTaskGroup { group in
            for endpoint in endpoints { group.addTask { await ask(client, endpoint, onlyHost: onlyHosts) } }
            return await group.reduce(into: []) { $0.append($1) }
        }
    }

    private static func ask(_ client: some ClusterAdministration, _ endpoint: String, onlyHost: Bool) async -> Answer {
        do {
            return (
                endpoint,
                .success(try await client.groups(of: endpoint, onlyHost: onlyHost, timeout: client.roundTimeout))
            )
        } catch {
            return (endpoint, .failure(error))
        }
    }

    /// Returns the address of a host, or for nil of the first one that answers.
    static func find(_ host: NodeID?, _ client: some ClusterAdministration, _ context: ClusterContext) async throws
        -> String
    {
        let (found, router) = (try await findFirst(host, client, context), client.admin.router)
        if router.generationRefusal(at: found.endpoint) == nil {
            let others = await ask(client, router.rivals(of: found.endpoint), onlyHosts: true)
            if !haveSeveralGenerations([found] + others) { return found.endpoint }
        }
        // The whole table waits for silent hosts, so it is made only if there is a generation to choose.
        let table = try await GroupTable(client, context)
        if let id = host ?? table.lists.first?.host, let endpoint = table.endpoint(of: id) { return endpoint }
        throw Failure(
            .unavailable,
            "the host at \(found.endpoint) is of another generation than the others; see `raft group list`")
    }

    private static func findFirst(_ host: NodeID?, _ client: some ClusterAdministration, _ context: ClusterContext)
        async throws -> Answer
    {
        try await withThrowingTaskGroup(of: Answer.self) { group in
            defer { group.cancelAll() }
            var (asked, found, errors): (Set<String>, [NodeID], [RaftClientError]) = ([], [], [])
            func add(_ endpoints: [String]) {
                for endpoint in endpoints where asked.insert(endpoint).inserted {
                    group.addTask { await ask(client, endpoint, onlyHost: true) }
                }
            }
            add(context.endpoints)
            while let answer = try await group.next() {
                switch answer.result {
                case .failure(let error): errors.append(error)
                case .success(let list):
                    if list.host == host ?? list.host { return answer }
                    found.append(list.host)
                    add(list.addresses)
                }
            }
            guard let host, !found.isEmpty else { throw failure(errors) }
            throw Failure(
                errors.isEmpty ? .absent : .unavailable, "the hosts \(Set(found).sorted()) answer, but not host \(host)"
            )
        }
    }

    private static func failure(_ errors: [RaftClientError]) -> RaftClientError {
        if errors.contains(where: { $0.code == .refused }) {
            return RaftClientError(.refused, "these are single nodes, and have no groups; use `raft status`")
        }
        return RaftClientError(ofAll: errors)
    }

    // MARK: Printing

    /// How many groups a table shows by default.
    static let usualLimit = 50

    /// What `raft group list` prints.
    func text(limit: Int, color: Bool) -> String {
        text(below: hostTable.text(color: color), limit: limit, forAll: "--limit 0", color: color)
    }

    /// What `raft status` prints.
    func statusText(color: Bool) -> String {
        let top = hostTable.text(color: color)
        let missing = safeguards.missingBackupsLine.map { "\n\($0)\n" } ?? ""
        return text(below: top + missing, limit: Self.usualLimit, forAll: "`raft group list --limit 0`", color: color)
    }

    private var hostTable: Table {
        let showsZones = lists.contains { $0.zone != nil }
        var table = Table(["HOST", "ADDRESS"] + (showsZones ? ["ZONE"] : []) + ["GROUPS", "LEADS", "STATE"])
        for (endpoint, result) in hosts {
            switch result {
            case .failure(let error):
                let cells =
                    [outsiders[endpoint].map { "\($0.host)" } ?? "?", endpoint] + (showsZones ? ["?"] : []) + [
                        "?", "?",
                    ]
                table.add(cells.map { .init($0) } + [.init(error.message, .red)])
            case .success(let list):
                var cells = ["\(list.host)", endpoint]
                if showsZones { cells.append(list.zone ?? "-") }
                cells += ["\(list.replicas.count)", "\(list.leaderCount)"]
                table.add(
                    cells.map { .init($0) } + [
                        list.problem.map { .init($0, .red) }
                            ?? .init(list.isRetired ? "retired" : list.isDraining ? "drained" : "ok")
                    ])
            }
        }
        return table
    }

    /// - Parameter forAll: what prints the groups beyond the limit.
    private func text(below top: String, limit: Int, forAll: String, color: Bool) -> String {
        var table = Table(["GROUP", "LEADER", "VOTERS", "TERM", "APPLIED", "STATE"])
        for row in rows.prefix(limit) {
            let replica = row.replica
            let cells = [
                replica.group, row.leader.map { "\($0)" } ?? "-",
                replica.voters.map { "\($0)" }.joined(separator: ",") + replica.learners.map { " +\($0)" }.joined(),
                "\(replica.term)", "\(replica.applied)",
            ]
            table.add(
                cells.map { .init($0) } + [
                    row.problem.map { .init($0, .red) } ?? .init(replica.isResting ? "resting" : "ok")
                ])
        }
        let more = rows.count > limit ? "; \(forAll) prints all" : ""
        let counts = "groups: \(rows.count), in trouble: \(rows.count { $0.problem != nil })\(more)"
        let aside = lists.flatMap { list in list.setAside.map { "set aside on host \(list.host) in \($0)\n" } }
        let links = BrokenLink.sentences(brokenLinks, noun: "host").map { $0 + "\n" }.joined()
        let risks = zoneRisks.map { $0 + "\n" }.joined()
        let parts = [
            top, links, risks, backupNotes + trustNotes, aside.prefix(limit).joined(),
            (rows.isEmpty ? "" : table.text(color: color)) + counts,
        ]
        return parts.filter { !$0.isEmpty }.joined(separator: "\n") + "\n"
    }

    private var safeguards: SafeguardView {
        SafeguardView(members: (lists + hosts.compactMap { outsiders[$0.endpoint] }).map { ($0.host, $0.safeguards) })
    }

    private var trustNotes: String {
        let problems = lists.compactMap { list in
            list.certificates?.problem.map { "host \(list.host): \(MemberText.escaped($0))" }
        }
        // Hosts that were never restored have none.
        let generation = lists.contains { $0.safeguards?.generation ?? 0 != 0 } ? safeguards.generationLine : nil
        return (problems + safeguards.notes + [conflict, generation].compactMap(\.self)).map { $0 + "\n" }.joined()
    }

    private var backupNotes: String {
        guard lists.contains(where: { $0.backups != nil }) else { return "" }
        let ages = lists.compactMap { list in list.backups?.newest.map { (age: $0.age, host: list.host) } }
        let newest = ages.min { $0.age < $1.age }.map {
            "the newest backup is \(ClusterStatus.age($0.age)) old, on host \($0.host)\n"
        }
        let problems = lists.compactMap { list in
            list.backups?.problem.map { "host \(list.host) makes no backups: \(MemberText.escaped($0))\n" }
        }
        return (newest ?? "there is no regular backup yet\n") + problems.joined()
    }

    func fields(limit: Int) -> [JSON.Field] {
        let hosts = hosts.map { endpoint, result in
            let list = (try? result.get()) ?? outsiders[endpoint]
            return JSON.object([
                .init("id", .number(list?.host.rawValue)), .init("address", .string(endpoint)),
                .init("groups", .number(list.map { UInt64($0.replicas.count) })),
                .init("leads", .number(list.map { UInt64($0.leaderCount) })),
                .init("drained", list.map { .bool($0.isDraining) } ?? .null),
                .init("retired", list.map { .bool($0.isRetired) } ?? .null),
                .init("problem", .string(result.failure?.message ?? list?.problem)),
                .init(
                    "backupSecondsAgo",
                    .number(list?.backups?.newest.map { UInt64(clamping: $0.age.components.seconds) })),
                .init("backupProblem", .string(list?.backups?.problem)),
                .init("setAside", .array((list?.setAside ?? []).map { .string($0) })),
                .init("generation", SafeguardView.json(ofGeneration: list?.safeguards?.generation)),
                .init("certificateProblem", .string(list?.certificates?.problem)),
                .init("zone", .string(list?.zone)),
            ])
        }
        let groups = rows.prefix(limit).map { row in
            JSON.object([
                .init("name", .string(row.replica.group)), .init("leader", .number(row.leader?.rawValue)),
                .init("voters", .array(row.replica.voters.map { .number($0.rawValue) })),
                .init("learners", .array(row.replica.learners.map { .number($0.rawValue) })),
                .init("term", .number(row.replica.term)), .init("applied", .number(row.replica.applied)),
                .init("resting", .bool(row.replica.isResting)), .init("problem", .string(row.problem)),
                .init("writeStop", .string(row.differences.writeStop)),
                .init("closed", row.differences.closedIDs),
            ])
        }
        let differences = JSON.array(safeguards.notes.map { .string($0) })
        return [
            .init("hosts", .array(hosts)), .init("groups", .array(groups)), .init("differences", differences),
            .init("brokenLinks", .array(brokenLinks.map(\.json))),
            .init("zoneRisks", .array(zoneRisks.map { .string($0) })),
        ]
    }
}

extension GroupList {
    fileprivate var leaderCount: Int { replicas.count { $0.role == "leader" } }

    fileprivate func answer(at endpoint: String, refusal: String?) -> GenerationChoice.Answer {
        // An empty host has generation 0 until it has met the others.
        let generation = replicas.isEmpty && safeguards?.generation == 0 ? nil : safeguards?.generation
        return .init(endpoint: endpoint, generation: generation, hasLeader: leaderCount > 0, refusal: refusal)
    }
}
