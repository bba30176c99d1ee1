// Describes a cluster to `StopRules` from the status of its nodes.

extension StopRules.Group {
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
