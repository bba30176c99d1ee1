// Describes single nodes to `StopRules`.

extension ClusterStatus {
    /// Returns nil if they may stop together.
    func refusal(ofStopping ids: Set<NodeID>) -> String? {
        guard let leader = leading else { return leaderNote }
        var group = StopRules.Group(leader: leader.id, members: leader.members.map { describe($0, leader) })
        group.isJoint = leader.isJoint
        group.holders = leader.copies?.holders
        group.durableZones = leader.policy.durableZones
        return StopRules.refusal(ofStopping: ids, in: group)
    }

    private func describe(_ recorded: MemberStatus.Member, _ leader: MemberStatus) -> StopRules.Member {
        let own = nodes.compactMap(\.status).first { $0.id == recorded.id }
        var member = StopRules.Member(recorded.id, isVoter: recorded.isVoter)
        member.isWitness = recorded.isWitness
        member.awaitsVote = recorded.isPromotedWhenReady
        member.zone = recorded.changedZone == nil ? recorded.zone : nil
        member.answers = own != nil
        member.isFull = own?.logShortage != nil
        member.problem = own?.stopReason ?? own?.unavailableReason
        member.unreached = own?.links?.missing ?? []
        member.differs = own?.isClosed == true || leader.differingMembers.contains(member.id)
        member.differsOnPurpose = own?.differsOnPurpose == true
        guard member.id != leader.id else { return member }
        let peer = leader.peers.first { $0.id == recorded.id }
        member.followsLeader = own?.leader?.id == leader.id
        member.isReachedByLeader = peer?.isReachable == true
        member.stall = peer?.incompatibility ?? peer?.stall
        member.isCaughtUp = peer?.steadyFor != nil && own?.isJoint != true
        return member
    }
}

extension [MemberStatus] {
    /// What `raft member may-stop` says about a node after these answers; nil if it may stop.
    package func refusal(ofStopping id: NodeID) -> String? {
        let answers = map { ("node \($0.id)", Result<MemberStatus, RaftClientError>.success($0)) }
        return ClusterStatus(cluster: first?.cluster ?? "", answers: answers).refusal(ofStopping: [id])
    }
}
