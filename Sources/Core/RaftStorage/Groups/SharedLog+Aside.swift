package import Raft

// Keeps the data of a replica that ends without proof that nobody needs it. The copy, `aside/INCARNATION`, is the data
// directory of a single node, so `raft log` and `raft recover` read it. Only an operator removes it.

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
            try copyEntries(held, to: copy)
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

    private func copyEntries(_ held: RecoveredLog, to copy: DataDirectory) throws {
        let target = try SegmentedLog(directory: copy, segmentBytes: 1 << 20)
        defer { target.close() }
        _ = try target.open()
        if held.purged != .zero { try target.write([.reset(to: held.purged)]) }
        var next = held.purged.index.next
        while next <= held.last.index {
            let batch = try read(of: held.incarnation, from: next, through: held.last.index, maximumBytes: 1 << 20)
            try target.write([.append(batch)])
            next = batch.lastIndex.next
        }
        target.close()
        guard try target.open().last == held.last else {
            throw RaftError(.storage, "the copy in \(copy.path) does not end at entry \(held.last)")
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
