internal import Raft

/// Divides the disk of a node among records, index, history, snapshots and the log.
///
/// With a quota of *Q*, records and index take up to 1.5 *Q*, and the history 0.5 *Q*. Two snapshots of both take 3 *Q*,
/// and the log grows to about 2 *Q* between them. The last of eight parts is for what passes: a deletion, a burst of
/// history, a backlog of entries, or long reads. On a small disk, the fixed sizes shrink to fit.
struct DiskBudget: Hashable, Sendable {
    /// The default quota.
    let quota: Int
    /// The size of the files that were set aside. They are not part of the disk that is divided.
    let leftoverBytes: Int

    /// - Parameter diskBytes: nil if the size is not known.
    init(diskBytes: UInt64?, leftoverBytes: Int = 0) {
        let disk = Int(clamping: diskBytes.flatMap { $0 > 0 ? $0 : nil } ?? 1 << 43) - leftoverBytes
        quota = (max((disk - (128 << 20)) / 8, disk / 32, 1 << 20) >> 20) << 20
        self.leftoverBytes = leftoverBytes
    }

    init(of path: String) {
        self.init(diskBytes: DiskSpace(of: path)?.byteCount, leftoverBytes: Leftovers.byteCount(in: path))
    }

    /// The limit for each of: what one batch writes, unused pages of the index, and entries that wait to be applied.
    var workBytes: Int { part(2, atMost: .max) }
    /// The size at which the log begins its next segment: 32 MiB, or less on a small disk.
    var segmentBytes: Int { part(8, atMost: 32 << 20) }
    var initialMapBytes: Int { part(8, atMost: 16 << 20) }
    /// The size of the history that is kept for a client that compacts it.
    var clientHistoryBytes: Int { part(2, atMost: .max) }
    /// A state that shrinks by this much is worth a snapshot.
    var shrinkageBytes: Int { part(4, atMost: 32 << 20) }

    /// Lowers the limits of the log. It leaves a snapshot policy or a size of the kept log that a program has chosen.
    func fit(_ settings: inout Configuration) {
        let defaults = Configuration(id: settings.id)
        // Snapshots can be rare: the key-value state has its own files, so a start seldom replays the log after a
        // snapshot. And they are expensive: each one writes the whole state again.
        if settings.snapshotPolicy == defaults.snapshotPolicy {
            settings.snapshotPolicy = SnapshotPolicy(logBytes: part(2, atMost: ServerConfiguration.snapshotLogBytes))
        }
        if settings.maximumKeptBytes == defaults.maximumKeptBytes {
            settings.maximumKeptBytes = part(8, atMost: 16 << 20)
        }
        settings.maximumHeldBytes = part(1, atMost: settings.maximumHeldBytes)
    }

    /// Lowers the limit for the size of the history, unless an operator has chosen another one.
    func fit(_ history: inout HistoryLimits) {
        guard history.maximumBytes == HistoryLimits().maximumBytes else { return }
        history.maximumBytes = part(2, atMost: history.maximumBytes)
    }

    /// A part of the quota, in whole mebibytes.
    private func part(_ divisor: Int, atMost limit: Int) -> Int { min(max((quota / divisor) >> 20, 1) << 20, limit) }
}
