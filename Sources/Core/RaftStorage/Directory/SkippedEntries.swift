public import Raft

/// The entries that an operator chose to skip (`Configuration.skippedEntries`). They are stored next to the log in
/// one small text file, which is always replaced as a whole.
///
/// The file has the lines `swift-raft skipped entries`, `INDEX@TERM` for each entry, and `checksum`.
enum SkippedEntries {
    private static let title = "swift-raft skipped entries"
    private static let checksumName = "checksum "

    private static func path(_ directory: String) -> String { directory + "/skipped" }

    /// - Throws: `.corrupt` when the file differs from what was written; `.storage`.
    static func read(_ directory: String, _ fileSystem: any StorageFileSystem) throws(RaftError) -> Set<LogID> {
        let path = path(directory)
        guard try fileSystem.kind(of: path) != nil else { return [] }
        let file = try fileSystem.open(path, .read)
        defer { file.close() }
        let bytes = try file.bytes(0..<(try file.size()))
        let corrupt = RaftError(
            .corrupt,
            "\(path): the file differs from what was written. Nothing was changed. Remove it, and name the entries again with `raft log skip`"
        )
        guard let text = String(validating: bytes, as: UTF8.self) else { throw corrupt }
        var ids: Set<LogID> = []
        for line in text.split(separator: "\n").dropFirst().dropLast() {
            let fields = line.split(separator: "@")
            guard fields.count == 2, let index = UInt64(fields[0]), let term = UInt64(fields[1]) else { throw corrupt }
            ids.insert(LogID(term: Term(term), index: LogIndex(index)))
        }
        guard encode(ids) == bytes else { throw corrupt }
        return ids
    }

    static func write(_ ids: Set<LogID>, _ directory: String, _ fileSystem: any StorageFileSystem) throws(RaftError) {
        try fileSystem.replace(path(directory), with: encode(ids))
    }

    /// Writes the file again if it is damaged or missing. Returns whether it did.
    static func restore(_ ids: Set<LogID>, _ directory: String, _ fileSystem: any StorageFileSystem) throws(RaftError)
        -> Bool
    {
        ids.isEmpty ? false : try fileSystem.restore(path(directory), to: encode(ids))
    }

    private static func encode(_ ids: Set<LogID>) -> [UInt8] {
        let lines = ids.sorted { ($0.index, $0.term) < ($1.index, $1.term) }.map { "\($0)\n" }.joined()
        let text = "\(title)\n\(lines)"
        let checksum = Array(text.utf8).withUnsafeBytes { Format.checksum($0) }
        return Array("\(text)\(checksumName)\(checksum.hex)\n".utf8)
    }
}

extension DataDirectory {
    /// Returns the entries that this node skips: the value for `Configuration.skippedEntries`.
    ///
    /// A member that is added later needs no such list: it gets a snapshot in place of the skipped entry.
    ///
    /// - Throws: `.corrupt`, `.storage`.
    public func skippedEntries() throws(RaftError) -> Set<LogID> { try SkippedEntries.read(path, fileSystem) }
}

extension OfflineLog {
    /// Returns the entries that the node skips.
    ///
    /// - Throws: `.corrupt`, `.storage`.
    package func skippedEntries() throws(RaftError) -> Set<LogID> { try SkippedEntries.read(path, fileSystem) }

    /// Makes the state machine of this node skip an entry from its next start on. Do the same on every member before
    /// you start it. The change is durable when this returns.
    ///
    /// - Parameters:
    ///   - id: the entry at which the node stops, as named in its error message.
    ///   - applied: the last entry that the state machine's own files contain; nil when it has no files.
    /// - Returns: the skipped entry.
    /// - Throws: `RaftError.Code.invalidConfiguration` for an entry that this log does not hold, or that this member
    ///   has already applied: the members' states would differ if others skipped it. `.corrupt`, `.storage`.
    package func skip(_ id: LogID, applied: LogIndex? = nil) throws(RaftError) -> Entry {
        try identity.checkIsOfNode(path, advice: "Name the group, as in `raft log skip --group NAME`.")
        if let damage { throw damage }
        var seen = applied ?? 0
        for found in try SnapshotDirectory.inspect(path, verifies: false, fileSystem: fileSystem) {
            if let manifest = try? found.manifest.get() { seen = max(seen, manifest.last.index) }
        }
        let ids = try skippedEntries()
        let entry = try SkippedEntries.check(id, in: self, recovered(), applied: seen, besides: ids)
        try SkippedEntries.write(ids.union([id]), path, fileSystem)
        return entry
    }
}

extension SharedLog {
    /// The entries that `raft log skip` has named, by group.
    package func skippedEntries() throws(RaftError) -> [String: Set<LogID>] {
        var all: [String: Set<LogID>] = [:]
        for (name, replica) in index.withLock({ $0.current }) {
            let ids = try SkippedEntries.read("\(snapshotsPath)/\(replica)", directory.fileSystem)
            if !ids.isEmpty { all[name] = ids }
        }
        return all
    }
}

extension SkippedEntries {
    /// Returns the entry, if it may be skipped.
    static func check(
        _ id: LogID, in log: some LogStore, _ held: RecoveredLog, applied seen: LogIndex, besides ids: Set<LogID>
    ) throws(RaftError) -> Entry {
        let (purged, last) = (held.purged, held.last)
        guard seen < id.index || ids.contains(id) else {
            throw RaftError(
                .invalidConfiguration,
                "this member has applied entry \(id) and all others through \(seen); a member that skipped it would have a different state. Run this member's version on the others, or let them start again with an empty directory"
            )
        }
        guard purged.index < id.index, id.index <= last.index else {
            throw RaftError(
                .invalidConfiguration,
                "there is no entry \(id.index) in this log; it holds the entries after \(purged) through \(last)")
        }
        let entry: Entry
        do { entry = try log.read(from: id.index, through: id.index, maximumBytes: 1)[0] } catch {
            throw RaftError(error, or: .storage)
        }
        guard entry.id == id else {
            throw RaftError(
                .invalidConfiguration,
                "entry \(id.index) of this log is \(entry.id), not \(id); does it belong to another cluster?")
        }
        guard entry.kind != .blank, entry.kind != .configuration else {
            throw RaftError(.invalidConfiguration, "entry \(id) is not a command, so no state machine can stop at it")
        }
        return entry
    }
}
