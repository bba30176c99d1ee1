/// What a snapshot holds before the state machine's state. ``SnapshotManifest/sessionBytes`` is its length.
///
/// Without `seals` it is the table alone, which begins with its version, 1. Otherwise: u8 2 · u32 length · `seals` · the table.
struct SnapshotFront: Sendable {
    private static let version: UInt8 = 2

    var sessions: SessionTable
    /// An encoded ``SealLedger``.
    var seals: [UInt8] = []

    var encoded: [UInt8] {
        guard !seals.isEmpty else { return sessions.encoded }
        var bytes = [Self.version]
        bytes.put(counted: seals)
        return bytes + sessions.encoded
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
        self.init(sessions: try SessionTable(decoding: Array(rest.rest)), seals: seals)
    }
}
