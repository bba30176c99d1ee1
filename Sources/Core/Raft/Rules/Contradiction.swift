// A leader whose log contradicts a committed entry was elected by members that have lost it, such as old copies. This node may
// have the last copy, so it takes no further part. It keeps running, so that the status says why.

extension NodeState {
    /// The last entry that this node knows to be committed, also from before its start.
    var knownCommit: LogIndex { max(commitIndex, commitIndexAtStart) }

    /// Whether an entry of a leader cannot be in a log with the entries that are committed here.
    func contradicts(_ entry: LogID) -> Bool {
        guard entry.index <= knownCommit else { return false }
        return log.term(at: entry.index).map { $0 != entry.term } ?? (entry.term > log.purged.term)
    }

    /// Whether a contradiction at `index` proves that entries are lost.
    ///
    /// A node can apply a commit, and crash before the term of that commit is durable. A leader of an earlier term then
    /// contradicts it without any fault, but commits nothing there.
    func isLossProven(at index: LogIndex, by request: AppendRequest) -> Bool {
        commitIndex > commitIndexAtStart || request.leaderCommit >= index
    }

    /// Stops voting and following for good. A restart forgets what is committed, so the record is durable.
    mutating func stopForContradiction(of entry: LogID, _ effects: inout Effects) {
        guard contradictedCommit == nil else { return }
        contradictedCommit = knownCommit
        leader = nil
        lastLeaderContact = nil
        restTerm = nil
        effects.add(.keepContradiction(knownCommit))
        effects.alarm("stopped at the leader's entry \(entry): \(contradiction?.message ?? "")")
    }

    /// Why this node has stopped; nil unless a leader has contradicted it.
    var contradiction: RaftError? {
        guard let contradictedCommit else { return nil }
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
