package import Raft

/// The file `release` in a data directory: what the program that has last started on it stores.
package struct ReleaseFile: Sendable {
    private static let title = Array("RAFTREL1".utf8)

    package let path: String
    private let fileSystem: any StorageFileSystem

    package init(in directory: String, fileSystem: any StorageFileSystem = POSIXFileSystem()) {
        path = withoutTrailingSlashes(directory) + "/release"
        self.fileSystem = fileSystem
    }

    /// Returns nil if there is no file.
    package func read() throws(RaftError) -> [UInt8]? {
        guard try fileSystem.kind(of: path) != nil else { return nil }
        let file = try fileSystem.open(path, .read)
        defer { file.close() }
        let bytes = try file.bytes(0..<min(try file.size(), 64 << 20))
        let outline = Array(bytes.dropFirst(Self.title.count).dropLast(4))
        guard Self.sealed(outline) == bytes else { throw RaftError(.corrupt, "\(path) is damaged") }
        return outline
    }

    package func write(_ outline: [UInt8]) throws(RaftError) {
        try fileSystem.replace(path, with: Self.sealed(outline))
    }

    package func remove() throws(RaftError) {
        guard try fileSystem.kind(of: path) != nil else { return }
        try fileSystem.remove(path)
        try fileSystem.syncDirectory(parentDirectory(of: path))
    }

    private static func sealed(_ outline: [UInt8]) -> [UInt8] {
        var bytes = title + outline
        bytes.put(bytes.withUnsafeBytes { Format.checksum($0) })
        return bytes
    }
}
