package import Raft

/// A small file beside a data directory, `<directory>.started`: it says that a member has had its data there.
///
/// A program that always names the initial members would begin a second cluster on an empty directory when its disk is
/// lost or not mounted. The mark is not in the directory, so it can outlive it. It cannot when both are on one disk.
package struct StartedMark: Sendable {
    /// Where the mark is.
    package let path: String
    private let title: String
    private let fileSystem: any StorageFileSystem

    /// - Parameters:
    ///   - directory: the data directory that the mark is about.
    ///   - cluster: with `node`, whose mark counts. Another member's is replaced.
    package init(
        beside directory: String, cluster: String, node: NodeID, fileSystem: any StorageFileSystem = POSIXFileSystem()
    ) {
        path = withoutTrailingSlashes(directory) + ".started"
        title = "Node \(node) of cluster \(cluster) has had data in \(directory)."
        self.fileSystem = fileSystem
    }

    /// Whether this member had data in the directory.
    ///
    /// - Throws: `.storage` when the file is there and cannot be read.
    package func isThere() throws(RaftError) -> Bool {
        guard try fileSystem.kind(of: path) == .file else { return false }
        let file = try fileSystem.open(path, .read)
        defer { file.close() }
        return String(decoding: try file.bytes(0..<4096), as: UTF8.self).hasPrefix(title + "\n")
    }

    /// Writes the mark, durably, unless it is there.
    ///
    /// - Throws: `.storage` when the folder above the data directory cannot be written to.
    package func leave() throws(RaftError) {
        guard try !isThere() else { return }
        let text = """
            \(title)
            If that directory is empty, its disk may be lost or not mounted. As long as this file is here, a program begins no
            new cluster there, and `raft serve --bootstrap` warns. Remove this file only to begin a new cluster on purpose.

            """
        try fileSystem.replace(path, with: Array(text.utf8))
    }
}
