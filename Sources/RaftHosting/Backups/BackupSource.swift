internal import Raft

/// The state in a backup, which is read once, from beginning to end. Calls may block.
protocol BackupSource: AnyObject {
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
