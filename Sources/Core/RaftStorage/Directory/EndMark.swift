package import Raft

/// Says that the generation in a data directory has ended. No node starts on the directory, and only a drill recovers from it.
///
/// The mark's file name gives the reason.
package struct EndMark: Sendable {
    enum Reason: Hashable {
        /// The empty file `superseded`: the node has met a successor, which may be out of reach at the next start.
        case superseded
        /// The file `recovered`, with a line for the new directory and one for its incarnation. Releases before 0.8.0 wrote
        /// only the first line, and only after the new directory was complete.
        case recovered(into: String, as: Incarnation?)
    }

    private let directory: String
    private let fileSystem: any StorageFileSystem
    private var supersededPath: String { directory + "/superseded" }
    private var recoveredPath: String { directory + "/recovered" }

    package init(in directory: String, fileSystem: any StorageFileSystem = POSIXFileSystem()) {
        self.directory = withoutTrailingSlashes(directory)
        self.fileSystem = fileSystem
    }

    /// Returns nil if the directory has no mark.
    func read() throws(RaftError) -> Reason? {
        guard try fileSystem.kind(of: directory) == .directory else { return nil }
        guard try fileSystem.kind(of: recoveredPath) == .file else {
            return try fileSystem.kind(of: supersededPath) == nil ? nil : .superseded
        }
        let file = try fileSystem.open(recoveredPath, .read)
        defer { file.close() }
        let lines = String(decoding: try file.bytes(0..<8192), as: UTF8.self).split(separator: "\n")
        let incarnation = lines.dropFirst().last.flatMap { UInt64($0, radix: 16) }
        return .recovered(into: String(lines.first ?? ""), as: incarnation.map { Incarnation(rawValue: $0) })
    }

    /// - Throws: `.wrongDirectory` if the directory has the mark.
    package func check() throws(RaftError) {
        switch try read() {
        case nil: return
        case .superseded: throw supersededError("as an earlier run has found")
        case .recovered(let successor, let incarnation):
            let advice =
                if incarnation == nil {
                    "If that was only a drill, remove \(recoveredPath). Otherwise start the node on \(successor)."
                } else if (try? DataDirectory.isUnfinished(successor, fileSystem)) == true {
                    "That recovery was interrupted; repeat it with --into \(successor)."
                } else {
                    "Start the node on \(successor). Only if that directory is lost, and no member of its cluster runs, remove \(recoveredPath)."
                }
            throw RaftError(
                .wrongDirectory,
                "\(directory): the cluster was recovered from this directory into \(successor), so no node may start on it again. Nothing was changed. \(advice)"
            )
        }
    }

    /// Writes the mark of a recovery, durably.
    func leave(recoveredInto successor: String, as incarnation: Incarnation) throws(RaftError) {
        let text = "\(successor)\n\(String(incarnation.rawValue, radix: 16))\n"
        try fileSystem.replace(recoveredPath, with: Array(text.utf8))
    }

    /// Writes the mark of a node that has met a successor, and returns the error with which the node stops.
    package func leave(successor: NodeID) -> RaftError {
        do throws(RaftError) {
            try fileSystem.open(supersededPath, .createEmpty).close()
            try fileSystem.syncDirectory(directory)
        } catch {
            return supersededError("which node \(successor) runs (the next start will not know that: \(error.message))")
        }
        return supersededError("which node \(successor) runs")
    }

    private func supersededError(_ evidence: String) -> RaftError {
        RaftError(
            .wrongDirectory,
            "the cluster in \(directory) was superseded by a recovery or a restore, \(evidence). The data is kept: it lacks the new cluster's writes, and may hold others. Move it away, and add this node to the new cluster with an empty directory. To return to the old cluster instead, stop the new one and remove \(supersededPath). If this is the cluster that you have just restored or recovered, a clock was wrong: repeat that with --supersede-generation and the generation that `raft status` shows for the other one"
        )
    }
}
