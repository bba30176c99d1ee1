/// The configurations in the log. The newest one is in force, committed or not. A truncation restores the one before it
/// (§6).
struct MembershipHistory: Sendable {
    /// `members` is the entry that last changed the members. It is an earlier entry if this one only binds members to
    /// their incarnations.
    private var entries: [(id: LogID, configuration: ClusterConfiguration, members: LogID)] = [] {
        didSet { summarize() }
    }
    /// How often the configurations have changed. What follows from them is stored, because every step needs it.
    private(set) var changeCount = 0
    /// The timers of the configuration in force.
    private(set) var timing: ClusterTiming?
    /// Whether a leader has nothing to add to the configuration in force: it is not joint, and binds every member.
    private(set) var isComplete = false
    /// The id of its history, and the first of these entries that names it.
    private var history: (id: UInt64, since: LogIndex)?

    /// The configuration in force, or nil if the node does not belong to a cluster yet.
    private(set) var current: ClusterConfiguration?
    private(set) var currentID = LogID.zero
    /// The entry that last changed the members. Entries that only bind incarnations do not count.
    var membersID: LogID { entries.last?.members ?? .zero }

    /// The configuration that would be restored if a truncation removed the last change of the members, or nil if it is
    /// not known.
    var before: ClusterConfiguration? { entries.last { $0.members != membersID }?.configuration }

    /// The newest configuration that is committed through `index`, or nil if there is none.
    func newest(committedThrough index: LogIndex) -> ClusterConfiguration? {
        entries.last { $0.id.index <= index }?.configuration
    }

    /// The newest configuration in which the node votes, among those that a later leader may still put in force: from the
    /// newest one that is committed through `index` on.
    func newest(inWhichVotes id: NodeID, committedThrough index: LogIndex) -> ClusterConfiguration? {
        for entry in entries.reversed() {
            if entry.configuration.isVoter(id) { return entry.configuration }
            if entry.id.index <= index { break }
        }
        return nil
    }

    /// The longest lease window by which a leader may hold a lease, or nil if there can be no lease.
    ///
    /// This is not the window of the configuration in force. The newest configuration may never be committed, and later
    /// leaders would then use the one before it. A configuration is appended only when the previous one is committed,
    /// to revert it, once to commit without a lost zone, or once to reach the lowest versions. So of any five consecutive
    /// ones the first is committed, and no lease depends on those before it.
    private(set) var leaseWindow: Duration?

    private mutating func summarize() {
        changeCount += 1
        current = entries.last?.configuration
        currentID = entries.last?.id ?? .zero
        timing = current?.policy.timing
        leaseWindow = entries.suffix(5).compactMap(\.configuration.leaseWindow).max()
        (history, isComplete) = (nil, false)
        guard let current, let id = current.historyID else { return }
        history = entries.first { $0.configuration.historyID == id }.map { (id, $0.id.index) }
        isComplete = !current.isJoint && current.members.allSatisfy { $0.incarnation != nil }
    }

    /// Returns the cluster history that the log belongs to, or nil if no configuration names one.
    func history(committedThrough index: LogIndex) -> ClusterHistory? {
        history.map { ClusterHistory(id: $0.id, isCommitted: $0.since <= index) }
    }

    /// The cluster generation id: the checksum of the configuration in entry 1. Nil if this node does not know that
    /// entry.
    private(set) var clusterGenerationID: UInt64?

    mutating func append(_ configuration: ClusterConfiguration, at id: LogID) {
        if id.index == 1 { clusterGenerationID = configuration.bootstrapID }
        let isBinding = entries.last?.configuration.hasSameMembers(as: configuration) ?? false
        entries.append((id, configuration, isBinding ? membersID : id))
    }

    /// Replaces all configurations, committed or not, by that of a snapshot, which is the newest one at or before its
    /// last entry (openraft #1808). The snapshot does not say which entry last changed the members, but this node may
    /// know it.
    mutating func reset(to manifest: SnapshotManifest) {
        let id = manifest.configurationID
        let members = entries.last { $0.id == id }?.members ?? id
        entries = [(id, manifest.configuration, members)]
        clusterGenerationID = manifest.bootstrap ?? clusterGenerationID
    }

    /// Removes the configurations after `index`. Returns whether the configuration in force changed.
    mutating func truncate(through index: LogIndex) -> Bool {
        let before = entries.count
        if index == 0 { clusterGenerationID = nil }
        while let last = entries.last, last.id.index > index { entries.removeLast() }
        return entries.count != before
    }

    /// Removes the configurations before the newest committed one. They can no longer be restored.
    mutating func commit(through index: LogIndex) {
        while entries.count > 1, entries[1].id.index <= index { entries.removeFirst() }
    }

}

extension ClusterConfiguration {
    /// The generation id of a cluster that began with this configuration. It distinguishes clusters that were
    /// bootstrapped separately. It is not a means of access control.
    package var bootstrapID: UInt64 { StableHash.fnv(encoded) }

}
