public import Raft

/// A snapshot that is durable on a node.
public struct SnapshotSummary: Hashable, Sendable {
    public let id: SnapshotID
    /// The last log entry included in the snapshot.
    public let last: LogID
    /// The size of its state in bytes.
    public let byteCount: UInt64
    package init(id: SnapshotID, last: LogID, byteCount: UInt64) {
        self.id = id
        self.last = last
        self.byteCount = byteCount
    }
}

/// A part of a snapshot's content.
public struct SnapshotPiece: Hashable, Sendable {
    /// The manifest of the whole snapshot.
    public let manifest: SnapshotManifest
    /// The position of the bytes in the state.
    public let offset: UInt64
    public let bytes: [UInt8]
    package init(manifest: SnapshotManifest, offset: UInt64, bytes: [UInt8]) {
        self.manifest = manifest
        self.offset = offset
        self.bytes = bytes
    }

    /// The offset of the next piece.
    public var end: UInt64 { offset + UInt64(bytes.count) }
}
