package import Raft

/// The empty file `superseded` in a data directory: its node has met a successor of its cluster. The node must not start
/// again, because the successor may be out of reach then.
package struct SupersededMark: Sendable {
    private let directory: String
    private let fileSystem: any FileSystem
    private var path: String { directory + "/superseded" }

    package init(in directory: String, fileSystem: any FileSystem = POSIXFileSystem()) {
        self.directory = withoutTrailingSlashes(directory)
        self.fileSystem = fileSystem
    }

    /// - Throws: `.wrongDirectory` if the mark is there.
    package func check() throws(RaftError) {
        guard try fileSystem.kind(of: directory) == .directory, try fileSystem.kind(of: path) != nil else { return }
        throw refusal("as an earlier run has found")
    }

    /// Writes the mark, and returns the error with which the node stops.
    package func leave(successor: NodeID) -> RaftError {
        do throws(RaftError) {
            try fileSystem.open(path, .createEmpty).close()
            try fileSystem.syncDirectory(directory)
        } catch {
            return refusal("which node \(successor) runs (the next start will not know that: \(error.message))")
        }
        return refusal("which node \(successor) runs")
    }

    private func refusal(_ evidence: String) -> RaftError {
        RaftError(
            .wrongDirectory,
            "the cluster in \(directory) was superseded by a recovery or a restore, \(evidence). The data is kept, and may hold writes that the new cluster lacks. Move it away, and add this node to the new cluster with an empty directory. To return to the old cluster instead, stop the new one and remove \(path). If this is the cluster that you have just restored, repeat that with a higher --attempt"
        )
    }
}
