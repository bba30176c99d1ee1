package import Raft

// Keeps the data of a replica that ends without proof that nobody needs it. The copy, `aside/INCARNATION`, is the data
// directory of a single node, so `raft log` and `raft recover` read it. Only an operator removes it.
//
// A log has no gaps, so the intact entries after each gap of a damaged replica get a directory `aside/INCARNATION-INDEX`.

extension SharedLog {
    private var asidePath: String { directory.path + "/aside" }
    /// Written last, so it marks a complete copy.
    private static let reasonFile = "/reason"

    /// The folders of the replicas that were set aside, each with its reason. It blocks.
    package func listAside() throws(RaftError) -> [(path: String, reason: String)] {
        let fileSystem = directory.fileSystem
        guard try fileSystem.kind(of: asidePath) == .directory else { return [] }
        return try fileSystem.list(asidePath).sorted().compactMap { name in
            let path = "\(asidePath)/\(name)"
            guard let file = try? fileSystem.open(path + Self.reasonFile, .read) else { return nil }
            defer { file.close() }
            return (path, String(decoding: ((try? file.bytes(0..<512)) ?? []).prefix { $0 != 10 }, as: UTF8.self))
        }
    }

    /// Copies a stopped replica durably, and returns the folder. It blocks, and leaves the replica as it is.
    package func setAside(_ replica: Incarnation, cluster: String, reason: String) throws -> String {
        let (path, fileSystem) = ("\(asidePath)/\(replica)", directory.fileSystem)
        let held = try ReplicaStore(self, replica).open()
        // What an interrupted attempt has left.
        try fileSystem.removeTree(path)
        do {
            let identity = Identity(cluster: cluster, node: directory.identity.node, incarnation: replica)
            let copy = try DataDirectory.found(path, identity: identity, state: held.hardState, fileSystem: fileSystem)
            {
                _ throws(RaftError) in try copyFiles(from: "\(snapshotsPath)/\(replica)", to: path + "/snapshots")
            }
            defer { copy.close() }
            try copyEntries(of: replica, after: held.purged, through: held.last, to: copy)
            try setAsideEntries(after: held, as: identity, beside: path)
            if let ids = try? SkippedEntries.read(path + "/snapshots", fileSystem), !ids.isEmpty {
                try SkippedEntries.write(ids, path, fileSystem)
            }
            // The process that made a folder may have died before its name was durable.
            for folder in [asidePath, directory.path] { try fileSystem.syncDirectory(folder) }
            try fileSystem.replace(path + Self.reasonFile, with: Array("\(reason)\n".utf8))
        } catch {
            try? fileSystem.removeTree(path)
            throw error
        }
        return path
    }

    private func setAsideEntries(after held: RecoveredLog, as identity: Identity, beside main: String) throws {
        let fileSystem = directory.fileSystem
        for (before, last) in intactRuns(of: held.incarnation, after: held.last.index) {
            let path = "\(main)-\(before.index.next)"
            try fileSystem.removeTree(path)
            let copy = try DataDirectory.found(path, identity: identity, state: held.hardState, fileSystem: fileSystem)
            { _ throws(RaftError) in }
            defer { copy.close() }
            try copyEntries(of: held.incarnation, after: before, through: last, to: copy)
            let reason = "the entries \(before.index.next) through \(last.index), which follow damage in \(main)\n"
            try fileSystem.replace(path + Self.reasonFile, with: Array(reason.utf8))
        }
    }

    /// The stretches of entries that can still be read beyond `end`. The term before each is not known, and is taken
    /// from its first entry.
    private func intactRuns(of replica: Incarnation, after end: LogIndex) -> [(before: LogID, last: LogID)] {
        let spans = index.withLock { $0.replicas[replica]?.spans.filter { $0.first > end } ?? [] }
        var runs: [(before: LogID, last: LogID)] = []
        for span in spans {
            guard let batch = try? read([span], of: replica, from: span.first, through: span.last, maximumBytes: .max)
            else { continue }
            if runs.last?.last.index == span.first.previous {
                runs[runs.count - 1].last = batch.last
            } else {
                runs.append((LogID(term: batch[0].id.term, index: span.first.previous), batch.last))
            }
        }
        return runs
    }

    private func copyEntries(of replica: Incarnation, after before: LogID, through last: LogID, to copy: DataDirectory)
        throws
    {
        let target = try SegmentedLog(directory: copy, segmentBytes: 1 << 20)
        defer { target.close() }
        _ = try target.open()
        if before != .zero { try target.write([.reset(to: before)]) }
        var next = before.index.next
        while next <= last.index {
            let batch = try read(of: replica, from: next, through: last.index, maximumBytes: 1 << 20)
            try target.write([.append(batch)])
            next = batch.lastIndex.next
        }
        target.close()
        guard try target.open().last == last else {
            throw RaftError(.storage, "the copy in \(copy.path) does not end at entry \(last)")
        }
    }

    /// Byte for byte, so that damaged snapshots are kept too.
    private func copyFiles(from folder: String, to target: String) throws(RaftError) {
        let fileSystem = directory.fileSystem
        guard try fileSystem.kind(of: folder) == .directory else { return }
        for name in try fileSystem.list(folder) where !name.hasSuffix(".tmp") {
            let source = try fileSystem.open("\(folder)/\(name)", .read)
            defer { source.close() }
            let copy = try fileSystem.open("\(target)/\(name)", .createEmpty)
            defer { copy.close() }
            for offset in stride(from: 0, to: try source.size(), by: 1 << 20) {
                try copy.write(try source.bytes(offset..<offset + 1 << 20), at: offset)
            }
            try copy.sync()
        }
        try fileSystem.syncDirectory(target)
    }
}
