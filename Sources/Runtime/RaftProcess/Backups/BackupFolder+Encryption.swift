internal import Raft
internal import RaftStorage

extension BackupFolder {
    /// Pipes a snapshot through a command into a file, and reads that back. No plaintext reaches the folder.
    ///
    /// The node cannot decrypt the file, so the snapshot's checksums are verified on its way into the command.
    ///
    /// - Returns: the size of the file.
    func encrypt(
        _ snapshot: any BackupSource, at time: Int64, with command: [String], to path: String,
        _ progress: () throws(RaftError) -> Void
    ) throws -> Int {
        let file = try fileSystem.open(path, .createEmpty)
        defer { file.close() }
        var (size, checksum) = (0, UInt32(0))
        var pending: [UInt8] = []
        func flush() throws {
            if size == 0 { try Self.checkIsEncrypted(pending, by: command) }
            guard !pending.isEmpty else { return }
            try checkSpace(for: UInt64(pending.count))
            try file.write(pending, at: size)
            // In steps, because a sync of the log on the same disk would wait for a large write.
            try file.writeBack(size..<(size + pending.count))
            checksum = SnapshotChecksum.of(pending[...], continuing: checksum)
            size += pending.count
            pending.removeAll(keepingCapacity: true)
        }
        try PipedProgram(command).run(
            input: try pieces(of: snapshot, BackupLabel(time: time, cluster: cluster)),
            output: { bytes in
                pending += bytes
                if pending.count >= Self.pieceBytes { try flush() }
            }, tick: { try progress() })
        try flush()
        try file.sync()
        Self.dropCache(of: path)
        var found: UInt32 = 0
        for offset in stride(from: 0, to: size, by: Self.pieceBytes) {
            let bytes = try file.bytes(offset..<min(offset + Self.pieceBytes, size))
            found = SnapshotChecksum.of(bytes[...], continuing: found)
            try progress()
        }
        guard found == checksum else {
            throw RaftError(.corrupt, "\(path) does not read back as it was written; check the disk")
        }
        return size
    }

    private static let pieceBytes = 256 << 10

    /// Returns a function that returns the next bytes of the backup's plaintext; nil at the end.
    private func pieces(of snapshot: any BackupSource, _ label: BackupLabel) throws -> () throws -> [UInt8]? {
        let written = Locked<[UInt8]>([])
        let writer = try SavedSnapshot.write(label: label, revocations: revocations()) { bytes in
            written.withLock { $0 += bytes }
        }
        var isComplete = false
        return {
            guard !isComplete else { return nil }
            if let bytes = try snapshot.next() {
                try writer.write(bytes[...])
            } else {
                try writer.commit(snapshot.manifest)
                isComplete = true
            }
            return written.withLock { bytes in
                defer { bytes = [] }
                return bytes
            }
        }
    }

    /// Catches commands that evidently do not encrypt to their standard output.
    private static func checkIsEncrypted(_ head: [UInt8], by command: [String]) throws(RaftError) {
        let mistake: String
        if head.count < 64 {
            mistake = "wrote only \(head.count) bytes"
        } else if head.prefix(4096).contains(Array("RAFTSNAP".utf8)) {
            mistake = "wrote plaintext"
        } else if case .compressed? = ForeignFormat(head) {
            mistake = "only compressed the backup"
        } else {
            return
        }
        throw RaftError(
            .invalidConfiguration,
            "\(command.first ?? "") \(mistake); name a command that encrypts to its standard output, such as `age -R FILE`"
        )
    }
}
