/// What a scrubber needs of a running node to replace its damaged files. No method waits.
package protocol RepairableNode: Sendable {
    var status: NodeStatus { get }
    var makesSnapshots: Bool { get }
    func triggerSnapshot(completion: @escaping @Sendable (Result<SnapshotManifest, RaftError>) -> Void)
    /// Builds another snapshot, if this is the newest one.
    func replaceSnapshot(_ id: SnapshotID, because damage: RaftError)
    /// Purges the log, whatever peers need. Has no effect unless the newest snapshot covers `index`.
    func purgeDamagedLog(through index: LogIndex)
    /// Stops the node at once, with this reason.
    func stop(forDamage damage: RaftError)
}

extension RaftNode: RepairableNode {
    package var makesSnapshots: Bool { Machine.makesSnapshots }

    package func purgeDamagedLog(through index: LogIndex) { mailbox.post(.local(.logUnreadable(through: index))) }
    package func stop(forDamage damage: RaftError) { mailbox.post(.local(.writeFailed(damage))) }
}
