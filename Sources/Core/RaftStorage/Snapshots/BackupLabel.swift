internal import Raft

/// The time and the cluster of a backup, behind its snapshot. docs/reference/formats.md has the layout.
///
/// It takes the place of the hash that `etcdctl snapshot save` appends, which a reader skips. In a file that has that hash, it
/// stands before it.
package struct BackupLabel: Hashable, Sendable {
    private static let (size, timeSize, nameSize) = (32, 5, 23)
    /// Release 0.4.0 wrote this title, the seconds as an i64 and 12 zeros, and no name.
    private static let earlierTitle = Array("RAFTDATE".utf8)

    /// In seconds since 1970-01-01 UTC.
    package let time: Int64
    /// A name that does not fit ends with `...`. Nil if the backup does not say.
    package let cluster: String?

    package init(time: Int64, cluster: String?) { (self.time, self.cluster) = (time, cluster.map(Self.shortened)) }

    private static func shortened(_ name: String) -> String {
        name.utf8.count <= nameSize ? name : String(decoding: name.utf8.prefix(nameSize - 3), as: UTF8.self) + "..."
    }

    /// Whether it is known to be the backup of another cluster.
    package func isForeign(to name: String) -> Bool { cluster != nil && cluster != Self.shortened(name) }

    /// The bytes that follow a snapshot file of this size.
    func bytes(after fileSize: Int) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.put(UInt64(clamping: time))
        bytes.removeLast(8 - Self.timeSize)
        bytes += (cluster ?? "").utf8.prefix(Self.nameSize)
        bytes += repeatElement(0, count: Self.size - 4 - bytes.count)
        bytes.put(bytes.withUnsafeBytes { Format.checksum($0) })
        return [UInt8](repeating: 0, count: -fileSize & 511) + bytes
    }

    /// The same for a file to which a hash will be appended. They end at a multiple of 512 bytes.
    package func bytesBeforeHash(after fileSize: Int) -> [UInt8] { bytes(after: fileSize + Self.size) }

    /// Nil if the file has no intact label.
    static func of(_ file: any StorageFile) throws(RaftError) -> BackupLabel? {
        let end = try file.size()
        guard end % 512 == size else { return nil }
        if let label = try of(file, endingAt: end) { return label }
        return end > size ? try of(file, endingAt: end - size) : nil
    }

    private static func of(_ file: any StorageFile, endingAt end: Int) throws(RaftError) -> BackupLabel? {
        let tail = try file.bytes((end - size)..<end)
        guard tail.count == size, tail.withUnsafeBytes({ Format.checksum($0.slice(0..<28)) == $0.word32(28) }) else {
            return nil
        }
        if tail.starts(with: earlierTitle) {
            return BackupLabel(time: Int64(bitPattern: tail.withUnsafeBytes { $0.word64(8) }), cluster: nil)
        }
        let name = tail[timeSize..<28].prefix { (0x20..<0x7F).contains($0) }
        return BackupLabel(
            time: Int64(tail.withUnsafeBytes { $0.word64(0) } & 0xFF_FFFF_FFFF),
            cluster: name.isEmpty ? nil : String(decoding: name, as: UTF8.self))
    }
}
