/// What a snapshot holds before the state machine's state. ``SnapshotManifest/sessionBytes`` is its length.
///
/// Without `seals` and `shapes` it is the table alone, which begins with its version, 1. docs/reference/formats.md has the layout.
struct SnapshotFront: Sendable {
    private static let version: UInt8 = 2

    var sessions: SessionTable
    /// An encoded ``SealLedger``.
    var seals: [UInt8] = []
    /// See ``RecordedShapes``.
    var shapes: [UInt8] = []

    var encoded: [UInt8] {
        guard !seals.isEmpty || !shapes.isEmpty else { return sessions.encoded }
        var bytes = [Self.version]
        bytes.put(counted: seals)
        bytes.put(counted: shapes)
        sessions.encode(into: &bytes)
        return bytes
    }
}

extension SnapshotFront {
    init(decoding bytes: [UInt8]) throws(RaftError) {
        guard bytes.first == Self.version else {
            self.init(sessions: try SessionTable(decoding: bytes))
            return
        }
        var rest = ByteReader(bytes.dropFirst(), of: "front of a snapshot")
        let seals = Array(try rest.takeCounted())
        let shapes = Array(try rest.takeCounted())
        self.init(sessions: try SessionTable(decoding: bytes, from: rest.rest.startIndex), seals: seals, shapes: shapes)
    }
}
