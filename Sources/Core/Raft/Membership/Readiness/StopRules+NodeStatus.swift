// Describes a cluster to `StopRules` from the status of its nodes.

extension StopRules.Group {
    /// - Parameter statuses: one for each node that answers.
    package init(_ statuses: [NodeStatus]) {
        let leader = statuses.filter { $0.role == .leader }.max { $0.currentTerm < $1.currentTerm }
        guard let leader, let configuration = leader.configuration else {
            self.init(leader: nil, members: [])
            return
        }
        self.init(configuration, leader: leader.id)
        holders = leader.copies?.holders
        for at in members.indices {
            let id = members[at].id
            members[at].note(statuses.first { $0.id == id && $0.role != .stopped }, leader: leader)
        }
    }

    /// A group whose members and links are all sound.
    package init(_ configuration: ClusterConfiguration, leader: NodeID?) {
        let members = configuration.members.map { recorded in
            var member = StopRules.Member(recorded.id, isVoter: configuration.isVoter(recorded.id))
            member.isWitness = recorded.isWitness
            member.awaitsVote = recorded.isPromotedWhenReady
            member.zone = recorded.zone
            return member
        }
        self.init(leader: leader, members: members)
        isJoint = configuration.isJoint
        durableZones = configuration.policy.durableZones
    }

    /// The links as one follower knows them. Nil unless its leader tells it of the others: alone, it cannot tell a broken
    /// link from a member that is down.
    package init?(seenBy status: NodeStatus) {
        guard let configuration = status.configuration, let leader = status.leader?.id, let own = status.links,
            let told = status.missingLinks
        else { return nil }
        self.init(configuration, leader: leader)
        for at in members.indices {
            let id = members[at].id
            members[at].isReachedByLeader = id == status.id || !told.contains(BrokenLink(from: leader, to: id))
            members[at].unreached = id == status.id ? own.missing : told.filter { $0.from == id }.map(\.to)
        }
    }
}

extension StopRules.Member {
    fileprivate mutating func note(_ own: NodeStatus?, leader: NodeStatus) {
        answers = own != nil
        isFull = own?.logShortage != nil
        unreached = own?.links?.missing ?? []
        differs = leader.differingMembers.contains(id)
        guard id != leader.id else { return }
        let peer = leader.peers.first { $0.id == id }
        followsLeader = own?.leader?.id == leader.id
        isReachedByLeader = peer?.isReachable == true
        stall = peer?.incompatibility ?? peer?.stall
        isCaughtUp = peer?.steadyFor != nil
    }
}
