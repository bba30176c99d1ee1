internal import Raft

/// The time of a backup, behind its snapshot.
///
///     zeros up to a multiple of 512 bytes · "RAFTDATE" · i64 seconds since 1970 · 12 zeros · u32 CRC of these 28 bytes
///
/// It takes the place of the hash that `etcdctl snapshot save` appends, which release 0.3.0 skips.
enum BackupDate {
    private static let size = 32

    /// The bytes that follow a snapshot file of this size.
    static func bytes(_ time: Int64, after fileSize: Int) -> [UInt8] {
        var bytes = Array("RAFTDATE".utf8) + [UInt8](repeating: 0, count: size - 8)
        bytes.withUnsafeMutableBytes {
            $0.put(time, at: 8)
            $0.put(Format.checksum(UnsafeRawBufferPointer($0).slice(0..<28)), at: 28)
        }
        return [UInt8](repeating: 0, count: -fileSize & 511) + bytes
    }

    /// Nil if the file has no intact date.
    static func time(in file: any FileHandle) throws(RaftError) -> Int64? {
        let end = try file.size()
        guard end % 512 == size else { return nil }
        let tail = try file.bytes((end - size)..<end)
        guard tail.count == size else { return nil }
        let time = Int64(bitPattern: tail.withUnsafeBytes { $0.word64(8) })
        return tail == bytes(time, after: 0) ? time : nil
    }
}
