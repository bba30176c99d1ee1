internal import Raft

/// The revocations that a member knew when it made a backup. They stand between the snapshot and its ``BackupLabel``.
/// docs/reference/formats.md has the layout.
///
/// Without revocations there is no such section.
package struct BackupRevocations: Hashable, Sendable {
    static let magic: UInt64 = 0x4F56_4552_5446_4152  // "RAFTREVO"
    private static let trailerSize = 20

    /// The contents of the two kinds of ``RevocationFile``.
    package let lists, serials: [UInt8]

    package init(lists: [UInt8] = [], serials: [UInt8] = []) {
        self.lists = lists
        self.serials = serials
    }

    package var isEmpty: Bool { lists.isEmpty && serials.isEmpty }

    package var encoded: [UInt8] {
        guard !isEmpty else { return [] }
        var bytes = lists + serials
        bytes.put(UInt32(lists.count))
        let length = UInt64(bytes.count)
        bytes.put(bytes.withUnsafeBytes { Format.checksum($0) })
        bytes.put(length)
        bytes.put(Self.magic)
        return bytes
    }

    /// Nil if the bytes are damaged.
    package init?(decoding bytes: [UInt8]) {
        guard !bytes.isEmpty else {
            self.init()
            return
        }
        let length = bytes.count - Self.trailerSize
        guard length >= 4, bytes.withUnsafeBytes({ Format.checksum($0.slice(0..<length)) == $0.word32(length) })
        else { return nil }
        let listLength = Int(bytes.withUnsafeBytes { $0.word32(length - 4) })
        guard listLength <= length - 4 else { return nil }
        self.init(lists: Array(bytes[..<listLength]), serials: Array(bytes[listLength..<(length - 4)]))
    }

    /// The position of the section that ends at `end`. It is empty if the file has none.
    static func range(in file: any StorageFile, endingAt end: Int) throws(RaftError) -> Range<Int> {
        guard end >= trailerSize else { return end..<end }
        let tail = try file.bytes((end - 16)..<end)
        guard tail.count == 16, tail.withUnsafeBytes({ $0.word64(8) }) == magic else { return end..<end }
        let length = Int(clamping: tail.withUnsafeBytes { $0.word64(0) })
        return max(0, end - trailerSize - length)..<end
    }

    /// Writes them into a directory that is being restored.
    func restore(into directory: DataDirectory) throws(RaftError) {
        for (kind, bytes) in [(RevocationFile.Kind.lists, lists), (.serials, serials)] where !bytes.isEmpty {
            try RevocationFile(kind, in: directory.path, fileSystem: directory.fileSystem).writeOwn(bytes)
        }
    }
}
