public import Raft

/// Remembers the incarnations of the other members in one small file of the data directory. The file is always replaced
/// as a whole.
///
/// The file has the text lines `swift-raft peers`, `ID INCARNATION` for each known member, and `checksum`. The line for
/// id 0 has the history id.
public final class PeerFile: PeerMemory {
    private let path: String
    private let fileSystem: any StorageFileSystem
    /// The data directory, locked during each write; nil when the file is only read.
    private let owner: DataDirectory?
    private let known: Locked<[NodeID: Incarnation]>

    private static let title = "swift-raft peers"
    private static let checksumName = "checksum "

    /// - Throws: `.corrupt` when the file differs from what was written; `.storage`.
    init(directory: String, fileSystem: any StorageFileSystem, owner: DataDirectory? = nil) throws(RaftError) {
        path = directory + "/peers"
        self.owner = owner
        self.fileSystem = fileSystem
        guard try fileSystem.kind(of: path) != nil else {
            known = Locked([:])
            return
        }
        let file = try fileSystem.open(path, .read)
        defer { file.close() }
        known = Locked(try Self.decode(try file.bytes(0..<(try file.size())), path: path))
    }

    /// The number of remembered members, without the other values of a ``PeerMemory``.
    var count: Int { known.withLock { $0.keys.count { ![0, .contradictionKey, .zoneKey, .witnessKey].contains($0) } } }

    public func incarnation(of node: NodeID) -> Incarnation? { known.withLock { $0[node] } }

    public func remember(_ incarnation: Incarnation, of node: NodeID) throws {
        let lock = try owner?.locked()
        defer { lock?.release() }
        // The file is written while the lock is held: two peers that connect at the same moment must not overwrite each
        // other's entry.
        try known.withLock { known throws(RaftError) in
            var next = known
            next[node] = incarnation
            try fileSystem.replace(path, with: Self.encode(next))
            known = next
        }
    }

    /// Writes the file again if it is damaged or missing. Returns whether it did.
    func restore() throws(RaftError) -> Bool {
        try known.withLock { known throws(RaftError) in
            known.isEmpty ? false : try fileSystem.restore(path, to: Self.encode(known))
        }
    }

    private static func encode(_ known: [NodeID: Incarnation]) -> [UInt8] {
        let lines = known.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value)\n" }.joined()
        let text = "\(title)\n\(lines)"
        let checksum = Array(text.utf8).withUnsafeBytes { Format.checksum($0) }
        return Array("\(text)\(checksumName)\(checksum.hex)\n".utf8)
    }

    private static func decode(_ bytes: [UInt8], path: String) throws(RaftError) -> [NodeID: Incarnation] {
        let corrupt = RaftError(
            .corrupt,
            "\(path): the file differs from what was written. Nothing was changed. Restore it from a backup of the file system, or copy the incarnations of the other members from their identity files."
        )
        guard let text = String(validating: bytes, as: UTF8.self) else { throw corrupt }
        let lines = text.split(separator: "\n")
        guard lines.first == title[...], lines.count >= 2 else { throw corrupt }
        var known: [NodeID: Incarnation] = [:]
        for line in lines[1..<(lines.count - 1)] {
            let fields = line.split(separator: " ")
            guard fields.count == 2, let node = UInt64(fields[0]), let incarnation = UInt64(fields[1], radix: 16) else {
                throw corrupt
            }
            known[NodeID(node)] = Incarnation(rawValue: incarnation)
        }
        guard encode(known) == bytes else { throw corrupt }
        return known
    }
}

extension DataDirectory {
    /// Opens the file with the incarnations of the other members.
    ///
    /// - Throws: `.corrupt`, `.storage`.
    public func peers() throws(RaftError) -> PeerFile {
        try PeerFile(directory: path, fileSystem: fileSystem, owner: self)
    }
}
