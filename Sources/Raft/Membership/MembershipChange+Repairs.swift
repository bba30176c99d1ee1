// The configurations by which a member rejoins, and a standby replaces a voter. See `docs/internals/membership.md`.

extension ClusterConfiguration {
    /// Whether a member is still bound to an incarnation that is listed as removed. That tells later leaders that it has lost
    /// its vote only in order to rejoin, in a form that every release keeps.
    func isRetired(_ id: NodeID) -> Bool {
        guard !removed.isEmpty, let bound = member(id)?.incarnation else { return false }
        return removed.contains(Removed(id: id, incarnation: bound))
    }

    /// Whether a learner has been a member before, and waits for a vote.
    func isReturning(_ member: Member) -> Bool {
        member.isPromotedWhenReady && removed.contains { $0.id == member.id }
    }
}

extension MembershipChange {
    /// The next step from a member's old incarnation to its new one: a voter loses its vote, and a learner its binding.
    static func rejoining(_ id: NodeID, in configuration: ClusterConfiguration) -> Outcome {
        var members = configuration.members
        guard let at = members.firstIndex(where: { $0.id == id }) else { return .unchanged }
        // If the old incarnation was never bound, any that is not the new one serves.
        let old = ClusterConfiguration.Removed(
            id: id, incarnation: members[at].incarnation ?? Incarnation(rawValue: .max))
        let voters = configuration.voterSets[0]
        if voters.contains(id) {
            members[at].incarnation = old.incarnation
            return made([voters, voters.filter { $0 != id }], configuration, members: members, retiring: old)
        }
        members[at].incarnation = nil
        if configuration.isRetired(id), !members[at].isStandby { members[at].isPromotedWhenReady = true }
        return made([voters], configuration, members: members, retiring: old)
    }

    /// Gives a standby the vote of a silent member, which becomes a standby.
    static func replacing(_ id: NodeID, by standby: NodeID, in configuration: ClusterConfiguration) -> Outcome {
        var members = configuration.members
        guard let at = members.firstIndex(where: { $0.id == id }) else { return .unchanged }
        (members[at].isStandby, members[at].isPromotedWhenReady) = (true, false)
        let voters = configuration.voterSets[0]
        return made([voters, voters.filter { $0 != id } + [standby]], configuration, members: members)
    }
}
