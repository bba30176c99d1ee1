internal import Raft
internal import RaftStorage

/// How a replica ends.
struct ReplicaEnd: Sendable {
    var tombstone: Tombstone
    /// What the tombstone names; nil for the lineage of the replica.
    var lineage: [UInt64]?
    /// Why the data is set aside; nil erases it, if its generation is known.
    var reasonToKeep: String?
    /// Whether a new replica follows. After a crash in between, the next start creates it.
    var keepsMove = false
}

extension ReplicaEnd {
    /// - Parameter lineage: that of the deleted or the recovered group, if it is known.
    init(_ ending: EndingRules.Ending, lineage: [UInt64] = []) {
        let known = lineage.isEmpty ? nil : lineage
        switch ending {
        case .superseded:
            self.init(tombstone: .left, lineage: known, reasonToKeep: "it was recovered without this replica")
        case .probablyDeleted:
            self.init(tombstone: .deleted, lineage: lineage, reasonToKeep: "a group of its name was deleted")
        case .deleted: self.init(tombstone: .deleted, lineage: known)
        }
    }

    /// What the other ends of the replica's links are told.
    func linkEnd(of name: String, on host: NodeID) -> LinkEnd {
        guard tombstone == .deleted else { return LinkEnd("host \(host) has left group \(name)") }
        return LinkEnd("group \(name) was deleted", reasonToKeep == nil ? .groupDeleted : .ordinary)
    }

    /// Why the data of the stopped replica must be set aside; nil if it may be erased.
    ///
    /// A removed replica is set aside in three cases: its generation is unknown, it comes from an old copy of the
    /// directory, or it is a stopped voter of a group of actors.
    func reasonToSetAside(_ own: GroupReport, on host: NodeID, isOutdated: Bool, isPlanned: Bool) -> String? {
        guard own.last != .zero else { return nil }
        if let reasonToKeep { return reasonToKeep }
        // Of two copies of a directory, the one that is refused may have writes that the other lacked.
        let mayHoldMore = tombstone == .left && isOutdated
        // The planner replaces a voter that has stopped without an operator's word.
        let hasFailed = own.stopReason != nil && own.configuration?.isVoter(host) == true && isPlanned
        return own.generation == nil || mayHoldMore || hasFailed ? "it could not start, and was replaced" : nil
    }
}
