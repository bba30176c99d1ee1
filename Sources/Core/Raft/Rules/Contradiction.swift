// A leader whose log contradicts a committed entry was elected by members that have lost it, such as old copies. This node may
// have the last copy, so it takes no further part. It keeps running, so that the status says why.

extension NodeState {
    static let textOfContradiction = "it has stopped, because another member has a different history"

    /// The last entry that this node knows to be committed, also from before its start.
    var knownCommit: LogIndex { max(commitIndex, commitIndexAtStart) }

    /// Whether an entry of a leader cannot be in a log with the entries that are committed here.
    func contradicts(_ entry: LogID) -> Bool {
        guard entry.index <= knownCommit else { return false }
        return log.term(at: entry.index).map { $0 != entry.term } ?? (entry.term > log.purged.term)
    }

    /// The same for a leader's snapshot.
    func contradicts(_ manifest: SnapshotManifest) -> Bool {
        if contradicts(manifest.last) { return true }
        guard let term = log.term(at: knownCommit) else { return false }
        let committed = LogID(term: term, index: knownCommit)
        return manifest.configuration.policy.termStarts.contains { $0.excludes(committed) }
    }

    /// Whether a contradiction at `index` proves that entries are lost.
    ///
    /// A node can apply a commit, and crash before the term of that commit is durable. A leader of an earlier term then
    /// contradicts it without any fault, but commits nothing there.
    func isLossProven(at index: LogIndex, by request: AppendRequest) -> Bool {
        commitIndex > commitIndexAtStart || request.leaderCommit >= index
    }

    mutating func stopForContradiction(of entry: LogID, _ effects: inout Effects) {
        stopForGood("stopped at the leader's entry \(entry)", &effects)
    }

    /// Stops a sole member whose cluster has gone on with other members. The caller ends its role.
    mutating func stopAsOutgrown(knownBy member: NodeID, _ effects: inout Effects) {
        stopForGood("stopped by node \(member)", &effects)
    }

    /// Stops voting and following. A restart forgets what is committed, so the record is durable.
    private mutating func stopForGood(_ occasion: String, _ effects: inout Effects) {
        guard contradictedCommit == nil else { return }
        contradictedCommit = knownCommit
        leader = nil
        lastLeaderContact = nil
        restTerm = nil
        effects.add(.keepContradiction(knownCommit))
        effects.alarm("\(occasion): \(contradiction?.message ?? "")")
    }

    /// Why this node has stopped; nil unless another member has contradicted it.
    var contradiction: RaftError? {
        guard let contradictedCommit else { return nil }
        guard membership.current?.members.count != 1 else {
            return RaftError(
                .stopped,
                "node \(me) is its cluster's only member, but other nodes have data of a time when that had more: it was bootstrapped again, or runs on an old copy. It keeps its data, and takes no further part. Remove it from their cluster, and add it again with an empty data directory. To begin anew instead, stop those nodes, and bootstrap an empty directory"
            )
        }
        let ways =
            settings.environment.share == nil
            ? "To go on with this data, stop the other members, and use `raft recover` here. To give it up, remove the member, and add it again with an empty data directory"
            : "To go on with this data, stop the other hosts of the group, and use `raft group recover` here. A replica that is replaced is set aside"
        return RaftError(
            .stopped,
            "node \(me) has committed the entries through \(contradictedCommit), but a leader lacks some of them: the members that elected it have lost writes, as old copies of their directories do. This node keeps its data, and takes no further part. \(ways)"
        )
    }
}

extension RecoveredLog {
    /// The index in a value of the node's ``PeerMemory``; nil if there is none, or it is not of this log.
    func index(in record: Incarnation?) -> LogIndex? {
        guard let record else { return nil }
        let index = LogIndex(record.rawValue)
        // A recovery leaves the record behind, because its log begins far beyond.
        return purged.index <= index && index <= last.index ? index : nil
    }
}
