/// A plan to continue a cluster after the permanent loss of a quorum: as a new cluster, from the data of one member.
///
/// Nothing in Raft makes this safe. Acknowledged writes that only the lost members had are gone. Entries that this
/// member has are treated as committed, even if they were never acknowledged. Recovery therefore happens only on an
/// operator's explicit command (`raft recover`).
///
/// The new cluster has this member alone, with a new incarnation (``Incarnation``) and a new cluster generation id
/// (``Hello/bootstrap``). Its log begins after a snapshot of everything that the member has, which carries both. If a
/// lost member returns, its generation id shows that it belongs to the old cluster, and it is refused on every link, in
/// both directions. Its node id can be used again with an empty directory.
package struct RecoveryPlan: Hashable, Sendable {
    /// The member whose data the new cluster begins with.
    package let survivor: Survivor
    /// The other members whose data was compared.
    package let others: [Survivor]
    /// The new incarnation of the surviving member.
    package let incarnation: Incarnation
    /// The generation id of the new cluster.
    package let mark: UInt64
    /// The entry with the configuration of the new cluster. Its index is far above everything that the old cluster can
    /// have written, so that the new cluster reuses no session, revision or lease id. Its term is above every term that
    /// the survivor has seen.
    package let id: LogID
    package let configuration: ClusterConfiguration
    /// The rule as it stands before any running member was asked.
    private let rule: RecoveryRule

    package var acceptsLoss: Bool { rule.acceptsLoss }

    /// - Parameters:
    ///   - survivor: The data to continue from.
    ///   - others: The data of all other members whose directories are available, so that none with more data is
    ///     overlooked.
    ///   - address: The new address of the node; nil if it has not changed.
    ///   - incarnation: A random incarnation that differs from the survivor's.
    ///   - mark: A random generation id. Two recoveries of one cluster are two clusters.
    /// - Throws: ``RaftError/Code/invalidConfiguration`` if the cluster needs no recovery, if another member must be
    ///   used, or if the directories do not belong together.
    package init(
        of survivor: Survivor, comparing others: [Survivor] = [], address: String? = nil, incarnation: Incarnation,
        mark: UInt64
    ) throws(RaftError) {
        try self.init(
            of: survivor, comparing: others, address: address, incarnation: incarnation, mark: mark,
            gap: nil)
    }

    /// - Parameters:
    ///   - gap: The number of indexes to skip; nil for the usual. A simulation uses a small gap, because it tracks each index.
    ///   - parent: The generation id of the old cluster, if the new one is to record it.
    ///   - condition: What is wrong with the data of the survivor and of `others`.
    ///   - foreign: Those of `others` that are known to be of another generation, although damage may have cost its id.
    ///   - succession: For a single cluster, instead of `parent`.
    ///   - group: The name of the group, on a host.
    package init(
        of survivor: Survivor, comparing others: [Survivor] = [], address: String? = nil, incarnation: Incarnation,
        mark: UInt64, gap: UInt64?, parent: UInt64? = nil, condition: Condition = Condition(),
        foreign: Set<NodeID> = [], succession: Succession? = nil, group: String? = nil
    ) throws(RaftError) {
        func refuse(_ reason: String) -> RaftError { RaftError(.invalidConfiguration, "recovery refused: \(reason)") }
        func isForeign(_ other: Survivor) -> Bool {
            if let own = survivor.generation, let theirs = other.generation, own != theirs { return true }
            return foreign.contains(other.node)
        }
        let me = survivor.node
        for (position, other) in others.enumerated() {
            guard other.cluster == survivor.cluster else {
                throw refuse("node \(other.node) is of cluster \(other.cluster), node \(me) of \(survivor.cluster)")
            }
            if isForeign(other), !survivor.hasReplaced(other) {
                throw refuse(
                    "nodes \(me) and \(other.node) are of different generations, whose logs end at \(survivor.last) and \(other.last). A restore or a recovery begins a new generation at a far higher index. Name only the directories of the one that is to continue"
                )
            }
            guard other.node != me, !others[..<position].contains(where: { $0.node == other.node }) else {
                throw refuse("two of the directories belong to node \(other.node); give one directory per member")
            }
        }
        let old = survivor.configuration
        guard !old.isWitness(me) else {
            throw refuse("node \(me) is a witness and holds no data; recover from another member")
        }
        guard !old.isRemoved(me, survivor.incarnation) else {
            throw refuse("node \(me) was removed from the cluster, which continued without it")
        }
        var rule = RecoveryRule(
            from: me, through: survivor.last, configuration: old, generation: parent ?? survivor.generationID)
        rule.voter = condition.voter(survivor)
        rule.ownLoss = condition.ownLoss
        rule.others = others.filter { !isForeign($0) }.map { condition.member($0, of: old) } + condition.answers
        rule.acceptsLoss = condition.acceptsLoss
        rule.succession = succession
        rule.group = group
        try rule.check()
        self.rule = rule
        guard let address = address ?? survivor.address else {
            throw refuse("node \(me) is not a member in its own log, so its address is unknown; give its address")
        }
        guard incarnation != survivor.incarnation, incarnation.rawValue != 0 else {
            throw refuse("the new incarnation of node \(me) must not be 0 or \(survivor.incarnation), the old one")
        }
        let term = max(survivor.hardState.currentTerm, survivor.last.term)
        var marking = succession
        // A drill stays one, or it would begin to make backups where production does.
        if survivor.generation.map(Succession.isDrill) == true { marking?.isDrill = true }
        let mark = marking?.generation(from: mark) ?? mark
        let usual = gap ?? IndexGap.length(mark)
        let gap = succession?.widening(usual, after: survivor.last) ?? usual
        guard let id = IndexGap.entry(behind: survivor.last, term: term, gap: gap) else {
            throw refuse("there is no term above \(term), or no index after \(survivor.last)")
        }
        self.survivor = survivor
        self.others = others
        self.incarnation = incarnation
        self.mark = mark
        self.id = id
        var seen = Dictionary(others.map { ($0.node, $0.incarnation) }) { first, _ in first }
        for answer in condition.answers where seen[answer.node] == nil { seen[answer.node] = answer.voter }
        var removed = Self.removed(survivor, seen, parent)
        if let succession {
            removed =
                removed.filter { !$0.isOfGeneration } + succession.successor(of: old, survivor.generation).asRemoved
        }
        configuration = try ClusterConfiguration(
            voterSets: [[me]],
            members: [.init(id: me, address: address, incarnation: incarnation, zone: old.zone(of: me))],
            removed: removed.limited(to: ClusterConfiguration.maximumRemovedCount), leaseWindow: old.leaseWindow,
            policy: old.policy.inherited
        ).continuing(nil)
    }

    /// Applies ``RecoveryRule`` again, with the answers of the old members that run. Call it before the recovery is carried out.
    ///
    /// - Returns: the losses that the operator has accepted.
    @discardableResult
    package func check(against answers: [OldMember]) throws(RaftError) -> [String] {
        var rule = self.rule
        rule.others += answers
        return try rule.check()
    }

    /// Returns the members that were removed earlier, then all members of the old cluster, with their incarnations as
    /// far as they are known.
    private static func removed(_ survivor: Survivor, _ seen: [NodeID: Incarnation], _ parent: UInt64?)
        -> [ClusterConfiguration.Removed]
    {
        let old = survivor.configuration
        var ids: Set<NodeID> = []
        var gone: [ClusterConfiguration.Removed] = []
        for member in survivor.knownMembers where ids.insert(member.id).inserted {
            let incarnation =
                member.id == survivor.node
                ? survivor.incarnation : member.incarnation ?? seen[member.id] ?? survivor.met[member.id]
            gone.append(.init(id: member.id, incarnation: incarnation))
        }
        if !ids.contains(survivor.node) { gone.append(.init(id: survivor.node, incarnation: survivor.incarnation)) }
        gone.sort { $0.id < $1.id }
        if let parent {
            gone.append(.init(ancestor: parent))
        }
        return old.records.filter { !gone.contains($0) } + gone
    }

    /// The old members that are left behind. Their data must never be started again.
    package var lost: [ClusterConfiguration.Removed] {
        configuration.removed.filter { gone in
            gone.id != survivor.node && survivor.knownMembers.contains { $0.id == gone.id }
                && !survivor.configuration.removed.contains(gone)
        }
    }

    /// The term and vote with which the new incarnation begins.
    package var hardState: HardState { HardState(currentTerm: id.term) }

    /// Returns the manifest of the snapshot after which the new log begins.
    ///
    /// - Parameter state: The manifest of a snapshot with the survivor's whole state.
    /// - Throws: ``RaftError/Code/invariantViolated`` if the snapshot does not end at the survivor's last entry.
    package func manifest(of state: SnapshotManifest) throws(RaftError) -> SnapshotManifest {
        guard state.last == survivor.last else {
            throw RaftError(
                .invariantViolated,
                "the state was built through \(state.last), but the log of node \(survivor.node) ends at \(survivor.last)"
            )
        }
        return state.beginning(at: id, configuration, mark: mark, builder: incarnation)
    }
}

