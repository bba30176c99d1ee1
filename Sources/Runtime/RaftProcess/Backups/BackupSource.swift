package import Raft
package import RaftProtocol

/// What regular backups need of a store: of a node's log, or of the shared log of a host.
package protocol BackupOrigin: Sendable {
    /// The id of the running generation; nil while the store is empty.
    var generation: UInt64? { get }
    /// Tells the cluster that has made a backup from others of its name; nil if the index does that.
    func owner(of manifest: SnapshotManifest) -> UInt64?
    /// Whether a backup is of the running cluster. No other is counted or removed: it may be one of the cluster that really
    /// serves, or all that is left of a lost one.
    func isCurrent(_ index: LogIndex, owner: UInt64?) -> Bool
    /// Reports to whoever gives the turns. The result says whether this member is to begin a backup.
    func requestTurn(
        _ report: RequestBackupTurnRequest, _ done: @escaping @Sendable (Result<Bool, RaftError>) -> Void)
    func prepare(_ done: @escaping @Sendable (@escaping BackupJob.Open) -> Void)
}

/// A backup that is about to be written.
package struct BackupJob {
    /// Returns what to write, on a thread that may block.
    package typealias Open = @Sendable (BackupJob) throws -> any BackupSource

    package let folder: BackupFolder
    package let interval: Duration
    /// A source that waits must call this. Its errors end the backup.
    package let progress: () throws -> Void
}

/// The state in a backup, which is read once, from beginning to end. Calls may block.
package protocol BackupSource: AnyObject {
    /// Its size and checksum may grow until the last bytes have been read.
    var manifest: SnapshotManifest { get }
    /// What it holds, for the log.
    var summary: String { get }
    /// Returns the next bytes; nil at the end.
    func next() throws -> [UInt8]?
}

final class SnapshotSource: BackupSource {
    let manifest: SnapshotManifest
    var summary: String { "through entry \(manifest.last)" }
    private var contents: SnapshotContents

    init(_ snapshot: any SnapshotReader) { (manifest, contents) = (snapshot.manifest, SnapshotContents(snapshot)) }

    func next() throws -> [UInt8]? { try contents.next() }
}
