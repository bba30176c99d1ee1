internal import Raft

extension KeyValueRecord {
    /// Passes all records of a snapshot to `body`, and verifies the checksum of every byte.
    ///
    /// - Parameter progress: called with the number of bytes read so far.
    static func readAll(
        of snapshot: any SnapshotReader, progress: (Int) -> Void = { _ in }, body: (KeyValueRecord) throws -> Void
    ) throws {
        if let reason = snapshot.manifest.unfitnessAsBackup { throw RaftError(.corrupt, reason) }
        guard snapshot.manifest.byteCount > 0 else { throw missingState }
        var contents = SnapshotContents(snapshot)
        // The clients' sessions come first.
        var skipped = Int(clamping: snapshot.manifest.sessionBytes)
        var hasHeader = false
        var bytes: [UInt8] = []
        var readCount = 0
        while let piece = try contents.next() {
            readCount += piece.count
            progress(readCount)
            let rest = piece.dropFirst(skipped)
            skipped -= piece.count - rest.count
            bytes += rest
            if !hasHeader {
                guard bytes.count >= header.count else { continue }
                try takeHeader(from: &bytes)
                hasHeader = true
            }
            try takeAll(from: &bytes, body)
        }
        guard bytes.isEmpty else {
            throw RaftError(.corrupt, "the last \(bytes.count) bytes of the snapshot are not a complete record")
        }
    }
}
