/// The history of a cluster to which a node's log belongs. Each node sends it in its ``Hello``.
///
/// Two clusters that were bootstrapped with the same members have the same ``Hello/bootstrap``. This happens, for
/// example, when all initial members lose their disks and are bootstrapped again. The two histories have
/// different ids, so that a member with the old data and the new members refuse each other.
package struct ClusterHistory: Hashable, Sendable {
    /// The id of the history: ``ClusterConfiguration/historyID``.
    package var id: UInt64
    /// Whether the node knows that the configuration which set the id is committed. Until then another leader of the
    /// same cluster may still set a different id.
    package var isCommitted: Bool
    package init(id: UInt64, isCommitted: Bool) {
        self.id = id
        self.isCommitted = isCommitted
    }
}
