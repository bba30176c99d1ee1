package import Raft

/// The file `revocations` in a data directory: all revocation lists that its process knows, as PEM. They are signed, so damage
/// can only lose some, and the other members send those again.
package struct RevocationFile: Sendable {
    private let path: String
    private let fileSystem: any FileSystem = POSIXFileSystem()

    package init(in directory: String) { path = withoutTrailingSlashes(directory) + "/revocations" }

    /// Empty if the file is missing or cannot be read.
    package func read() -> [UInt8] {
        guard let file = try? fileSystem.open(path, .read) else { return [] }
        defer { file.close() }
        return (try? file.bytes(0..<min(file.size(), 4 << 20))) ?? []
    }

    package func write(_ lists: [UInt8]) throws(RaftError) { try fileSystem.replace(path, with: lists) }
}
