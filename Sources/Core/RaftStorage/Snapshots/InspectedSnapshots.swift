package import Raft

/// The snapshots of a node that has not started yet. It changes nothing, so that the start still finds and reports all damage.
package final class InspectedSnapshots: SnapshotStore {
    private let directory: DataDirectory
    private let manifests: [SnapshotManifest]

    package init(directory: DataDirectory) throws(RaftError) {
        self.directory = directory
        let files = try SnapshotDirectory.inspect(directory.path, verifies: false, fileSystem: directory.fileSystem)
        manifests = files.compactMap { try? $0.manifest.get() }.sorted { $0.last.index > $1.last.index }
    }

    package func open() -> RecoveredSnapshots { RecoveredSnapshots(manifests: manifests, damaged: []) }

    package func reader(of id: SnapshotID) throws -> any SnapshotReader {
        guard let manifest = manifests.first(where: { $0.id == id }) else {
            throw RaftError(.storage, "there is no snapshot \(id) in \(directory.path)")
        }
        let file = SnapshotDirectory(directory: directory).file(of: manifest)
        return try SnapshotFileReader(file, fileSystem: directory.fileSystem)
    }

    package func begin(_ origin: SnapshotOrigin) throws -> any SnapshotWriter {
        throw RaftError(.storage, "the snapshots in \(directory.path) are open only for reading")
    }

    package func setAside(_ id: SnapshotID) {}
    package func prune(endingBefore index: LogIndex) {}
    package func close() {}
}