extension RecoveryPlan {
    /// What the contents of the directories do not show.
    package struct Condition: Sendable {
        /// The members that could not serve in the old cluster.
        package var damaged: Set<NodeID> = []
        package var outvoted: Set<NodeID> = []
        /// See ``RecoveryRule/ownLoss``.
        package var ownLoss: String?
        package var acceptsLoss = false
        /// The members that have been asked already.
        package var answers: [OldMember] = []

        package init() {}

        /// The incarnation with which a member would vote if it were started; nil if it would not.
        fileprivate func voter(_ member: Survivor) -> Incarnation? {
            damaged.contains(member.node) || member.isContradicted ? nil : member.incarnation
        }

        fileprivate func member(_ other: Survivor, of configuration: ClusterConfiguration) -> OldMember {
            var member = OldMember(other.node, end: .at(other.last))
            member.voter = voter(other)
            if configuration.isWitness(other.node) || other.configuration.isWitness(other.node) {
                member.defect = .witness
            } else if other.configuration.isRemoved(other.node, other.incarnation) {
                member.defect = .removed
            } else if outvoted.contains(other.node) {
                member.defect = .outvoted
            } else if damaged.contains(other.node) {
                member.defect = .damaged
            }
            return member
        }
    }
}

extension ClusterConfiguration {
    /// Whether the cluster has had a recovery or a restore. Without a recorded ancestor, the gap before `last` shows it.
    package func followsRecovery(at last: LogID) -> Bool {
        last.index.rawValue >= IndexGap.minimum || !ancestors.isEmpty
    }
}

extension SnapshotManifest {
    /// Returns a manifest of the same state for the beginning of a new cluster. The log continues after `id`, the entry
    /// that holds its configuration.
    func beginning(
        at id: LogID, _ configuration: ClusterConfiguration, mark: UInt64, builder: Incarnation
    ) -> SnapshotManifest {
        SnapshotManifest(
            id: SnapshotID(builder: builder, number: 1), last: id, configuration: configuration, configurationID: id,
            bootstrap: mark, byteCount: byteCount, checksum: checksum, sessionBytes: sessionBytes)
    }
}
