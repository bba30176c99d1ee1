/// The differences in a cluster, or in all groups of hosts, and the calls that settle them.
struct DifferenceSurvey {
    struct Group {
        /// Nil if the client already calls this cluster or group.
        let name: String?
        let differences: Differences
        /// The voters that have not answered. One of them may have the matching state.
        let silentVoters: [NodeID]
    }

    let groups: [Group]
    /// Of the members that have answered.
    private(set) var endpoints: [NodeID: String] = [:]
    /// The members that are known to lack the call that accepts a state.
    private(set) var oldMembers: [NodeID] = []
    let noun: String

    init(_ status: ClusterStatus, noun: String = "node") {
        let answers = status.nodes.compactMap(\.status)
        let voters = Status.newest(of: answers)?.members.filter { $0.isVoter && !$0.isWitness }.map(\.id) ?? []
        let silent = voters.filter { id in !answers.contains { $0.id == id } }
        groups = [Group(name: nil, differences: status.differences, silentVoters: silent)]
        self.noun = noun
        oldMembers = answers.filter { $0.supportedVersion < .seals }.map(\.id)
        for node in status.nodes {
            if let id = node.status?.id { endpoints[id] = node.answeredAt }
        }
    }

    init(_ table: GroupTable) {
        let answering = table.lists.map(\.host)
        groups = table.rows.map { row in
            let silent = row.replica.voters.filter { !answering.contains($0) }
            return Group(name: row.replica.group, differences: row.differences, silentVoters: silent)
        }
        noun = "host"
        for id in answering { endpoints[id] = table.endpoint(of: id) }
    }

    /// - Parameter isInGroup: whether the client calls one group of hosts.
    init(_ client: AdminClient, _ context: ClusterContext, isInGroup: Bool = false) async throws {
        if !isInGroup, let table = try await StopCheck.groups(client, context) {
            self.init(table)
        } else {
            self.init(try await Status.gather(client, context), noun: isInGroup ? "host" : "node")
        }
    }

    // MARK: Ending stops

    /// Returns whether there was a stop.
    func resumeWrites(_ client: AdminClient) async throws -> Bool {
        let stopped = groups.filter(\.differences.mayBlockWrites)
        try await change(stopped, with: client, done: "resumed") { try await $0.resumeWrites() }
        return !stopped.isEmpty
    }

    // MARK: Accepting

    /// Returns the groups in which a member's state is to be accepted; at least one.
    func groups(toAcceptOn id: NodeID) throws(Failure) -> [Group] {
        guard endpoints[id] != nil else {
            let code: Failure.Code = groups.contains { $0.silentVoters.contains(id) } ? .unavailable : .absent
            throw Failure(code, "the \(noun)s \(endpoints.keys.sorted()) answer, but not \(noun) \(id)")
        }
        guard !oldMembers.contains(id) else {
            throw Failure(.refused, "\(noun) \(id) runs a release that cannot accept a state; upgrade it first")
        }
        let closed = groups.filter { $0.differences.closed.contains { $0.id == id } }
        guard !closed.isEmpty else {
            let hint = groups.first?.name == nil ? "" : "; a host of 0.8.0 reports none, and must be upgraded first"
            throw Failure(.refused, "\(noun) \(id) reports no state that differs, so nothing was accepted\(hint)")
        }
        // Among all groups of a host, those that repair themselves are no failure. Otherwise the member decides.
        let waiting = closed.filter { $0.name == nil || !$0.differences.hasOpenLeader }
        guard !waiting.isEmpty else {
            throw Failure(
                .refused, "\(noun) \(id) gets a matching state from the leaders of its groups, so nothing was accepted")
        }
        return waiting
    }

    /// What an operator must know before the acceptance.
    func plan(toAccept chosen: [Group], on id: NodeID) -> [String] {
        var lines = chosen.prefix(10).flatMap { group in
            group.differences.closed.filter { $0.id == id }.map { member in
                (group.name.map { "group \($0): " } ?? "") + member.text(noun: noun)
            }
        }
        if chosen.count > 10 { lines.append("and \(chosen.count - 10) more groups") }
        for silent in Set(chosen.flatMap(\.silentVoters)).sorted() {
            lines.append(
                "\(noun) \(silent) does not answer. It may have the matching state: start it instead, if you can")
        }
        lines.append(
            "The state of \(noun) \(id) will replace all others. Answers that clients have got may no longer hold.")
        return lines.map { MemberText.escaped($0) }
    }

    func accept(_ chosen: [Group], on id: NodeID, _ client: AdminClient) async throws {
        guard let endpoint = endpoints[id] else { return }
        try await change(chosen, with: client, done: "accepted") { own in
            do throws(RaftClientError) { try await own.acceptState(at: endpoint) } catch {
                guard error.code == .unavailable else { throw error }
                if error.reason == .node(.changeInProgress) { throw RaftClientError(.refused, error.message) }
                throw RaftClientError(.outcomeUnknown, "\(error.message); `raft status` shows whether it was accepted")
            }
        }
    }

    private func change(
        _ chosen: [Group], with client: AdminClient, done: String,
        _ body: @escaping @Sendable (AdminClient) async throws -> Void
    ) async throws {
        let names = chosen.compactMap(\.name)
        guard names.count == chosen.count else { return try await body(client) }
        let hosts = endpoints.values.sorted()
        let clients = names.map { AdminClient(client.router.router(of: $0, on: hosts)) }
        let errors = await EachGroup.run(names) { position in
            try await body(clients[position])
            return done
        }
        try EachGroup.check(
            errors, of: names.count, done: done, advice: "see `raft group list`, and repeat the command")
    }
}
