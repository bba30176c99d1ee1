package import Raft

/// The file `machine` in a data directory: it says that a program keeps its own state machine there, whose commands `raft`
/// cannot read.
package struct ProgramMark {
    private let directory: String
    private let fileSystem: any StorageFileSystem = POSIXFileSystem()
    private var path: String { directory + "/machine" }

    package init(in directory: String) { self.directory = withoutTrailingSlashes(directory) }

    /// The name of the state machine; nil if there is no mark.
    package var machine: String? { fileSystem.lines(of: path)?.first }

    package func leave(_ name: String) throws(RaftError) {
        if machine != name { try fileSystem.replace(path, with: Array((name + "\n").utf8)) }
    }

    package func remove() { try? fileSystem.remove(path) }

    package func refuseServer() throws(RaftError) {
        guard let machine else { return }
        throw RaftError(
            .wrongDirectory,
            "\(directory) holds the state machine \(machine), not keys and values; start the program that it belongs to"
        )
    }
}

extension StorageFileSystem {
    /// The lines of a small file; nil if it cannot be read.
    func lines(of path: String) -> [String]? {
        guard (try? kind(of: path)) == .file, let file = try? open(path, .read) else { return nil }
        defer { file.close() }
        return (try? file.bytes(0..<16_384)).map { $0.split(separator: 10).map { String(decoding: $0, as: UTF8.self) } }
    }
}
