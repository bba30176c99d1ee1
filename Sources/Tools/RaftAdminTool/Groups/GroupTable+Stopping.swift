// Describes the groups on hosts to `StopRules`.

extension GroupTable {
    /// How many entries a replica may lag behind another that was asked a moment later.
    private static let maximumLag: UInt64 = 10_000

    /// Returns nil if these hosts may stop together.
    ///
    /// - Parameter earlier: if the same hosts have answered then, only groups that stood in the way both times count.
    func refusal(ofStopping ids: Set<NodeID>, after earlier: GroupTable? = nil) -> String? {
        var found = refusals(ofStopping: ids)
        if let earlier, earlier.lists.map(\.host) == lists.map(\.host) {
            let names = Set(earlier.refusals(ofStopping: ids).map(\.group))
            found.removeAll { !names.contains($0.group) }
        }
        return found.first.map {
            "group \($0.group): \($0.reason)" + (found.count > 1 ? "; \(found.count) groups need it" : "")
        }
    }

    /// Refuses to move groups off running hosts if their new voters would have no connected majority.
    func checkLinks(after moves: [HostRetirement.Move]) throws(Failure) {
        let unreached = Dictionary(lists.map { ($0.host, $0.unreachableHosts) }) { first, _ in first }
        let byGroup = Dictionary(grouping: moves, by: \.name)
        for row in rows {
            guard let leader = row.leader, let own = byGroup[row.replica.group],
                own.contains(where: { $0.source != $0.target && unreached[$0.source] != nil })
            else { continue }
            let voters = Set(row.replica.voters).subtracting(own.map(\.source)).union(own.map(\.target)).sorted()
            let links = SuccessorCheck.obstacles(among: voters, succeeding: leader, unreached: unreached)
            guard !links.isEmpty else { continue }
            let reasons = BrokenLink.sentences(links, noun: "host").joined(separator: "; ")
            throw Failure(
                .refused,
                "group \(row.replica.group) could elect no leader among the hosts \(voters): \(reasons). Nothing was changed; repair the network, and try again"
            )
        }
    }

    private func refusals(ofStopping ids: Set<NodeID>) -> [(group: String, reason: String)] {
        let lists = lists
        var replicas: [NodeID: [String: GroupList.Replica]] = [:]
        for list in lists {
            for replica in list.replicas { replicas[list.host, default: [:]][replica.group] = replica }
        }
        return rows.compactMap { row in
            let best = row.replica
            // A learner may hold the only copy in its zone.
            let needed = best.voters + (best.durableZones > 1 ? best.learners : [])
            guard !ids.isDisjoint(with: needed) else { return nil }
            let members = needed.map { id in
                Self.describe(id, lists.first { $0.host == id }, replicas[id]?[best.group], beside: best)
            }
            // Only another build helps a replica that has trapped, and it serves nobody meanwhile.
            let trapped = Set(needed.filter { replicas[$0]?[best.group]?.isTrapped == true })
            let othersAreSound = members.allSatisfy {
                trapped.contains($0.id) || $0.fault == nil || $0.answers && row.leader == nil
            }
            let servesNobody = members.allSatisfy { trapped.contains($0.id) || $0.fault != nil }
            if ids.count == 1, ids.isSubset(of: trapped), othersAreSound || servesNobody { return nil }
            var group = StopRules.Group(leader: row.leader, members: members)
            group.durableZones = Int(clamping: best.durableZones)
            return StopRules.refusal(ofStopping: ids, in: group, noun: "host").map { (best.group, $0) }
        }
    }

    private static func describe(
        _ id: NodeID, _ host: GroupList?, _ replica: GroupList.Replica?, beside best: GroupList.Replica
    ) -> StopRules.Member {
        var member = StopRules.Member(id, isVoter: best.voters.contains(id))
        member.answers = host != nil
        member.zone = host?.countedZone(in: replica)
        member.unreached = host?.unreachableHosts ?? []
        guard let replica, replica.generation == best.generation else {
            member.problem = "it has no replica"
            return member
        }
        let role = NodeRole(rawValue: replica.role)
        let hasRole = role == .leader || role == (member.isVoter ? .follower : .learner)
        let lag = best.applied - min(replica.applied, best.applied)
        // A leader's problem may be about another member, such as the one that is to stop.
        member.problem = host?.problem ?? (role == .leader || replica.onlyHolds ? nil : replica.problem)
        member.followsLeader = hasRole && replica.term == best.term && replica.leader == best.leader
        member.isCaughtUp = replica.movingFrom == nil && !replica.isLacking && lag <= maximumLag
        return member
    }
}

extension [GroupList] {
    /// What `raft member may-stop` says about a host after these answers; nil if it may stop.
    package func refusal(ofStopping id: NodeID) -> String? {
        table.refusal(ofStopping: [id])
    }

    /// Whether `raft group list` shows a problem of a host, a link or a group after these answers.
    package var showsTrouble: Bool {
        let table = table
        return contains { $0.problem != nil } || !table.brokenLinks.isEmpty || table.rows.contains { $0.problem != nil }
    }

    private var table: GroupTable { GroupTable(map { ("host \($0.host)", .success($0)) }) }
}
