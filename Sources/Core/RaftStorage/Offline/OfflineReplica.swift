package import Raft

/// One group's part of the log of a stopped host. It can be read until that log is closed.
package final class OfflineReplica: LogStore {
    package let name: String
    package let recovered: RecoveredLog
    /// Why the log is incomplete. The entries of ``recovered`` can still be read.
    package let damage: RaftError?
    let peers: [NodeID: Incarnation]
    private let log: OfflineLog
    private let spans: [SharedIndex.Span]

    /// Holds the snapshots and the skipped entries.
    var folder: String { "\(log.path)/groups/\(recovered.incarnation)" }

    fileprivate init?(_ incarnation: Incarnation, in index: SharedIndex, of log: OfflineLog) {
        guard let replica = index.replicas[incarnation], var header = replica.header else { return nil }
        if let lost = replica.missing { header.truncate(through: header.id(at: lost.lowerBound.previous)) }
        let host = log.identity.node
        let loss = RaftError(
            .corrupt,
            "group \(header.name) has lost records in \(log.path); start the host, and run `raft group replace-host \(host) \(host)`"
        )
        damage = log.explainedDamage ?? (replica.missing != nil || index.isDamaged(incarnation) ? loss : nil)
        (name, peers, recovered) = (header.name, header.peers, header.recovered(as: incarnation))
        (self.log, spans) = (log, Array(replica.spans))
    }

    package func open() throws(RaftError) -> RecoveredLog {
        if let damage { throw damage }
        return recovered
    }

    package func read(from first: LogIndex, through last: LogIndex, maximumBytes: Int) throws -> EntryBatch {
        guard first > recovered.purged.index, first <= last, last <= recovered.last.index else {
            throw RaftError(.storage, "entries \(first) through \(last) are not all in the log of group \(name)")
        }
        return try log.read(
            spans.drop { $0.last < first }.prefix { $0.first <= last }, of: recovered.incarnation, from: first,
            through: last, maximumBytes: maximumBytes, at: DataDirectory.logPath(log.path))
    }

    package func write(_ operations: [LogOperation]) throws { try log.write(operations) }
    package var shortage: RaftError? { nil }
    package func close() {}

    func snapshots() throws(RaftError) -> [(path: String, manifest: Result<SnapshotManifest, RaftError>)] {
        guard try log.fileSystem.kind(of: folder) == .directory else { return [] }
        return try SnapshotDirectory.inspect(folder: folder, verifies: false, log.fileSystem)
    }

    func skippedEntries() throws(RaftError) -> Set<LogID> { try SkippedEntries.read(folder, log.fileSystem) }

    /// The state that the last program has recorded.
    func replayMark() throws -> ReplayMark? {
        let marks = SharedReplayMarks(in: log.path)
        try marks.load()
        return marks.mark(of: recovered.incarnation)
    }

    /// As ``OfflineLog/skip(_:applied:)``.
    package func skip(_ id: LogID) throws(RaftError) -> Entry {
        let applied = try snapshots().map { try? $0.manifest.get().last } + [try? replayMark()?.entry]
        let ids = try skippedEntries()
        let entry = try SkippedEntries.check(
            id, in: self, open(), applied: applied.compactMap { $0?.index }.max() ?? 0, besides: ids)
        try log.fileSystem.makeDirectories(folder)
        try log.fileSystem.syncDirectory(parentDirectory(of: folder))
        try SkippedEntries.write(ids.union([id]), folder, log.fileSystem)
        return entry
    }
}

extension OfflineLog {
    /// Replays the records of a host, up to any damage.
    private func sharedIndex() throws(RaftError) -> SharedIndex {
        var (index, next) = (SharedIndex(), purged.index.next)
        do {
            while next <= last.index {
                let batch = try read(from: next, through: last.index, maximumBytes: 1 << 20)
                for position in 0..<batch.count {
                    index.apply(try SharedRecord(decoding: batch[position].payload), at: next)
                    next = next.next
                }
            }
        } catch {
            throw RaftError(error, or: .storage)
        }
        guard damage == nil else { return index }
        try LogBeginning.check(try open(), in: DataDirectory.logPath(path))
        if let gap = index.gap(except: []) { throw RaftError.damaged(gap).advising(host: identity.node) }
        return index
    }

    /// The replicas of a host, in the order of their names.
    func replicas() throws(RaftError) -> [OfflineReplica] {
        let index = try sharedIndex()
        return index.current.sorted { $0.key < $1.key }.compactMap { OfflineReplica($0.value, in: index, of: self) }
    }

    /// - Throws: `.wrongDirectory` unless this is the log of a host that has the group.
    package func replica(of group: String) throws(RaftError) -> OfflineReplica {
        guard identity.isOfHost else {
            throw RaftError(.wrongDirectory, "\(path) belongs to a single node, which has no groups; name none")
        }
        let index = try sharedIndex()
        if let replica = index.current[group].flatMap({ OfflineReplica($0, in: index, of: self) }) { return replica }
        throw explainedDamage
            ?? RaftError(
                .wrongDirectory, "\(path) has no replica of group \(group); `raft log verify` lists its groups")
    }
}

extension SharedIndex {
    /// The replica of each group. A crash during a recovery can leave two.
    var current: [String: Incarnation] {
        let all = replicas.compactMap { key, replica in replica.header.map { ($0.name, (key: key, header: $0)) } }
        return Dictionary(all) { $1.header.supersedes($0.header) ? $1 : $0 }.mapValues(\.key)
    }
}
