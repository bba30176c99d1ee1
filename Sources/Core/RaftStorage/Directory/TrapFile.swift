package import Raft

/// The file `held` in a data directory, with the traps that its process knows of. It is always replaced as a whole.
package struct TrapFile: Sendable {
    private let directory: String
    private let fileSystem: any StorageFileSystem
    package var path: String { directory + "/held" }

    package init(in directory: String, fileSystem: any StorageFileSystem = POSIXFileSystem()) {
        self.directory = withoutTrailingSlashes(directory)
        self.fileSystem = fileSystem
    }

    /// What this returns is durable, even if the last process has ended while it wrote.
    ///
    /// - Throws: `.corrupt`, `.storage`.
    package func read() throws(RaftError) -> [Trap] {
        guard try fileSystem.kind(of: path) != nil else { return [] }
        try fileSystem.syncDirectory(directory)
        let file = try fileSystem.open(path, .read)
        defer { file.close() }
        return try Trap.decode(try file.bytes(0..<(try file.size())))
    }

    package func write(_ traps: [Trap]) throws(RaftError) { try fileSystem.replace(path, with: Trap.encode(traps)) }
}
