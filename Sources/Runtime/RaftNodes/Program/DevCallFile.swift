internal import RaftStorage

/// Reads the lines that the members of `dev` append to one file, and keeps that file small.
struct DevCallFile {
    private static let maximumBytes = 16 << 20

    private let path: String
    private var offset = 0

    /// Empties the file.
    init(_ path: String) throws(RaftError) {
        self.path = path
        try empty()
    }

    mutating func newRecords() throws(RaftError) -> [DevRecord] {
        let file = try POSIXFileSystem().open(path, .read)
        defer { file.close() }
        let size = try file.size()
        guard size > offset else { return [] }
        let bytes = try file.bytes(offset..<size)
        guard let end = bytes.lastIndex(of: UInt8(ascii: "\n")) else { return [] }
        offset += end + 1
        // The records that were written since the read are lost, and so are not compared.
        if offset > Self.maximumBytes { try empty() }
        return bytes[..<end].split(separator: UInt8(ascii: "\n")).compactMap(DevRecord.init)
    }

    private mutating func empty() throws(RaftError) {
        try POSIXFileSystem().open(path, .createEmpty).close()
        offset = 0
    }
}
