// Describes the groups on hosts to `MoveSafety`.

extension GroupTable {
    /// Judges the moves of `raft group replace-host`.
    struct MoveCheck {
        private var hosts: [NodeID: GroupList] = [:]
        private let replicas: [NodeID: [String: GroupList.Replica]]

        init(_ table: GroupTable) {
            replicas = table.replicasByHost()
            for list in table.lists { hosts[list.host] = list }
        }

        /// Returns why the move would leave its group less safe; nil if it would not.
        ///
        /// - Parameter group: the replica that knows most, with the voters that earlier moves leave.
        func refusal(of move: HostRetirement.Move, in group: GroupList.Replica) -> String? {
            guard group.voters.contains(move.source) else { return nil }
            let members = (group.voters + group.learners).map { describe($0, in: group) }
            var described = StopRules.Group(leader: nil, members: members)
            described.durableZones = Int(clamping: group.durableZones)
            let reason = MoveSafety.refusal(
                ofReplacing: move.source, by: describe(move.target, in: group), in: described)
            return reason.map {
                "group \(move.name) would be less safe with host \(move.target) in the place of host \(move.source): \($0)"
            }
        }

        private func describe(_ id: NodeID, in group: GroupList.Replica) -> StopRules.Member {
            let host = hosts[id]
            let replica = replicas[id]?[group.group]
            var member = StopRules.Member(id, isVoter: group.voters.contains(id))
            member.answers = host != nil
            member.zone = host?.zone ?? replica?.recordedZone
            member.unreached = host?.unreachableHosts ?? []
            member.problem = host?.problem
            member.isCaughtUp = replica != nil && replica?.role != NodeRole.stopped.rawValue
            return member
        }
    }

    /// Refuses to move these groups if one of them would be less safe afterwards.
    func checkMoves(of names: [String], from source: NodeID, to target: NodeID) throws(Failure) {
        let check = MoveCheck(self)
        let moved = Set(names)
        for group in rows.map(\.replica) where moved.contains(group.group) {
            let move = HostRetirement.Move(name: group.group, source: source, target: target)
            if let reason = check.refusal(of: move, in: group) {
                throw Failure(.refused, "\(reason). Nothing was changed")
            }
        }
    }
}
