struct MemberMayStop: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "may-stop",
        abstract: "Ask whether a node or a host may be stopped now.",
        discussion: """
            It may if the others can elect a leader and commit without it. Only members that answer, have caught up and have \
            room count. For a host, that must hold in each of its groups. The answer reserves nothing, so stop one at a time.

            Exit codes:
              0 it may stop
              1 it may not; the message says why
              2 wrong usage
              3 there is no such member
              4 nobody answers
            """)

    @Argument(help: "The id of the node or the host.", transform: { try NodeArgument(parsing: $0) })
    var id: NodeArgument

    @OptionGroup var options: ClientOptions

    func run() async throws {
        let member = id.id
        let obstacle = try await options.withAdmin { try await Self.obstacle(toStopping: member, $0, $1) }
        if let obstacle {
            throw Failure(.refused, "member \(member) may not stop now: \(MemberText.escaped(obstacle))")
        }
        try Group.say("member \(member) may stop", options)
    }

    private static func obstacle(toStopping id: NodeID, _ client: AdminClient, _ context: ClusterContext) async throws
        -> String?
    {
        guard let table = try await groups(client, context) else {
            let status = try await Status.gather(client, context)
            return try StopRules.obstacle(toStopping: id, in: status)
        }
        let obstacle = try StopRules.obstacle(toStopping: id, in: table)
        guard obstacle != nil, client.hasTime(.seconds(3)), table.lists.count == table.hosts.count else {
            return obstacle
        }
        // Groups that were just being created, deleted or handed over are in order by then.
        try await Task.sleep(for: .milliseconds(1500))
        let later = try await GroupTable(client, context)
        return try StopRules.obstacle(toStopping: id, in: later, after: table)
    }

    /// Nil for single nodes.
    @inline(never)  // Swift 6.3 crashes when it optimizes this together with its caller.
    private static func groups(_ client: AdminClient, _ context: ClusterContext) async throws -> GroupTable? {
        do { return try await GroupTable(client, context) } catch let error as RaftClientError
            where error.code == .refused
        { return nil }
    }
}

/// Decides whether the others do without a member. Pure.
enum StopRules {
    /// How many entries a replica may lag behind another that was asked a moment later.
    private static let maximumLag: UInt64 = 10_000

    /// Returns nil if it may stop.
    static func obstacle(toStopping id: NodeID, in cluster: ClusterStatus) throws(Failure) -> String? {
        guard let leader = cluster.leading else { return cluster.leaderNote }
        guard leader.members.contains(where: { $0.id == id }) else {
            throw Failure(.absent, "node \(id) is not a member; the members are \(leader.members.map(\.id))")
        }
        if leader.isJoint { return "the voters are changing" }
        var faults: [NodeID: String] = [:]
        for member in leader.members { faults[member.id] = fault(of: member, leader, cluster) }
        faults[id] = nil
        let left = leader.members.filter { $0.id != id && faults[$0.id] == nil }
        let reasons = faults.sorted { $0.key < $1.key }.map { "; node \($0) \($1)" }.joined()
        let voters = leader.members.filter(\.isVoter).map(\.id)
        if let shortage = shortage(of: voters, left: left.map(\.id)) {
            let waiting = leader.members.filter(\.isPromotedWhenReady).map { "; node \($0.id) waits for its vote" }
            return shortage + reasons + waiting.joined()
        }
        let data = left.filter { !$0.isWitness }
        let holders = leader.copies?.holders ?? voters
        guard data.contains(where: { $0.isVoter && holders.contains($0.id) }) else {
            return "no other voter would have every acknowledged write\(reasons)"
        }
        let (zoneCount, wanted) = (Set(data.compactMap(\.zone)).count, leader.policy.durableZones)
        guard wanted > 1, zoneCount < wanted else { return nil }
        return "each write needs copies in \(wanted) zones, and \(zoneCount) would be left\(reasons)"
    }

    private static func fault(of member: MemberStatus.Member, _ leader: MemberStatus, _ cluster: ClusterStatus)
        -> String?
    {
        // The leader's view of a member that has just stopped is out of date, and so is its view of the disk.
        guard let own = cluster.nodes.first(where: { $0.id == member.id.rawValue })?.status else {
            return "does not answer"
        }
        if own.logShortage != nil { return "has a full disk" }
        if let reason = own.stopReason ?? own.unavailableReason { return "does not serve: \(reason)" }
        if leader.differingMembers.contains(member.id) { return "has a state that differs" }
        guard member.id != leader.id else { return nil }
        guard let peer = leader.peers.first(where: { $0.id == member.id }), peer.isReachable else {
            return "cannot be reached by the leader"
        }
        return peer.incompatibility ?? peer.stall ?? (peer.steadyFor == nil ? "is catching up" : nil)
    }

    /// - Parameter earlier: if the same hosts have answered then, only groups that stood in the way both times count.
    static func obstacle(toStopping id: NodeID, in table: GroupTable, after earlier: GroupTable? = nil)
        throws(Failure) -> String?
    {
        var found = try obstacles(toStopping: id, in: table)
        if let earlier, earlier.lists.map(\.host) == table.lists.map(\.host) {
            let names = Set(try obstacles(toStopping: id, in: earlier).map(\.group))
            found.removeAll { !names.contains($0.group) }
        }
        return found.first.map {
            "group \($0.group): \($0.reason)" + (found.count > 1 ? "; \(found.count) groups need it" : "")
        }
    }

    private static func obstacles(toStopping id: NodeID, in table: GroupTable) throws(Failure) -> [(
        group: String, reason: String
    )] {
        let lists = table.lists
        let rows = table.rows.filter { $0.replica.voters.contains(id) }
        guard !rows.isEmpty || lists.contains(where: { $0.host == id }) else {
            throw Failure(.absent, "no group has a host \(id), and none answers with that id")
        }
        let replicas = Dictionary(grouping: lists.flatMap { list in list.replicas.map { (list, $0) } }, by: \.1.group)
        return rows.compactMap { row in
            let best = row.replica
            let left = (replicas[best.group] ?? []).filter { list, replica in
                list.host != id && list.problem == nil && counts(replica, beside: best)
            }
            var shortage = row.leader == nil ? "no leader" : shortage(of: best.voters, left: left.map(\.0.host))
            let zoneCount = Set(left.compactMap(\.0.zone)).count
            if shortage == nil, best.durableZones > 1, zoneCount < best.durableZones {
                shortage = "each write needs copies in \(best.durableZones) zones, and \(zoneCount) would be left"
            }
            return shortage.map { (best.group, $0 + (row.leader == nil ? "" : row.problem.map { "; \($0)" } ?? "")) }
        }
    }

    private static func counts(_ replica: GroupList.Replica, beside best: GroupList.Replica) -> Bool {
        // A leader's problem may be about another member, such as the one that is to stop.
        (replica.role == "leader" || replica.role == "follower" && replica.problem == nil) && replica.movingFrom == nil
            && !replica.isLacking && replica.generation == best.generation && replica.term == best.term
            && replica.leader == best.leader
            && replica.applied + maximumLag >= best.applied
    }

    private static func shortage(of voters: [NodeID], left: [NodeID]) -> String? {
        let (count, needed) = (voters.count(where: left.contains), voters.count / 2 + 1)
        return count < needed ? "a majority is \(needed) of the voters \(voters), and \(count) would be left" : nil
    }
}
