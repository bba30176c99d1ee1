/// What a snapshot holds before the state machine's state. ``SnapshotManifest/sessionBytes`` is its length.
///
/// Without `seals`, `shapes` and `keys` it is the table alone, which begins with its version, 1. docs/reference/formats.md has the layout.
struct SnapshotFront: Sendable {
    private static let version: UInt8 = 2
    private static let versionWithKeys: UInt8 = 3

    var sessions: SessionTable
    /// An encoded ``SealLedger``.
    var seals: [UInt8] = []
    /// See ``RecordedShapes``.
    var shapes: [UInt8] = []
    /// See ``WriteKeys/encoded``.
    var keys: [ArraySlice<UInt8>] = []

    var encoded: [UInt8] {
        guard !seals.isEmpty || !shapes.isEmpty || !keys.isEmpty else { return sessions.encoded }
        var bytes = [keys.isEmpty ? Self.version : Self.versionWithKeys]
        bytes.put(counted: seals)
        bytes.put(counted: shapes)
        if !keys.isEmpty {
            let count = keys.reduce(0) { $0 + $1.count }
            bytes.put(UInt64(count))
            bytes.reserveCapacity(bytes.count + count)
            for page in keys { bytes += page }
        }
        sessions.encode(into: &bytes)
        return bytes
    }
}

extension SnapshotFront {
    init(decoding bytes: [UInt8]) throws(RaftError) {
        guard bytes.first == Self.version || bytes.first == Self.versionWithKeys else {
            self.init(sessions: try SessionTable(decoding: bytes))
            return
        }
        var rest = ByteReader(bytes.dropFirst(), of: "front of a snapshot")
        let seals = Array(try rest.takeCounted())
        let shapes = Array(try rest.takeCounted())
        let keys = bytes.first == Self.version ? [] : [try rest.take(count: Int(clamping: try rest.take(UInt64.self)))]
        let sessions = try SessionTable(decoding: bytes, from: rest.rest.startIndex)
        self.init(sessions: sessions, seals: seals, shapes: shapes, keys: keys)
    }
}
