package import Raft

/// One of the two files in which a data directory keeps revocations.
///
/// A restore replaces the directories of all members at once, so each also keeps a copy beside its own.
package struct RevocationFile: Sendable {
    package enum Kind: String, CaseIterable, Sendable {
        /// The signed lists that the process passes on, as PEM.
        case lists = "revocations"
        /// Every certificate that was ever revoked.
        case serials = "revoked"
    }

    private let kind: Kind
    private let path, copyPath: String
    private let fileSystem: any StorageFileSystem

    package init(_ kind: Kind = .lists, in directory: String, fileSystem: any StorageFileSystem = POSIXFileSystem()) {
        self.fileSystem = fileSystem
        let directory = withoutTrailingSlashes(directory)
        self.kind = kind
        path = directory + "/" + kind.rawValue
        copyPath = directory + "." + kind.rawValue
    }

    /// The contents of both files. One that is missing or cannot be read has none.
    package func read() -> [UInt8] {
        let (own, copy) = (read(path), read(copyPath))
        return copy.isEmpty || copy == own ? own : own + [UInt8(ascii: "\n")] + copy
    }

    /// The contents of the file in the directory; empty if it is missing.
    package func readOwn() throws(RaftError) -> [UInt8] {
        guard try fileSystem.kind(of: path) == .file else { return [] }
        return try contents(of: path)
    }

    /// Whether both files have exactly these contents.
    package func holds(_ bytes: [UInt8]) -> Bool { read(path) == bytes && read(copyPath) == bytes }

    package func write(_ bytes: [UInt8]) throws(RaftError) {
        try writeOwn(bytes)
        // The folder above need not be writable.
        try? fileSystem.replace(copyPath, with: bytes)
    }

    /// Leaves the copy alone, which may know more.
    func writeOwn(_ bytes: [UInt8]) throws(RaftError) { try fileSystem.replace(path, with: bytes) }

    /// Gives the revocations of some members to another directory, such as the one in which a recovery continues their cluster.
    ///
    /// - Parameter isUnborn: whether that directory has to stay empty, so that only its copy can be written.
    static func pass(
        from members: [String], to successor: String, isUnborn: Bool = false, _ fileSystem: any StorageFileSystem
    ) throws(RaftError) {
        for kind in Kind.allCases {
            let target = RevocationFile(kind, in: successor, fileSystem: fileSystem)
            let path = isUnborn ? target.copyPath : target.path
            // The file may already know more than these members.
            var parts = [target.read(path)].filter { !$0.isEmpty }
            let knownCount = parts.count
            for member in members {
                let bytes = RevocationFile(kind, in: member, fileSystem: fileSystem).read()
                if !bytes.isEmpty, !parts.contains(bytes) { parts.append(bytes) }
            }
            guard parts.count > knownCount else { continue }
            try fileSystem.replace(path, with: Array(parts.joined(separator: [UInt8(ascii: "\n")])))
        }
    }

    private func read(_ path: String) -> [UInt8] { (try? contents(of: path)) ?? [] }

    private func contents(of path: String) throws(RaftError) -> [UInt8] {
        let file = try fileSystem.open(path, .read)
        defer { file.close() }
        let size = try file.size()
        // Cutting the serials short would reinstate certificates.
        return try file.bytes(0..<(kind == .lists ? min(size, 4 << 20) : size))
    }
}
