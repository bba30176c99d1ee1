// Describes the groups on hosts to `StopRules`.

extension GroupTable {
    /// The replicas of each host that has answered, by the name of their group.
    func replicasByHost() -> [NodeID: [String: GroupList.Replica]] {
        var replicas: [NodeID: [String: GroupList.Replica]] = [:]
        for list in lists {
            for replica in list.replicas { replicas[list.host, default: [:]][replica.group] = replica }
        }
        return replicas
    }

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

    private func refusals(ofStopping ids: Set<NodeID>) -> [(group: String, reason: String)] {
        let lists = lists
        let replicas = replicasByHost()
        return rows.compactMap { row in
            let best = row.replica
            // A learner may hold the only copy in its zone.
            let needed = best.voters + (best.durableZones > 1 ? best.learners : [])
            guard !ids.isDisjoint(with: needed) else { return nil }
            // A replica that has stopped adds nothing to its group, and may be waiting for the build that can run it.
            let haveStopped = ids.allSatisfy { replicas[$0]?[best.group]?.role == NodeRole.stopped.rawValue }
            if row.leader == nil, haveStopped { return nil }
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
            group.isJoint = best.isJoint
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
        member.differs = replica.closure != nil
        member.differsOnPurpose = replica.differsOnPurpose
        member.followsLeader = hasRole && replica.term == best.term && replica.leader == best.leader
        member.isCaughtUp = replica.movingFrom == nil && !replica.isLacking && !replica.isJoint && lag <= maximumLag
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
