package import Raft

/// The files `served` and `outvoted` in a data directory, which tell a start when the node may serve.
///
/// Without `served`, the floor is the end of the log. So while the log is whole, its loss can only make a node wait longer.
///
/// `served` is one line with the last applied index, the log's end as `INDEX@TERM`, and a checksum. It is written at a
/// normal stop, or if the state was ahead of the log. `outvoted` is empty.
package struct ServingMarks: Sendable {
    private let directory: String
    private let fileSystem: any StorageFileSystem
    private var served: String { directory + "/served" }
    private var outvoted: String { directory + "/outvoted" }

    package init(in directory: String, fileSystem: any StorageFileSystem = POSIXFileSystem()) {
        self.directory = withoutTrailingSlashes(directory)
        self.fileSystem = fileSystem
    }

    /// Why a recovery must not use this directory's snapshots; nil if it may.
    package var doubtAboutSnapshots: RaftError? {
        do throws(RaftError) {
            guard try fileSystem.kind(of: directory) == .directory, try fileSystem.kind(of: outvoted) != nil else {
                return nil
            }
        } catch { return error }
        return RaftError(
            .corrupt,
            "the state in \(directory) differed from that of most members, so its snapshot may be wrong; name a member with --compare whose data reaches this log, recover from another member without this one, or remove \(outvoted) to accept it"
        )
    }

    /// Reads the marks, and removes `served`, which this run will outdate. It stays while the log does not reach it.
    package func take(logEnd: LogID) throws(RaftError) -> StateFloor.Past {
        let mark = readServed()
        let isBeyondLog = mark.map { $0.index > logEnd.index } ?? false
        if !isBeyondLog { try remove(served) }
        if try fileSystem.kind(of: outvoted) != nil { return .outvoted }
        if isBeyondLog { return .beyondLog }
        // The log's end differs if an earlier release has run meanwhile.
        guard let mark, mark.logEnd == "\(logEnd)" else { return .withinLog }
        return .served(through: mark.index)
    }

    private func readServed() -> (index: LogIndex, logEnd: String)? {
        guard let line = fileSystem.lines(of: served)?.first else { return nil }
        let words = line.split(separator: " ").map { String($0) }
        guard words.count == 3, let index = UInt64(words[0]), line == Self.line(LogIndex(index), words[1])
        else { return nil }
        return (LogIndex(index), words[1])
    }

    package func leave(servedThrough index: LogIndex, logEnd: LogID) throws(RaftError) {
        try fileSystem.replace(served, with: Array((Self.line(index, "\(logEnd)") + "\n").utf8))
    }

    package func set(isOutvoted: Bool) throws(RaftError) {
        guard isOutvoted else { return try remove(outvoted) }
        try fileSystem.open(outvoted, .createEmpty).close()
        try fileSystem.syncDirectory(directory)
    }

    private func remove(_ path: String) throws(RaftError) {
        guard try fileSystem.kind(of: path) != nil else { return }
        try fileSystem.remove(path)
        try fileSystem.syncDirectory(directory)
    }

    private static func line(_ index: LogIndex, _ logEnd: String) -> String {
        let text = "\(index) \(logEnd)"
        return "\(text) \(Array(text.utf8).withUnsafeBytes { Format.checksum($0) })"
    }
}
