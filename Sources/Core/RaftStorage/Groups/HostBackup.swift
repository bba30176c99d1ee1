package import Raft

/// A backup of all groups of a cluster of hosts. It is a saved snapshot whose state holds the groups' snapshots, so its
/// checksums also prove that none is missing. docs/reference/formats.md has the layout.
package struct HostBackup: Sendable {
    /// Stands in the manifest in the place of the builder: "RAFTHOST".
    private static let mark = Incarnation(rawValue: 0x5453_4F48_5446_4152)
    private enum Kind: UInt8 {
        case lineage = 1
        case group, deleted
    }
    private static let maximumRecordBytes = 1 << 20

    package let file: SavedSnapshot
    /// The ids by which the hosts of the backup, and those that they have superseded, recognize themselves.
    package private(set) var lineage: [UInt64] = []
    package private(set) var groups: [(name: String, snapshot: any SnapshotReader)] = []
    package private(set) var deleted: [String] = []

    /// The number of voters of the largest group.
    package var maximumVoterCount: Int {
        groups.compactMap { $0.snapshot.manifest.configuration.voterSets.last?.count }.max() ?? 0
    }

    package static func isOfHosts(_ manifest: SnapshotManifest) -> Bool { manifest.id.builder == mark }

    /// Reads the whole file, and verifies it and each group. Nil for the backup of a single group.
    package init?(_ file: SavedSnapshot) throws(RaftError) {
        guard Self.isOfHosts(file.manifest) else { return nil }
        self.file = file
        var (offset, names) = (UInt64.zero, Set<String>())
        do {
            try file.verify()
            while offset < file.manifest.byteCount {
                var head = try take(5, at: &offset)
                let kind = Kind(rawValue: try head.take(UInt8.self))
                var record = try take(Int(head.take(UInt32.self)), at: &offset)
                guard let kind else { throw damage("it needs a later release") }
                if kind == .lineage {
                    while !record.rest.isEmpty { lineage.append(try record.take(UInt64.self)) }
                    continue
                }
                let name = String(decoding: try record.takeCounted(), as: UTF8.self)
                guard names.insert(name).inserted else { throw damage("it has group \(name.debugDescription) twice") }
                if kind == .deleted {
                    deleted.append(name)
                    continue
                }
                let part = Part(try SnapshotManifest(decoding: record.rest), of: file.reader, at: offset)
                try part.verify()
                groups.append((name, part))
                offset += part.manifest.byteCount
            }
        } catch {
            throw RaftError(error, or: .storage)
        }
    }

    private func take(_ count: Int, at offset: inout UInt64) throws -> ByteReader {
        let bytes = try file.reader.read(at: offset, maximumBytes: min(count, Self.maximumRecordBytes)).prefix(count)
        guard bytes.count == count else { throw damage("a record at byte \(offset) is incomplete") }
        offset += UInt64(count)
        return ByteReader(bytes, of: file.path)
    }

    private func damage(_ reason: String) -> RaftError { RaftError(.corrupt, "\(file.path) cannot be used: \(reason)") }

    // MARK: Writing

    package static func record(lineage: [UInt64]) -> [UInt8] {
        record(.lineage, lineage.reduce(into: []) { $0.put($1) })
    }

    /// The bytes of the snapshot must follow. Without a manifest, the record says that the group was deleted.
    package static func record(of name: String, _ manifest: SnapshotManifest?) -> [UInt8] {
        var body: [UInt8] = []
        body.put(counted: Array(name.utf8))
        return record(manifest == nil ? .deleted : .group, body + (manifest?.encoded ?? []))
    }

    private static func record(_ kind: Kind, _ body: [UInt8]) -> [UInt8] {
        var bytes = [kind.rawValue]
        bytes.put(counted: body)
        return bytes
    }

    /// The manifest of a backup without any bytes yet.
    ///
    /// - Parameters:
    ///   - id: a random number.
    ///   - index: orders the backups in a folder.
    package static func manifest(
        id: UInt64, index: LogIndex, generation: UInt64, service: UInt64? = nil, by host: NodeID
    ) throws(RaftError)
        -> SnapshotManifest
    {
        let last = LogID(term: 1, index: index)
        return SnapshotManifest(
            id: SnapshotID(builder: mark, number: id), last: last,
            configuration: try ClusterConfiguration(
                voterSets: [[host]], members: [.init(id: host, address: "host:1")], historyID: service),
            configurationID: last,
            bootstrap: generation, byteCount: 0, checksum: SnapshotChecksum.of([]))
    }
}

/// The snapshot of one group within a backup.
private final class Part: SnapshotReader {
    let manifest: SnapshotManifest
    private let file: any SnapshotReader
    private let start: UInt64

    init(_ manifest: SnapshotManifest, of file: any SnapshotReader, at start: UInt64) {
        (self.manifest, self.file, self.start) = (manifest, file, start)
    }

    func read(at offset: UInt64, maximumBytes: Int) throws -> [UInt8] {
        guard offset < manifest.byteCount else { return [] }
        return try file.read(at: start + offset, maximumBytes: min(maximumBytes, Int(manifest.byteCount - offset)))
    }
}
