internal import Raft

/// The log of a damaged directory, with its gaps filled from other members' copies.
///
/// It is put together from its end backwards. Each part must hold the entry that the next part follows, with the same
/// index and term, so both logs were equal up to there (Raft §5.3).
final class FilledLog: LogStore {
    private struct Part {
        let run: SalvagedDirectory.Run
        let entries: ClosedRange<LogIndex>
        let node: NodeID
    }

    private let parts: [Part]
    let recovered: RecoveredLog
    /// The snapshot after which the log begins; nil if it has its first entry.
    let snapshot: (file: String, manifest: SnapshotManifest)?
    /// What was taken from whom, for the operator.
    let borrowed: [String]

    /// - Throws: `.corrupt` if an entry through `last` is intact nowhere.
    init(of source: SalvagedDirectory, through last: LogID, from others: [SalvagedDirectory]) throws(RaftError) {
        let copies = [source] + others.filter { $0.canFill(source, among: [source] + others) }
        let trusted = copies.filter { !$0.isOutvoted }
        let snapshots = trusted.flatMap { copy in copy.snapshots.map { (node: copy.node, found: $0) } }
        let runs = copies.flatMap { copy in copy.runs.map { (node: copy.node, run: $0) } }
        var (parts, next): ([Part], LogID) = ([], last)
        while next != .zero, !snapshots.contains(where: { $0.found.manifest.last == next }) {
            let holders = runs.filter { $0.run.shape.purged.index < next.index && $0.run.shape.holds(next) }
            let longest = holders.min { $0.run.shape.purged.index < $1.run.shape.purged.index }
            guard let (node, run) = holders.first(where: { !$0.run.isBeginningAssumed }) ?? longest else {
                throw RaftError(
                    .corrupt,
                    "\(source.log.path) is damaged, and entry \(next) is intact in no log or snapshot of nodes \(copies.map(\.node)); witnesses and other histories of the cluster do not count. Nothing was changed. Name more directories with --compare, recover from another member, or restore a backup"
                )
            }
            let covered = snapshots.map(\.found.manifest.last).filter { $0.index < next.index && run.shape.holds($0) }
            // Another copy of the run's first entry may know the one before it.
            let first = run.isBeginningAssumed ? run.shape.termStarts.first.flatMap { $0 == next ? nil : $0 } : nil
            let before = covered.max() ?? first ?? run.shape.purged
            parts.insert(Part(run: run, entries: before.index.next...next.index, node: node), at: 0)
            next = before
        }
        var shape = LogShape(purged: next)
        for part in parts {
            for start in part.run.shape.termStarts where start.index <= part.entries.upperBound {
                let id = LogID(term: start.term, index: max(start.index, part.entries.lowerBound))
                if part.run.shape.holds(id) { shape.append(id, through: id) }
            }
        }
        let term = copies.compactMap(\.hardState?.currentTerm).max() ?? last.term
        recovered = RecoveredLog(
            hardState: source.hardState ?? HardState(currentTerm: term), purged: next, termStarts: shape.termStarts,
            last: last,
            configurations: parts.flatMap { part in
                part.run.configurations.filter { part.entries.contains($0.id.index) }
            },
            incarnation: source.log.identity.incarnation)
        let base = snapshots.first { $0.found.manifest.last == next }
        var borrowed = parts.filter { $0.node != source.node }.map {
            "entries \($0.entries.lowerBound) through \($0.entries.upperBound) come from node \($0.node)"
        }
        if let base, base.node != source.node {
            borrowed.insert("the snapshot through \(next) comes from node \(base.node)", at: 0)
        }
        (self.parts, self.borrowed, snapshot) = (parts, borrowed, base?.found)
    }

    /// Returns the longest log that can be put together.
    ///
    /// - Parameter orPrefix: whether the log may end before a gap that no copy fills.
    static func longest(
        of source: SalvagedDirectory, from others: [SalvagedDirectory], orPrefix: Bool = false
    ) throws(RaftError) -> FilledLog {
        let last = source.ends.last ?? .zero
        for end in source.ends.dropLast() {
            if let log = try? FilledLog(of: source, through: end, from: others) { return log }
        }
        do throws(RaftError) { return try FilledLog(of: source, through: last, from: others) } catch {
            guard orPrefix else { throw error }
            let earlier = source.runs.map(\.shape.last) + source.snapshots.map(\.manifest.last)
            for end in earlier.sorted(by: >) where end < last && end != .zero {
                if let log = try? FilledLog(of: source, through: end, from: others) { return log }
            }
            throw error
        }
    }

    func read(from first: LogIndex, through last: LogIndex, maximumBytes: Int) throws -> EntryBatch {
        let part = parts.first { $0.entries.contains(first) }
        let end = min(last, part?.entries.upperBound ?? last)
        guard let extents = part?.run.index.extents(from: first, through: end, maximumBytes: maximumBytes),
            !extents.isEmpty
        else { throw RaftError(.storage, "entries \(first) through \(last) are not all in the log") }
        return try ExtentReader.read(extents, from: first, through: end, maximumBytes: maximumBytes)
    }

    func open() -> RecoveredLog { recovered }
    func write(_ operations: [LogOperation]) throws { throw RaftError(.storage, "this log is only read") }
    var shortage: RaftError? { nil }
    func close() {}
}
