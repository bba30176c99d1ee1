package import Raft

/// The file `revocations` in a data directory: all revocation lists that its process knows, as PEM. They are signed, so damage
/// can only lose some, and the other members send those again.
///
/// A restore replaces the directories of all members at once, so each also keeps a copy beside its own.
package struct RevocationFile: Sendable {
    private let path, copyPath: String
    private let fileSystem: any FileSystem

    package init(in directory: String, fileSystem: any FileSystem = POSIXFileSystem()) {
        self.fileSystem = fileSystem
        let directory = withoutTrailingSlashes(directory)
        (path, copyPath) = (directory + "/revocations", directory + ".revocations")
    }

    /// The lists of both files. One that is missing or cannot be read has none.
    package func read() -> [UInt8] {
        let (own, copy) = (read(path), read(copyPath))
        return copy.isEmpty || copy == own ? own : own + [UInt8(ascii: "\n")] + copy
    }

    /// Whether both files have exactly these lists.
    package func holds(_ lists: [UInt8]) -> Bool { read(path) == lists && read(copyPath) == lists }

    package func write(_ lists: [UInt8]) throws(RaftError) {
        try fileSystem.replace(path, with: lists)
        // The folder above need not be writable.
        try? fileSystem.replace(copyPath, with: lists)
    }

    /// Gives the lists to the directory into which this one was recovered.
    func pass(to successor: String) throws(RaftError) {
        guard try fileSystem.kind(of: path) == .file else { return }
        try fileSystem.replace(RevocationFile(in: successor).path, with: read())
    }

    private func read(_ path: String) -> [UInt8] {
        guard let file = try? fileSystem.open(path, .read) else { return [] }
        defer { file.close() }
        return (try? file.bytes(0..<min(file.size(), 4 << 20))) ?? []
    }
}
