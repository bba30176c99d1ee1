internal import DequeModule
package import Raft

// Confines damage to the replicas whose records it has hit. Cleaning removes the damaged segment: it writes headers and
// notes from memory, and waits for each replica that still needs an unreadable entry.

extension SharedLog {
    /// Why a replica must never run again; nil if it has lost nothing.
    package func damage(of replica: Incarnation) -> RaftError? {
        guard index.withLock({ $0.isDamaged(replica) }) else { return nil }
        let id = directory.identity.node
        return RaftError(
            .corrupt,
            "records of this replica in \(directory.logPath) were damaged, and no snapshot covers them; run `raft group replace-host \(id) \(id)`"
        )
    }

    /// The last entry that a replica is known to have had, if it has lost records. Its header ends before the first of them.
    package func endBeforeDamage(of replica: Incarnation) -> LogID? {
        index.withLock { $0.isDamaged(replica) ? $0.replicas[replica]?.header?.last : nil }
    }

    /// Purges the lost entries of a replica that does not run, if a verified snapshot covers them. Otherwise marks the
    /// replica as damaged; its intact entries stay until it is replaced.
    ///
    /// - Parameter last: the last lost entry; nil if that is unknown, or more than entries is lost.
    func giveUpEntries(of replica: Incarnation, through last: LogIndex?) throws(RaftError) {
        guard damage(of: replica) == nil, let header = header(of: replica) else { return }
        var records = Self.records(ofNotes: [SharedIndex.damageKey(replica): [1]])
        if let last {
            guard last > header.purged.index else { return }
            let covered = try SnapshotDirectory.verified(in: "\(snapshotsPath)/\(replica)", directory.fileSystem) {
                $0.index >= last && $0.index <= header.last.index && header.id(at: $0.index) == $0
            }
            if let covered { records = [SharedRecord(replica: replica, content: .operation(.purge(through: covered)))] }
        }
        _ = try write(records).get()
    }

    func unreadableSpans(of replica: Incarnation, through end: LogIndex) -> [SharedIndex.Span] {
        index.withLock { $0.replicas[replica]?.spans.filter { $0.record <= end } ?? [] }.filter {
            (try? log.read(from: $0.record, through: $0.record, maximumBytes: 1)) == nil
        }
    }

    /// Lets cleaning try again. Call it on the disk loop.
    ///
    /// - Parameter isStopped: whether a replica has stopped for good.
    /// - Returns: the entries through which the other replicas must purge before it can succeed.
    func removeDamage(isStopped: (Incarnation) -> Bool) throws(RaftError) -> [Incarnation: LogIndex] {
        guard log.damage != nil, unsynced.isEmpty, cleaning.replicas.isEmpty else { return [:] }
        var needs = cleaning.unreadable
        for (replica, last) in needs.sorted(by: { $0.key.rawValue < $1.key.rawValue }) where isStopped(replica) {
            needs[replica] = nil
            try giveUpEntries(of: replica, through: last)
            guard damage(of: replica) != nil else { continue }
            for span in unreadableSpans(of: replica, through: cleaning.end ?? 0) {
                index.withLock { index in
                    guard let found = index.replicas[replica] else { return }
                    let position = found.position(of: span.first)
                    found.replace(position..<(position + 1))
                }
            }
        }
        (cleaning.unreadable, cleaning.end) = ([:], nil)
        add([], waitsForRoom: false) { _ in }
        return needs
    }
}
