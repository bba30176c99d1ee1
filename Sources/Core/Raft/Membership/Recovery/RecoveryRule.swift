/// Decides whether a cluster or a group may be recovered from one member, by what is known about the others.
///
/// A recovery stops the old cluster, so it is refused while that can continue, or while a better survivor exists. No flag
/// overrides that, because the operator has a way on that loses nothing. If entries are known that no recovery can simply
/// keep, the operator must accept their loss. A member that is silent counts as lost: that is what the operator says by
/// recovering.
package struct RecoveryRule: Hashable, Sendable {
    /// The member to recover from.
    package var node: NodeID
    /// The last entry that the recovery keeps.
    package var last: LogID
    /// Nil if the survivor cannot tell.
    package var configuration: ClusterConfiguration?
    package var generation: UInt64?
    /// The incarnation with which the survivor could still vote in the old cluster; nil if it cannot start.
    package var voter: Incarnation?
    /// What is wrong with the survivor's own data, as a sentence; nil if the recovery keeps all of it.
    package var ownLoss: String?
    package var others: [OldMember] = []
    package var acceptsLoss = false
    /// Nil for a group, which has neither drills nor further generations to supersede.
    package var succession: Succession?
    /// The name of the group; nil for a cluster of single nodes.
    package var group: String?

    package init(from node: NodeID, through last: LogID, configuration: ClusterConfiguration?, generation: UInt64?) {
        self.node = node
        self.last = last
        self.configuration = configuration
        self.generation = generation
    }

    /// - Returns: the losses that the operator has accepted, as sentences.
    /// - Throws: ``RaftError/Code/invalidConfiguration`` with the way on. Its cause is a ``LongerLog`` if that is the reason.
    @discardableResult
    package func check() throws(RaftError) -> [String] {
        let members = others.filter { !isIrrelevant($0) }
        if let led = members.first(where: \.hasLeader) {
            throw refusal(
                "\(name(led.node)) answers, and \(cluster) has a leader. Start \(name(node)) as usual, or replace it. If the majority was lost just now, repeat this; to give up the members that run, stop them first\(group == nil ? ", or revoke their certificates" : "")"
            )
        }
        if let unasked = members.first(where: \.refusesQuestion), case .unknown(let reason) = unasked.end {
            throw refusal(
                "\(name(unasked.node)) \(reason), so \(cluster) may be healthy. Use the certificates with which \(name(node)) calls the members, including RAFT_PEER_CERT, RAFT_PEER_KEY and RAFT_PEER_CA. To give \(name(unasked.node)) up, stop it, block its address, or revoke its certificate"
            )
        }
        if let foreign = members.first(where: isForeign) {
            throw refusal(
                "\(name(foreign.node)) runs another generation of \(cluster), from a recovery, a restore or a bootstrap. Add \(name(node)) to that one, or stop \(name(foreign.node)) first"
            )
        }
        let ahead = members.filter { $0.isAhead(of: last) }.sorted { $0.last ?? .zero > $1.last ?? .zero }
        if let better = ahead.first(where: { $0.defect == nil }) {
            throw refusal(
                "\(name(better.node)) holds more: \(comparison(better)); recover from \(name(better.node)). To go on without it, \(dismissal(better.node))",
                LongerLog(node: better.node, isUsable: true))
        }
        try checkMajorityIsLost(among: members.filter { !$0.isAhead(of: last) })
        let losses = [ownLoss].compactMap(\.self) + ahead.map(loss) + doubts(about: members)
        guard losses.isEmpty || acceptsLoss else {
            let flag = group == nil ? "--accept-loss" : "--accept-loss (acceptsLoss)"
            throw refusal(
                "\(losses.joined(separator: "; ")). Acknowledged writes may be lost. \(flag) recovers the entries through \(last)",
                ahead.first.map { LongerLog(node: $0.node, isUsable: false) })
        }
        return losses
    }

    private func isForeign(_ member: OldMember) -> Bool {
        guard let generation, let theirs = member.generation else { return false }
        return theirs != generation
    }

    /// Whether a member is of a generation that has been given up, or is on the other side of a drill.
    private func isIrrelevant(_ member: OldMember) -> Bool {
        guard isForeign(member), let generation, let theirs = member.generation else { return false }
        let superseded = (configuration?.ancestors ?? []) + (succession?.others ?? [])
        return superseded.contains(theirs) || Succession.isDrill(theirs) != Succession.isDrill(generation)
    }

    /// - Parameter members: those that would vote for the survivor.
    private func checkMajorityIsLost(among members: [OldMember]) throws(RaftError) {
        // A drill runs on copies, beside a cluster that still has its quorum.
        guard succession?.isDrill != true, let configuration else { return }
        let voters = [(node, voter)] + members.map { ($0.node, $0.voter) }
        let bound = voters.filter { id, incarnation in
            guard let incarnation, let member = configuration.member(id) else { return false }
            return member.incarnation == nil || member.incarnation == incarnation
        }
        let present = Set(bound.map(\.0)).sorted()
        guard VoterQuorum(configuration).isReached(where: present.contains) else { return }
        guard let other = present.last(where: { $0 != node }) else {
            throw refusal("\(name(node)) is the only voter of \(cluster) and needs no other member; start it")
        }
        throw refusal(
            "\(noun)s \(present) are a majority of the voters \(configuration.voters): the quorum is not lost; start them. If they cannot serve, go on without \(name(other)): \(dismissal(other))"
        )
    }

    private func loss(at member: OldMember) -> String {
        let other = name(member.node)
        return switch member.defect {
        case .witness: "\(other), a witness, knows of writes that are only on a missing member: \(comparison(member))"
        case .damaged: "\(other) is damaged, but holds more: \(comparison(member))"
        case .outvoted: "\(other) has an outvoted state, but holds more: \(comparison(member))"
        case .removed, nil: "\(other) was removed, but holds more: \(comparison(member))"
        }
    }

    /// The members that may hold more. Their directories settle that.
    private func doubts(about members: [OldMember]) -> [String] {
        members.compactMap { member in
            guard case .unknown(let reason) = member.end,
                !members.contains(where: { $0.node == member.node && $0.last != nil })
            else { return nil }
            return "\(name(member.node)) \(reason)"
        }
    }

    // MARK: Words

    private var noun: String { group == nil ? "node" : "host" }
    private var cluster: String { group.map { "group \($0)" } ?? "the cluster" }
    private func name(_ id: NodeID) -> String { "\(noun) \(id)" }

    private func comparison(_ member: OldMember) -> String {
        guard let theirs = member.last else {
            return "its log is newer than that of \(name(node)), which ends at \(last)"
        }
        return "its log ends at \(theirs), that of \(name(node)) at \(last)"
    }

    private func dismissal(_ id: NodeID) -> String {
        guard let group else { return "stop it, and do not name it in --compare" }
        return "stop that host, or set a stopped replica aside with `raft group delete \(group) --on \(id)`"
    }

    private func refusal(_ reason: String, _ cause: LongerLog? = nil) -> RaftError {
        RaftError(.invalidConfiguration, "recovery refused: \(reason)", cause: cause)
    }
}

/// The cause of a refused recovery: another member has entries that the survivor lacks.
package struct LongerLog: Sendable {
    package let node: NodeID
    /// Whether that member is the one to recover from. Otherwise the loss must be accepted.
    package let isUsable: Bool
}
