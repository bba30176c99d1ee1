package import Raft

/// What a snapshot of a key-value state holds.
package struct KeyValueSummary: Hashable, Sendable {
    /// The number of keys, and the size of all keys and values in bytes.
    package private(set) var keyCount = 0
    package private(set) var byteCount = 0
    package private(set) var leaseCount = 0

    /// Reads a whole snapshot, and verifies the checksum of every byte.
    ///
    /// - Parameter progress: called with the number of bytes read so far.
    /// - Throws: ``RaftError/Code/corrupt`` if the snapshot is damaged, or belongs to a witness or to another state
    ///   machine or version; ``RaftError/Code/storage``.
    package init(of snapshot: any SnapshotReader, progress: (Int) -> Void = { _ in }) throws(RaftError) {
        do { try read(snapshot, progress) } catch { throw RaftError(error, or: .storage) }
    }

    private mutating func read(_ snapshot: any SnapshotReader, _ progress: (Int) -> Void) throws {
        if let reason = snapshot.manifest.unfitnessAsBackup { throw RaftError(.corrupt, reason) }
        guard snapshot.manifest.byteCount > 0 else { throw KeyValueRecord.missingState }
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
                guard bytes.count >= KeyValueRecord.header.count else { continue }
                try KeyValueRecord.takeHeader(from: &bytes)
                hasHeader = true
            }
            try KeyValueRecord.takeAll(from: &bytes) { record in
                switch record {
                case .key(let entry):
                    keyCount += 1
                    byteCount += entry.key.count + entry.value.count
                case .reference(let key, _, let valueCount):
                    keyCount += 1
                    byteCount += key.count + valueCount
                case .lease: leaseCount += 1
                default: break
                }
            }
        }
        guard bytes.isEmpty else {
            throw RaftError(.corrupt, "the last \(bytes.count) bytes of the snapshot are not a complete record")
        }
    }
}
