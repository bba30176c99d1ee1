internal import Raft

/// The file `manifest` in a data directory: the u64 incarnation, the newest snapshot's manifest, and a u32 CRC of both.
///
/// After a purge, only a snapshot says who the members are. With this copy, a node whose state is whole starts without one.
/// It is no more than that, so a failure to write or read it is ignored.
struct ManifestCopy: Sendable {
    static let name = "manifest"

    let directory: DataDirectory
    private var path: String { directory.path + "/" + Self.name }

    private func bytes(of manifest: SnapshotManifest) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.put(directory.identity.incarnation.rawValue)
        bytes += manifest.encoded
        bytes.put(bytes.withUnsafeBytes { Format.checksum($0) })
        return bytes
    }

    func write(_ manifest: SnapshotManifest) { _ = try? directory.fileSystem.restore(path, to: bytes(of: manifest)) }

    func read() -> SnapshotManifest? {
        guard let stored = try? directory.fileSystem.reread(path, upTo: 1 << 20),
            let manifest = try? SnapshotManifest(decoding: stored.dropFirst(8).dropLast(4))
        else { return nil }
        return bytes(of: manifest) == stored ? manifest : nil
    }
}
