/// Refuses to take the leader's vote if broken links could keep the remaining voters from electing another leader.
///
/// The leader checks everything else itself, so a cluster that does not answer in time is no reason to refuse.
struct SuccessorCheck {
    let request: MembershipRequest
    let options: AdminOptions

    /// Short, because the member that is removed is often silent.
    private var timeout: Duration { min(options.timeout.duration / 5, .seconds(2)) }

    func run(_ client: AdminClient, _ context: ClusterContext) async throws {
        guard Self.voters([], after: request) != nil else { return }
        // The links to a member that has just started count as broken until their next test.
        let end = ContinuousClock.now + .seconds(10)
        while let refusal = await look(client, context) {
            guard .now < end, client.hasTime(timeout + .seconds(1)) else {
                throw Failure(
                    .refused,
                    "the remaining voters may not be able to elect a leader: \(refusal). Nothing was changed; repair the network, or add --force"
                )
            }
            try await Task.sleep(for: .milliseconds(500))
        }
    }

    /// Nil for a request that is not checked. A redirection is the way out of a change that is stuck.
    static func voters(_ current: [NodeID], after request: MembershipRequest) -> [NodeID]? {
        switch request {
        case .remove(let id), .demote(let id): current.filter { $0 != id }
        case .replaceVoters(let ids, _): ids
        default: nil
        }
    }

    /// The broken links that leave these voters without a connected majority.
    ///
    /// - Parameter unreached: whom each member that has answered does not reach.
    static func obstacles(among voters: [NodeID], succeeding leader: NodeID, unreached: [NodeID: [NodeID]])
        -> [BrokenLink]
    {
        let members = voters.map { id in
            var member = StopRules.Member(id)
            member.answers = unreached[id] != nil
            member.unreached = unreached[id] ?? []
            return member
        }
        let group = StopRules.Group(leader: leader, members: members)
        guard case .brokenLinks(let links) = StopRules.obstacle(toStopping: [], in: group) else { return [] }
        return links
    }

    private func look(_ client: AdminClient, _ context: ClusterContext) async -> String? {
        guard let cluster = try? await Status.gatherOnce(client, context, timeout: timeout),
            let leader = cluster.leading,
            let voters = Self.voters(leader.members.filter(\.isVoter).map(\.id), after: request),
            !voters.contains(leader.id)
        else { return nil }
        let links = Self.obstacles(
            among: voters, succeeding: leader.id, unreached: await unreached(in: cluster, context))
        let sentences = BrokenLink.sentences(links, noun: options.group == nil ? "node" : "host")
        return sentences.isEmpty ? nil : sentences.joined(separator: "; ")
    }

    private func unreached(in cluster: ClusterStatus, _ context: ClusterContext) async -> [NodeID: [NodeID]] {
        var unreached: [NodeID: [NodeID]] = [:]
        for status in cluster.nodes.compactMap(\.status) { unreached[status.id] = status.links?.unreached ?? [] }
        // Hosts test their links once for all groups, and their replicas report none.
        guard options.group != nil, let hosts = try? ClientOptions.client(context, .admin, timeout: timeout) else {
            return unreached
        }
        for endpoint in cluster.nodes.compactMap(\.answeredAt) {
            guard let list = try? await hosts.groups(of: endpoint, onlyHost: true, timeout: timeout) else { continue }
            unreached[list.host] = list.unreachableHosts
        }
        await hosts.close()
        return unreached
    }
}
