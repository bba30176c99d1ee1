/// What the data directory of a member says about its cluster. It is read while the node is not running.
package struct Survivor: Hashable, Sendable {
    package var cluster: String
    package var node: NodeID
    package var incarnation: Incarnation
    package var hardState: HardState
    /// The last entry of the log, or of the snapshot that has replaced the log.
    package var last: LogID
    /// The last entry of the newest snapshot, or nil if there is none. Everything through it is known to be committed.
    package var snapshot: LogID?
    /// The newest configuration, committed or not.
    package var configuration: ClusterConfiguration
    package var configurationID: LogID
    /// The configuration before the newest one, if it is still known.
    package var configurationBefore: ClusterConfiguration?
    /// The first incarnation that this member accepted of each other member.
    package var met: [NodeID: Incarnation]
    /// See ``Hello/bootstrap``; nil if it is not known.
    package var generation: UInt64?
    /// Whether a leader has contradicted its committed entries, so that it never votes again.
    package var isContradicted = false
    /// The fingerprint of the ``ZoneSetting`` with which it ran, or else that of its recorded zone.
    package var zoneSetting: Incarnation?

    package init(
        cluster: String, node: NodeID, incarnation: Incarnation, hardState: HardState, last: LogID, snapshot: LogID?,
        configuration: ClusterConfiguration, configurationID: LogID,
        configurationBefore: ClusterConfiguration? = nil, met: [NodeID: Incarnation] = [:]
    ) {
        self.cluster = cluster
        self.node = node
        self.incarnation = incarnation
        self.hardState = hardState
        self.last = last
        self.snapshot = snapshot
        self.configuration = configuration
        self.configurationID = configurationID
        self.configurationBefore = configurationBefore
        self.met = met
    }

    /// - Parameters:
    ///   - recovered: The contents of its log.
    ///   - snapshots: The complete snapshots, newest first.
    ///   - isReadable: Reads a whole snapshot to check it. Called only for a snapshot that is about to replace the log.
    /// - Throws: ``RaftError/Code/corrupt`` if the log and the snapshots do not fit together, or
    ///   ``RaftError/Code/wrongDirectory`` if the node has never belonged to a cluster.
    package init(
        cluster: String, node: NodeID, recovered: RecoveredLog, snapshots: [SnapshotManifest],
        met: (NodeID) -> Incarnation?, isReadable: (SnapshotManifest) -> Bool
    ) throws(RaftError) {
        let recovery = try SnapshotRecovery(recovered, snapshots, isReadable: isReadable)
        guard let configuration = recovery.membership.current else {
            throw RaftError(
                .wrongDirectory,
                "node \(node) of cluster \(cluster) has no member list: it has never been part of a cluster, so there is nothing to recover"
            )
        }
        self.init(
            cluster: cluster, node: node, incarnation: recovered.incarnation, hardState: recovered.hardState,
            last: recovery.log.last, snapshot: recovery.snapshots.first?.last, configuration: configuration,
            configurationID: recovery.membership.currentID, configurationBefore: recovery.membership.before)
        generation = recovery.membership.clusterGenerationID
        isContradicted = recovery.log.index(in: met(.contradictionKey)) != nil
        let recorded = configuration.zone(of: node).map { Incarnation(rawValue: ZoneSetting.fingerprint(of: $0)) }
        zoneSetting = met(.zoneKey) ?? recorded
        for id in knownMembers.map(\.id) where id != node {
            if let incarnation = met(id) { self.met[id] = incarnation }
        }
    }

    /// The id of its ``ClusterGeneration``; nil if it is not known.
    package var generationID: UInt64? { generation.map { configuration.generation(id: $0).id } }

    /// The members of the newest configuration, then those of the one before it. Members of both are listed twice.
    package var knownMembers: [ClusterConfiguration.Member] {
        configuration.members + (configurationBefore?.members ?? [])
    }

    /// Whether this log is more up to date than the other one, as in an election (§5.4.1).
    package func isFurther(than other: Survivor) -> Bool { last > other.last }

    /// Whether a directory of another generation is older by every sign. Terms alone say nothing across generations,
    /// because a superseded one may have held more elections than its successor.
    func hasReplaced(_ other: Survivor) -> Bool {
        guard isFurther(than: other), !other.hasSuperseded(self) else { return false }
        let isDrill = generation.map(Succession.isDrill) == true
        return hasSuperseded(other) || (!isDrill && last.index > other.last.index)
    }

    private func hasSuperseded(_ other: Survivor) -> Bool {
        other.generation.map { configuration.ancestors.contains(other.configuration.generation(id: $0).id) } == true
    }

    /// The address of the node, or its last address as far as it knows.
    package var address: String? {
        configuration.address(of: node) ?? configurationBefore?.address(of: node)
    }
}
