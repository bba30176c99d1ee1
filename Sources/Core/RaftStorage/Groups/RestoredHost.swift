package import Raft

/// What the directory of a restored host begins with.
package struct RestoredHost {
    package var replicas: [(name: String, plan: RestorePlan, snapshot: any SnapshotReader)] = []
    package var deleted: [String] = []
    package var notes: [String: [UInt8]] = [:]
    package var isOfDrill = false
    package var revocations = BackupRevocations()

    package init() {}

    /// No host starts on the directory before all of it is durable. After a crash, the same call starts over.
    package func write(
        to path: String, cluster: String, host: NodeID, incarnation: Incarnation, fileSystem: any StorageFileSystem
    ) throws(RaftError) {
        try DataDirectory.checkNames(path, cluster: cluster, node: host)
        let identity = Identity(cluster: SharedLog.identity(of: cluster), node: host, incarnation: incarnation)
        try DataDirectory.found(path, identity: identity, state: HardState(), fileSystem: fileSystem) {
            unused throws(RaftError) in
            do {
                try clear(unused.directory)
                try fill(unused.directory)
                try revocations.restore(into: unused.directory)
                try DamagedData(
                    in: unused.directory.path, cluster: identity.cluster, node: host, fileSystem: fileSystem
                ).note(isOfDrill: isOfDrill)
            } catch {
                throw RaftError(error, or: .storage)
            }
        }.close()
    }

    /// Removes a single node's folder, and what an interrupted attempt has left.
    private func clear(_ directory: DataDirectory) throws {
        let fileSystem = directory.fileSystem
        for folder in ["/snapshots", "/groups"] { try fileSystem.removeTree(directory.path + folder) }
        for name in try fileSystem.list(directory.logPath) where name != Segment.name(of: 1) {
            try fileSystem.remove(directory.logPath + "/" + name)
        }
        for folder in [directory.logPath, directory.path] { try fileSystem.syncDirectory(folder) }
        try fileSystem.makeDirectories(directory.path + "/groups")
    }

    private func fill(_ directory: DataDirectory) throws {
        var records = SharedLog.records(ofNotes: notes)
        records += deleted.map { SharedRecord(replica: Incarnation(rawValue: 0), content: .tombstone($0, .deleted)) }
        for (name, plan, snapshot) in replicas {
            let store = SnapshotDirectory(directory: directory, folder: "\(directory.path)/groups/\(plan.incarnation)")
            let writer = try store.begin(.own)
            defer { writer.abandon() }
            var contents = SnapshotContents(snapshot)
            while let bytes = try contents.next() { try writer.write(bytes[...]) }
            try writer.commit(plan.manifest)
            var header = ReplicaHeader(name: name, founding: nil)
            (header.hardState, header.purged, header.last) = (plan.hardState, plan.id, plan.id)
            records.append(SharedRecord(replica: plan.incarnation, content: .header(header)))
        }
        var builder = EntryBatch.Builder(first: 1, term: SharedLog.term, reservingBytes: 0, count: records.count)
        for record in records {
            var bytes: [UInt8] = []
            record.encode(into: &bytes)
            builder.append(.command, bytes)
        }
        let log = try SegmentedLog(directory: directory, segmentBytes: 64 << 10)
        defer { log.close() }
        _ = try log.open()
        if let batch = builder.finish() { try log.write([.append(batch)]) }
        try log.write([LogBeginning.storing(1)])
    }
}
