/// Decides whether a cluster, or one group on hosts, works without some of its members. Pure.
///
/// The others must include a majority of the voters in which each reaches each, in both directions. One voter that reaches
/// a majority is not enough, because it is not elected if its log is behind (Raft §5.4.1). That majority must also have the
/// data, and reach the zones that a commit needs.
package enum StopRules {
    package struct Member: Sendable {
        package let id: NodeID
        package var isVoter: Bool
        package var isWitness = false
        package var awaitsVote = false
        package var zone: String?

        // Whether the member itself has answered. The leader's view of a member that has just stopped is out of date.
        package var answers = true
        package var isFull = false
        /// Why it does not serve.
        package var problem: String?
        package var followsLeader = true
        /// The members that it is not known to reach. Empty for a release that reports no links, so that upgrades go on.
        package var unreached: [NodeID] = []

        /// Whether it is closed because its release changes results on purpose.
        package var differsOnPurpose = false

        // Whether the leader reports that the member's state differs.
        package var differs = false
        package var isReachedByLeader = true
        /// Why it stores no entries. Completes a sentence that begins with the member.
        package var stall: String?
        package var isCaughtUp = true

        package init(_ id: NodeID, isVoter: Bool = true) {
            self.id = id
            self.isVoter = isVoter
        }

        /// Why it does not count; nil if it does. Completes a sentence that begins with the member.
        package var fault: String? {
            if !answers { return "does not answer" }
            if isFull { return "has a full disk" }
            if let problem { return "does not serve: \(problem)" }
            if differs { return "has a state that differs" }
            if !isReachedByLeader { return "cannot be reached by the leader" }
            if !followsLeader { return "does not follow the leader" }
            return stall ?? (isCaughtUp ? nil : "is catching up")
        }

        fileprivate var takesPart: Bool { answers && !isFull && isReachedByLeader && followsLeader }

        package func isLinked(with other: Member) -> Bool {
            id == other.id || !(unreached.contains(other.id) || other.unreached.contains(id))
        }
    }

    package struct Group: Sendable {
        package var leader: NodeID?
        package var members: [Member]
        package var isJoint = false
        /// See ``CopyStatus/holders``; nil unless a witness votes.
        package var holders: [NodeID]?
        package var durableZones = 1

        package init(leader: NodeID?, members: [Member]) {
            self.leader = leader
            self.members = members
        }

        fileprivate var voters: [NodeID] { members.filter(\.isVoter).map(\.id) }
    }

    package enum Obstacle: Equatable, Sendable {
        case noLeader
        case votersChange
        case tooFewVoters(leftCount: Int)
        case noData
        case tooFewZones(leftCount: Int)
        /// The others would be enough if these links worked.
        case brokenLinks([BrokenLink])
    }

    /// Returns nil if all of `stopping` may stop together. Ids that are not members are ignored.
    package static func obstacle(toStopping stopping: Set<NodeID>, in group: Group) -> Obstacle? {
        guard group.leader != nil else { return .noLeader }
        guard !group.isJoint else { return .votersChange }
        // Closed members hold no state that is needed, so only the votes must remain. A new build may be their cure.
        let areClosed =
            group.members.allSatisfy { $0.differs || !stopping.contains($0.id) }
            && group.members.contains { stopping.contains($0.id) }
        // A closed leader serves nothing, and has no snapshot for a member that is behind.
        let isLeaderClosed = group.members.contains { $0.id == group.leader && $0.differs }
        let others = group.members.filter { !stopping.contains($0.id) }
        // Under load, an updated member stays closed until the rollout ends. Meanwhile one voter must keep the state that answered.
        let hasOpenVoter = others.contains { $0.fault == nil && $0.isVoter && !$0.isWitness }
        let left = others.filter { member in
            if member.fault == nil { return true }
            guard member.takesPart else { return false }
            return areClosed && (member.differs || isLeaderClosed) || member.differsOnPurpose && hasOpenVoter
        }
        if let shortage = shortage(among: left, in: group) { return shortage }
        if hasConnectedMajority(among: left, in: group) { return nil }
        return .brokenLinks(BrokenLink.among(left.map { ($0.id, $0.unreached) }))
    }

    /// The obstacle as a sentence, with the reason for each member that does not count.
    ///
    /// - Parameter noun: `node` or `host`.
    package static func refusal(ofStopping stopping: Set<NodeID>, in group: Group, noun: String = "node") -> String? {
        guard let obstacle = obstacle(toStopping: stopping, in: group) else { return nil }
        var parts: [String]
        switch obstacle {
        case .noLeader: return "no leader"
        case .votersChange: return "the voters are changing"
        case .tooFewVoters(let count):
            let needed = VoterQuorum.majority(of: group.voters.count)
            parts = ["a majority is \(needed) of the voters \(group.voters), and \(count) would be left"]
        case .noData:
            parts = ["no other voter would have every acknowledged write"]
        case .tooFewZones(let count):
            parts = ["each write needs copies in \(group.durableZones) zones, and \(count) would be left"]
        case .brokenLinks(let links):
            parts = ["too few of the others reach each other"] + BrokenLink.sentences(links, noun: noun)
        }
        for member in group.members where !stopping.contains(member.id) {
            if let fault = member.fault { parts.append("\(noun) \(member.id) \(fault)") }
            if member.awaitsVote { parts.append("\(noun) \(member.id) waits for its vote") }
        }
        return parts.joined(separator: "; ")
    }

    /// Why a member is not ready: it does not count, or a broken link of its own keeps another member from stopping.
    ///
    /// A member that is down makes no other one unready, and a link never makes the leader unready. Kubernetes sends clients
    /// only to ready members, and stops the others without asking.
    package static func unreadiness(of id: NodeID, in group: Group, noun: String = "node") -> String? {
        if let fault = group.members.first(where: { $0.id == id })?.fault { return "it \(fault)" }
        guard id != group.leader else { return nil }
        for other in group.members where other.id != id {
            guard case .brokenLinks(let links) = obstacle(toStopping: [other.id], in: group) else { continue }
            let own = links.filter { $0.from == id || $0.to == id }
            if let sentence = BrokenLink.sentences(own, noun: noun).first {
                return "\(sentence), so \(noun) \(other.id) must not stop"
            }
        }
        return nil
    }

    /// Why these members could not continue alone, even if all their links worked.
    private static func shortage(among left: [Member], in group: Group) -> Obstacle? {
        let voterCount = left.count(where: \.isVoter)
        guard voterCount >= VoterQuorum.majority(of: group.voters.count) else {
            return .tooFewVoters(leftCount: voterCount)
        }
        let data = left.filter { !$0.isWitness }
        guard data.contains(where: { $0.isVoter && group.holders?.contains($0.id) != false }) else { return .noData }
        let zoneCount = ZoneID.count(of: data.compactMap(\.zone))
        return group.durableZones > 1 && zoneCount < group.durableZones ? .tooFewZones(leftCount: zoneCount) : nil
    }

    /// Takes a voter with a broken link, and tries both without it and without the members that it is cut off from.
    /// Links between learners do not matter, because no learner leads.
    private static func hasConnectedMajority(among left: [Member], in group: Group) -> Bool {
        guard shortage(among: left, in: group) == nil else { return false }
        guard let voter = left.first(where: { $0.isVoter && !left.allSatisfy($0.isLinked) }) else { return true }
        return hasConnectedMajority(among: left.filter(voter.isLinked), in: group)
            || hasConnectedMajority(among: left.filter { $0.id != voter.id }, in: group)
    }
}
