package import Raft

// Begins and ends the replicas of a shared log. Their snapshots are in `groups/INCARNATION`.

extension SharedLog {
    /// The replicas and tombstones, in the order of their names. A replica comes before one that it supersedes.
    package var contents: (replicas: [(Incarnation, ReplicaHeader)], tombstones: [String: Tombstone]) {
        index.withLock { index in
            let replicas = index.replicas.compactMap { key, replica in replica.header.map { (key, $0) } }
            return (
                replicas.sorted { $0.1.name < $1.1.name || $0.1.supersedes($1.1) }, index.tombstones.mapValues(\.kind)
            )
        }
    }

    /// The size of the records that are still needed.
    package var liveBytes: Int { index.withLock { $0.liveBytes } }

    /// The log of a damaged replica ends before its first lost entry.
    package func header(of replica: Incarnation) -> ReplicaHeader? {
        index.withLock { index in
            guard let found = index.replicas[replica], var header = found.header else { return nil }
            if index.isDamaged(replica), let lost = found.missing {
                header.truncate(through: header.id(at: lost.lowerBound.previous))
            }
            return header
        }
    }

    /// The number of the last durable record about a replica. A later start never finds fewer records.
    package var position: LogIndex { index.withLock { $0.position } }

    package var notes: [String: [UInt8]] {
        index.withLock { $0.notes.filter { !$0.key.hasPrefix(SharedIndex.damagePrefix) }.mapValues(\.value) }
    }

    /// Writes notes in the order of their keys; an empty one is removed.
    package func keep(notes: [String: [UInt8]], completion: @escaping Completion) {
        add(Self.records(ofNotes: notes), waitsForRoom: true, completion: completion)
    }

    static func records(ofNotes notes: [String: [UInt8]]) -> [SharedRecord] {
        notes.sorted { $0.key < $1.key }.map {
            SharedRecord(replica: Incarnation(rawValue: 0), content: .note($0.key, $0.value))
        }
    }

    /// Records how far the entries of running replicas are committed and durable. Nothing waits for that.
    package func keep(commits: [(replica: Incarnation, index: LogIndex)]) {
        let records = commits.map {
            SharedRecord(replica: $0.replica, content: .peer(.commitKey, Incarnation(rawValue: $0.index.rawValue)))
        }
        add(records, waitsForRoom: true) { _ in }
    }

    /// Begins an empty replica. `completion` is called on the owner's loop once that is durable, or has failed.
    package func begin(
        _ replica: Incarnation, of name: String, founding: ClusterConfiguration?, completion: @escaping Completion
    ) {
        let header = ReplicaHeader(name: name, founding: founding)
        add([SharedRecord(replica: replica, content: .header(header))], waitsForRoom: true, completion: completion)
    }

    /// Replaces a replica, whose node has stopped, or an earlier tombstone. `completion` is called as for a beginning.
    package func end(_ replica: Incarnation?, of name: String, _ kind: Tombstone, completion: @escaping Completion) {
        let record = SharedRecord(replica: replica ?? Incarnation(rawValue: 0), content: .tombstone(name, kind))
        add([record], waitsForRoom: true, completion: completion)
    }

    package func snapshots(of replica: Incarnation) -> SnapshotDirectory {
        SnapshotDirectory(directory: directory, folder: "\(snapshotsPath)/\(replica)")
    }

    /// Call it once the replica's end is durable. The next start removes what is left after an error.
    package func removeSnapshots(of replica: Incarnation) throws(RaftError) {
        try directory.fileSystem.removeTree("\(snapshotsPath)/\(replica)")
    }

    var snapshotsPath: String { directory.path + "/groups" }

    func removeUnusedSnapshots() throws(RaftError) {
        try directory.fileSystem.makeDirectories(snapshotsPath)
        // The process that made a folder may have died before its name was durable.
        try directory.fileSystem.syncDirectory(directory.path)
        try directory.fileSystem.syncDirectory(snapshotsPath)
        for name in try directory.fileSystem.list(snapshotsPath) {
            guard let replica = UInt64(name, radix: 16).map(Incarnation.init), "\(replica)" == name,
                index.withLock({ $0.replicas[replica] == nil })
            else { continue }
            try removeSnapshots(of: replica)
        }
    }
}

extension StorageFileSystem {
    func removeTree(_ path: String) throws(RaftError) {
        guard let kind = try kind(of: path) else { return }
        if kind == .directory {
            for name in try list(path) { try removeTree(path + "/" + name) }
            try syncDirectory(path)
        }
        try remove(path)
    }
}
