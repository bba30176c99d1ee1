package import Raft
package import RaftProtocol
package import RaftStorage

/// What ``SharedServices`` need of the store beneath them: of a node's log, or of the shared log of a host.
package protocol ServedStore: Sendable {
    /// Nil if the store holds nothing to back up.
    var backups: (any BackupOrigin)? { get }
    /// - Returns: also the loop that writes the store's files.
    func makeScrubber() -> (scrubber: Scrubber, disk: any Loop)

    /// Nil for a host.
    var nodeStatus: NodeStatus? { get }
    var links: MemberLinks { get }
    /// Further metrics, by their names without `raft_`.
    var gauges: [String: Double] { get }
    /// Nil unless the store has keys and values.
    var access: (any AccessSource)? { get }
    /// The replicas that are closed, or whose groups take no writes.
    var differences: [HeldResponse.Item] { get }

    /// - Parameter done: called once, on any thread.
    func observeHealth(_ done: @escaping @Sendable (HealthObservation) -> Void)
}

extension HeldResponse.Item {
    /// Nil unless the node is closed, or knows of a stop of writes.
    ///
    /// - Parameter group: empty for a single node.
    package static func difference(in status: NodeStatus, group: String) -> Self? {
        if let closure = status.closure { return Self(id: "", group: group, kind: closedKind, key: "", text: closure) }
        return status.currentWriteStop.map { Self(id: "", group: group, kind: stopKind, key: "", text: $0) }
    }
}
