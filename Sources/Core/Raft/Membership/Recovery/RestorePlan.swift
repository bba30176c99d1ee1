/// A plan to start one member of a new cluster with the state of a saved snapshot. Each member is started in this way,
/// from the same file and the same list of members. Together they form a cluster that begins with that state.
///
/// What happens to the contents of the snapshot:
/// - The state and the client sessions are kept. If a client repeats a command that they include, it gets the first
///   reply.
/// - Ids that the old cluster created after the snapshot (sessions, revisions, leases) do not exist in the new one.
/// - The members are those of the list. Each has a vote, and none is bound to an incarnation yet, as after a bootstrap
///   (`docs/internals/safety/incarnations.md`). The old cluster's members, removed members, leadership preferences
///   and leases are forgotten. Its setting of copies is dormant until the members span enough zones.
///
/// The new cluster has its own generation id (``Hello/bootstrap``), a checksum of the snapshot, the cluster's name and
/// the members. Members that were restored from another file or with another list therefore refuse each other, and so
/// do members of the old and the new cluster. ``ClusterGeneration`` says what tells a repetition apart.
package struct RestorePlan: Hashable, Sendable {
    /// The manifest of the saved snapshot.
    package let source: SnapshotManifest
    package let cluster: String
    /// The member to start.
    package let node: NodeID
    /// The new incarnation of the member.
    package let incarnation: Incarnation
    package let configuration: ClusterConfiguration
    /// The entry with the configuration of the new cluster. Its index is far above everything that the old cluster can
    /// have written after the snapshot, and its term is above the snapshot's. All members have the same one.
    package let id: LogID
    /// The generation id of the new cluster. All members have the same one.
    package let mark: UInt64

    /// Plans a new cluster of `members`. `incarnation` must be random.
    ///
    /// Another `attempt` gives other log indexes. All members must use the same value.
    /// - Throws: ``RaftError/Code/invalidConfiguration`` if `node` is not in the list, if a member of the list has no
    ///   vote or is bound to an incarnation, if a witness has built the snapshot, or if there is no index or term after it.
    package init(
        of source: SnapshotManifest, cluster: String, node: NodeID, members: ClusterConfiguration,
        incarnation: Incarnation, attempt: UInt64 = 1
    ) throws(RaftError) {
        try self.init(
            of: source, cluster: cluster, node: node, members: members, incarnation: incarnation, attempt: attempt,
            Succession(supersedesSource: false))
    }

    package init(
        of source: SnapshotManifest, cluster: String, node: NodeID, members: ClusterConfiguration,
        incarnation: Incarnation, attempt: UInt64, _ succession: Succession
    ) throws(RaftError) {
        func refuse(_ reason: String) -> RaftError { RaftError(.invalidConfiguration, "restore refused: \(reason)") }
        if let reason = source.unfitnessAsBackup { throw refuse(reason) }
        let plain = try ClusterConfiguration(
            voters: members.members.map { .init(id: $0.id, address: $0.address) })
        guard members == plain else {
            throw refuse("the members \(members) are more than a list of voters; name ids and addresses only")
        }
        guard members.contains(node) else {
            throw refuse("the members \(members) do not name node \(node), which is to be started")
        }
        guard incarnation.rawValue != 0 else { throw refuse("the new incarnation of node \(node) must not be 0") }
        // The zero separates the name from the members: a name has no zero byte, and a manifest contains its own
        // length.
        var origin = source.encoded + Array(cluster.utf8) + [0] + members.encoded
        let generation = succession.successor(
            of: source.configuration, source.bootstrap, attempt: attempt, hasSeveralMembers: members.voters.count > 1)
        // A sole member needs nobody's agreement, so a repetition gets indexes of its own too.
        if members.voters.count == 1, let time = generation.time { origin.put(time) }
        let usual =
            IndexGap.length(StableHash.fnv(origin), attempt: attempt)
            + (generation.superseded.isEmpty ? 0 : IndexGap.ofSuccessor)
        let gap = succession.widening(usual, after: source.last)
        guard let id = IndexGap.entry(behind: source.last, term: source.last.term, gap: gap) else {
            throw refuse("no entry can follow entry \(source.last) of the snapshot")
        }
        self.source = source
        self.cluster = cluster
        self.node = node
        self.incarnation = incarnation
        configuration = try ClusterConfiguration(
            voterSets: members.voterSets, members: members.members,
            removed: generation.asRemoved,
            policy: source.configuration.policy.inherited)
        self.id = id
        // Include the entry, so that a release which chooses another one creates a different cluster.
        for number in [id.index.rawValue, succession.revisionFloor] + generation.sharedRecords {
            origin.put(number)
        }
        mark = succession.generation(from: StableHash.fnv(origin))
    }

    /// The term and vote with which the member begins.
    package var hardState: HardState { HardState(currentTerm: id.term) }

    /// The manifest of the snapshot after which the new log begins.
    package var manifest: SnapshotManifest { manifest(of: source) }

    /// Returns the same manifest for a state that was written again.
    package func manifest(of state: SnapshotManifest) -> SnapshotManifest {
        state.beginning(at: id, configuration, mark: mark, builder: incarnation)
    }
}
